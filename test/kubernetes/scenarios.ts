/** What operators do to a group, in order. Each scenario leaves the group ready for the next. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RELEASES } from "../../bench/guard/releases.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { restoreArchive, startArchive, undoAcrossFailover } from "./archive.ts";
import { type Cluster, isReady, outputOf, type Pod } from "./cluster.ts";
import {
  backUpAndRestore,
  deleteSecret,
  interruptShrink,
  loseQuorum,
  retireOldRelease,
  separatePods,
  timeOutShrink,
} from "./guides.ts";
import { PATIENTLY, Release } from "./release.ts";
import type { Stage } from "./stage.ts";
import { Writers } from "./writers.ts";

/** How long to watch for something that must not happen. A good pod is ready far sooner. */
const WATCH_MS = 20_000;
const PREVIOUS = Object.keys(RELEASES).at(-1);

export interface Scenario {
  /** For `--only`. The scenarios of one name depend on each other. */
  readonly name: string;
  readonly title: string;
  /** Whether writes may pause for longer than during a planned step. */
  readonly isOutage?: boolean;
  /** Whether every write must succeed. */
  readonly isSeamless?: boolean;
  run(stage: Stage): Promise<void>;
}

export const SCENARIOS: readonly Scenario[] = [
  {
    name: "previous",
    title: "upgrade from the last release",
    isSeamless: true,
    run: leavePrevious,
  },
  { name: "previous", title: "a rollback to it, and its rollback", run: returnToPrevious },
  { name: "upgrade", title: "upgrade", run: upgrade },
  { name: "upgrade", title: "add cluster clients in another namespace", run: addClusterClients },
  { name: "upgrade", title: "roll back", run: ({ release }) => release.rollback() },
  { name: "drain", title: "drain each machine", run: drainEach },
  {
    name: "kill",
    title: "kill the leader",
    isOutage: true,
    run: ({ release }) => release.killLeader(),
  },
  { name: "volume", title: "delete the leader's volume", run: loseVolume },
  { name: "five", title: "3→5", run: resizeTo(5) },
  { name: "five", title: "5→3", run: resizeTo(3) },
  { name: "five", title: "3→5 on old volumes", run: resizeTo(5) },
  { name: "five", title: "5→3 by a rollback", run: ({ release }) => release.rollback() },
  { name: "one", title: "3→1", run: resizeTo(1) },
  { name: "one", title: "1→3 on old volumes", run: resizeTo(3) },
  { name: "surplus", title: "3→5→3, while a surplus pod restarts", run: restartSurplusPod },
  { name: "interrupt", title: "3→5, an interrupted 5→3, and its rollback", run: interruptShrink },
  { name: "interrupt", title: "5→3, after it and its rollback timed out", run: timeOutShrink },
  { name: "secret", title: "a deleted Secret", run: deleteSecret },
  { name: "quorum", title: "two lost volumes of three", isOutage: true, run: loseQuorum },
  { name: "quorum", title: "move two pods off a shared machine", run: separatePods },
  { name: "wrong", title: "a wrong image, and its rollback", run: wrong("image.tag=missing") },
  { name: "wrong", title: "a wrong setting, and its rollback", run: wrong("env.EVICTION=maybe") },
  { name: "wrong", title: "a wrong peer secret, and its rollback", run: wrongSecret },
  { name: "archive", title: "start an archive", run: startArchive },
  {
    name: "archive",
    title: "kill the leader, and undo across it",
    isOutage: true,
    run: undoAcrossFailover,
  },
  { name: "archive", title: "restore the archive into a new release", run: restoreArchive },
  { name: "reinstall", title: "uninstall and install", isOutage: true, run: reinstall },
  { name: "template", title: "add a group with TLS by `helm template`", run: addByTemplate },
  { name: "backup", title: "back up, and restore into a new release", run: backUpAndRestore },
  { name: "backup", title: "delete the old release, and restart each pod", run: retireOldRelease },
];

function resizeTo(count: number): Scenario["run"] {
  return ({ release }) => release.resize(count);
}

async function leavePrevious({ release, image }: Stage): Promise<void> {
  assert.equal((await release.kvnode("--version")).trim(), PREVIOUS);
  await release.upgrade(`--set-string=image.tag=${image.tag}`, "--reuse-values");
  const hasRisen = async () => {
    const { nodes } = JSON.parse(await release.kvnode("status", "--json"));
    return nodes.every(({ upgraded }: { upgraded: boolean | null }) => upgraded);
  };
  await waitUntil(hasRisen, { ...PATIENTLY, what: "the feature level to rise" });
}

/** The last release refuses the first volume that it gets, which stops the rollback there. */
async function returnToPrevious({ cluster, release }: Stage): Promise<void> {
  const before = await release.podIds();
  await cluster.helm(["rollback", release.name]);
  const hasRefused = async () => {
    const [container] = (await release.pods())[2]?.status.containerStatuses ?? [];
    return container?.lastState.terminated?.exitCode === 2;
  };
  await waitUntil(hasRefused, { ...PATIENTLY, what: "the last pod to refuse its volume" });
  assert.deepEqual((await release.pods()).map(isReady), [true, true, false]);
  await release.rollback();
  assert.deepEqual((await release.podIds()).slice(0, 2), before.slice(0, 2));
}

/** The next step needs these values. */
async function upgrade({ release, nextTag }: Stage): Promise<void> {
  const before = new Set(await release.podIds());
  const values = "--set=env.REDIS_DISCOVERY=cluster,networkPolicy.enabled=false";
  await release.upgrade(`--set-string=image.tag=${nextTag}`, values);
  assert(before.isDisjointFrom(new Set(await release.podIds())), "a pod was not replaced");
}

/** These clients connect to the address in CLUSTER SLOTS, which must resolve for them. */
async function addClusterClients({ cluster, image }: Stage): Promise<void> {
  const neighbor = await cluster.createNeighbor();
  const { data } = await cluster.get<{ data: object }>("secret", "kvnode");
  await neighbor.create({ apiVersion: "v1", kind: "Secret", metadata: { name: "copy" }, data });
  const service = `kvnode.${cluster.namespace}.svc`;
  const writers = new Writers(neighbor, "cluster-writers");
  await writers.start(image, { service, secret: "copy", client: "cluster" });
  const { lost, extra } = await writers.judge(service, await writers.now());
  assert.deepEqual({ lost, extra }, { lost: 0, extra: 0 });
  await neighbor.kubectl(["delete", "pod", "cluster-writers"]);
}

async function drainEach({ cluster, release }: Stage): Promise<void> {
  const machines = new Set((await release.pods()).map(({ spec }) => spec.nodeName ?? ""));
  assert.equal(machines.size, 3, "the pods share a machine: use a cluster with three workers");
  for (const machine of machines) {
    await cluster.drain(machine);
    await cluster.uncordonAll();
    await release.settle();
  }
}

async function loseVolume({ cluster, release }: Stage): Promise<void> {
  const leader = await release.leader();
  const claim = `pvc/data-${leader}`;
  const volume = () => cluster.kubectl(["get", claim, "--output=jsonpath={.spec.volumeName}"]);
  const before = await volume();
  await cluster.kubectl(["delete", claim, "--wait=false"]);
  await cluster.kubectl(["delete", "pod", leader]);
  await release.settle();
  assert.notEqual(await volume(), before, "the pod still has its volume");
}

/** Stops a scale-down between its hooks and the change of the StatefulSet. */
async function restartSurplusPod({ cluster, release }: Stage): Promise<void> {
  await release.resize(5);
  await release.runHooks("--set=replicaCount=3");
  await cluster.kubectl(["delete", "pod", "kvnode-4"]);
  const isRunning = async () => {
    return (await cluster.get<Pod>("pod", "kvnode-4")).status.containerStatuses?.[0]?.state.running;
  };
  await waitUntil(isRunning, { ...PATIENTLY, what: "kvnode-4 to restart" });
  await Bun.sleep(WATCH_MS);
  assert.equal((await release.members()).length, 3, "a surplus pod has joined again");
  await release.resize(3);
}

function wrong(value: string): Scenario["run"] {
  return async ({ release }) => {
    const before = await release.podIds();
    await release.startUpgrade(`--set=${value}`);
    const isReplaced = async () => ![undefined, before[2]].includes((await release.podIds())[2]);
    await waitUntil(isReplaced, { ...PATIENTLY, what: "the update to replace the last pod" });
    await Bun.sleep(WATCH_MS);
    assert.deepEqual((await release.pods()).map(isReady), [true, true, false]);
    await release.rollback();
    assert.deepEqual((await release.podIds()).slice(0, 2), before.slice(0, 2));
  };
}

async function wrongSecret(stage: Stage): Promise<void> {
  const { data } = await stage.cluster.get<{ data: object }>("secret", "kvnode");
  await stage.cluster.create({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "wrong" },
    data: { ...data, "peer-secret": btoa(crypto.randomUUID()) },
  });
  await wrong("auth.existingSecret=wrong")(stage);
}

async function reinstall({ release }: Stage): Promise<void> {
  await release.uninstall();
  await release.install();
  await release.test();
}

/** The group shrinks too, because that needs the hooks, and their Job needs TLS. */
async function addByTemplate({ cluster, image }: Stage): Promise<void> {
  const name = "kvnode-tls";
  await createCertificates(cluster, name);
  const values = ["auth.existingSecret=kvnode", `tls.existingSecret=${name}`];
  const release = new Release(cluster, name, image, values);
  for (const size of ["--set=replicaCount=3", "--set=replicaCount=1"]) {
    await release.runHooks(size);
    await cluster.kubectl(["apply", "--filename=-"], await release.template("--no-hooks", size));
    await release.settle();
    await release.kvnode("add", "visits", "--node", `https://${name}:5000`);
  }
  assert.equal((await release.kvnode("get", "visits")).trim(), "2");
}

async function createCertificates(cluster: Cluster, name: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "kvnode-test-"));
  try {
    const pods = [0, 1, 2].map((number) => `${name}-${number}.${name}-nodes`);
    const args = ["certificates", name, ...pods, "--out", directory];
    outputOf(await runKvnode(args), "kvnode certificates");
    const files = { "tls.crt": "node.pem", "tls.key": "node.key", "ca.crt": "ca.pem" };
    const flags = Object.entries(files).map(([key, file]) => {
      return `--from-file=${key}=${join(directory, file)}`;
    });
    await cluster.kubectl(["create", "secret", "generic", name, ...flags]);
  } finally {
    rmSync(directory, { recursive: true });
  }
}
