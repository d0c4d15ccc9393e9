/** The scenarios that keep an archive, and get data back from it. */
import assert from "node:assert/strict";
import { waitUntil } from "../support/runner/wait-until.ts";
import { type Pod, shellWords } from "./cluster.ts";
import { block, restoreCommand, restoredRelease, startTools } from "./guides.ts";
import { CHART, PATIENTLY } from "./release.ts";
import type { Stage } from "./stage.ts";

const START = block("Keep an archive");
const WRITER = "deployment/kvnode-archive";

function inWriter({ cluster }: Stage, ...args: string[]): Promise<string> {
  return cluster.kubectl(["exec", WRITER, "--", "kvnode", ...args]);
}

/** Resolves to the time of a key's first version, once the archive has one. */
function untilArchived(stage: Stage, key: string): Promise<string> {
  const timeOfFirst = async () => {
    const [first = ""] = (await inWriter(stage, "history", "/archive", key, "--json")).split("\n");
    return String(JSON.parse(first).at);
  };
  return waitUntil(timeOfFirst, { ...PATIENTLY, what: `${key} to be archived` });
}

export async function startArchive({ cluster, release }: Stage): Promise<void> {
  const before = await release.podIds();
  await release.kvnode("put", "price:in-base", "1");
  await cluster.shell(START.replace("$CHART", shellWords([CHART])));
  assert.deepEqual(await release.podIds(), before, "a node was replaced");
}

/** The writers' lists change within the window too, and must be left alone. */
export async function undoAcrossFailover(stage: Stage): Promise<void> {
  const { cluster, release } = stage;
  await release.kvnode("put", "price:in-changes", "2");
  await untilArchived(stage, "price:in-changes");
  await release.kvnode("put", "price:added", "0");
  await release.kvnode("put", "price:in-base", "0");
  const from = await untilArchived(stage, "price:added");
  await release.killLeader();
  await release.kvnode("put", "price:in-changes", "0");

  const undo = ["undo", "/archive", "--from", from, "--to", "0s ago", "--prefix", "price:"];
  await inWriter(stage, ...undo, "--apply");
  assert.equal((await release.kvnode("get", "price:in-base")).trim(), "1");
  assert.equal((await release.kvnode("get", "price:in-changes")).trim(), "2");
  await assert.rejects(release.kvnode("get", "price:added"), /exited with 1/);
  const selector = "--selector=app.kubernetes.io/component=archive";
  const { items } = await cluster.get<{ items: Pod[] }>("pods", selector);
  assert.equal(items[0]?.status.containerStatuses?.[0]?.restartCount, 0, "the writer has exited");
}

/** The copy must have every write up to its time, and the writer must continue afterward. */
export async function restoreArchive(stage: Stage): Promise<void> {
  const { cluster, release, writers } = stage;
  const markMs = await writers.now();
  await release.kvnode("put", "mark", "1");
  const time = await untilArchived(stage, "mark");
  await release.kvnode("put", "mark", "2");
  await cluster.kubectl(["scale", WRITER, "--replicas=0"]);
  await startTools(stage, "kvnode-archive");
  const restore = restoreCommand(stage, "/backups").replace("--node", `--at ${time} --node`);
  assert.match(await cluster.shell(restore), /Point the clients/);
  await cluster.kubectl(["delete", "pod", "kvnode-tools"]);
  await cluster.kubectl(["scale", WRITER, "--replicas=1"]);

  const copy = await restoredRelease(stage);
  assert.equal((await copy.kvnode("get", "mark")).trim(), "1");
  const { checked, ...faults } = await writers.judge(copy.name, markMs);
  assert(checked > 0, "nothing was written before that time");
  assert.deepEqual(faults, { lost: 0, extra: 0 });
  await copy.uninstall();

  await release.kvnode("put", "resumed", "1");
  await untilArchived(stage, "resumed");
  await inWriter(stage, "restore", "--verify", "/archive");
  await release.upgrade("--set=archive.enabled=false");
  await cluster.get("pvc", "kvnode-archive");
}
