/** The scenarios that repair a group, or replace it, with the commands of the guides. */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { commandsUnder } from "../process/recipe/machines.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { isReady, outputOf, type Pod } from "./cluster.ts";
import { PATIENTLY, Release } from "./release.ts";
import type { Stage } from "./stage.ts";
import { Writers } from "./writers.ts";

const DATA_GUIDE = join(import.meta.dir, "../../docs/operate/kubernetes-data.md");
/** They are read at the import, so the quick tests notice a block that is gone. */
const COMMANDS = {
  rollBack: block("An upgrade has failed or was interrupted"),
  restartSurplus: block("A scale-down has failed"),
  restoreSecret: block("A deleted Secret"),
  replaceVolume: block("A lost volume or machine"),
  rescue: block("A lost quorum"),
  restore: block("Restore", 1),
  uninstall: block("Uninstall", 0),
  deleteForGood: block("Uninstall", 1),
};

export function block(heading: string, index = 0): string {
  const pages = ["kubernetes", "kubernetes-data", "kubernetes-recovery"];
  const lines = commandsUnder(heading, pages)[index];
  assert(lines, `"${heading}" has too few blocks of commands`);
  return lines.join("\n");
}

async function runWithRevision({ cluster, release }: Stage, commands: string): Promise<void> {
  const deployed = (await release.history()).findLast(({ status }) => status === "deployed");
  assert(deployed, "no revision is deployed");
  await cluster.shell(commands.replace("REVISION", String(deployed.revision)));
}

/** The cordon holds the Job back, so Helm is always killed before it changes the StatefulSet. */
export async function interruptShrink(stage: Stage): Promise<void> {
  const { cluster, release } = stage;
  await release.resize(5);
  await cluster.cordonAll();
  const helm = cluster.startHelm(release.upgradeArgs("--set=replicaCount=3"));
  const selector = "--selector=app.kubernetes.io/component=shrink";
  const pending = ["get", "pods", selector, "--field-selector=status.phase=Pending", "-o=name"];
  await helm.until(() => cluster.kubectl(pending), { ...PATIENTLY, what: "the Job's pod" });
  await helm.stop("SIGKILL");
  await cluster.uncordonAll();
  await untilReady(release, [true, true, true, false, false]);
  await assert.rejects(release.startUpgrade(), /another operation/);

  await runWithRevision(stage, COMMANDS.rollBack);
  await cluster.shell(COMMANDS.restartSurplus);
  await release.settle();
}

/** Helm 4 still accepts `--atomic`, which it has renamed to `--rollback-on-failure`. */
export async function timeOutShrink(stage: Stage): Promise<void> {
  const { cluster, release } = stage;
  await cluster.cordonAll();
  await assert.rejects(release.startUpgrade("--set=replicaCount=3", "--atomic", "--timeout=3s"));
  await cluster.uncordonAll();
  assert.match((await release.history()).at(-1)?.status ?? "", /^(pending-rollback|failed)$/);

  await runWithRevision(stage, COMMANDS.rollBack);
  await release.settle();
  assert.equal((await release.members()).length, 5);
  await release.resize(3);
}

export async function deleteSecret(stage: Stage): Promise<void> {
  const { cluster, release } = stage;
  const read = async () => (await cluster.get<{ data: object }>("secret", "kvnode")).data;
  const before = { data: await read(), pods: await release.podIds() };
  await cluster.kubectl(["delete", "secret", "kvnode"]);
  await assert.rejects(release.startUpgrade(), /see "A deleted Secret"/);

  await runWithRevision(stage, COMMANDS.restoreSecret);
  await release.upgrade();
  assert.deepEqual({ data: await read(), pods: await release.podIds() }, before);
}

/**
 * The survivor leads until the loss, because only the leader is sure to have every write. The other
 * machines return late, so all pods end up on the survivor's.
 */
export async function loseQuorum({ cluster, release }: Stage): Promise<void> {
  if ((await release.leader()) !== "kvnode-2") {
    await release.kvnode("promote", "--node", "kvnode-2.kvnode-nodes:5000");
  }
  await cluster.cordonAll();
  // Without a grace period, neither pod waits until the group can spare it.
  // kubectl can hang if an object is replaced just as it begins to wait for that object:
  // https://github.com/kubernetes/kubernetes/issues/135562.
  for (const pod of ["kvnode-0", "kvnode-1"]) {
    await cluster.kubectl(["delete", "pvc", `data-${pod}`, "--wait=false"]);
    await cluster.kubectl(["delete", "pod", pod, "--grace-period=1"]);
  }
  await untilReady(release, [false, false, false]);
  const survivor = await cluster.get<Pod>("pod", "kvnode-2");
  await cluster.kubectl(["uncordon", String(survivor.spec.nodeName)]);

  const directory = mkdtempSync(join(tmpdir(), "kvnode-test-"));
  try {
    for (const line of COMMANDS.rescue.split(/(?<!&&)\n/)) {
      const run = () => cluster.shell(line, directory);
      if (!line.includes("# repeat until")) await run();
      else {
        // Without a leader, `kvnode status` exits with 1.
        const allRespond = async () => {
          const output = await run().catch(String);
          // Only a node that responds has a row in the table of memory.
          assert.equal(output.match(/^kvnode-\d +\d+% of /gm)?.length, 3, output);
          return true;
        };
        await waitUntil(allRespond, { ...PATIENTLY, what: line });
      }
    }
    const verify = ["restore", "--verify", join(directory, ...readdirSync(directory))];
    outputOf(await runKvnode(verify), "kvnode restore --verify");
  } finally {
    rmSync(directory, { recursive: true });
  }
  await release.settle();
  await cluster.uncordonAll();
}

/** A pod with a local volume on a crowded machine could not be scheduled after a restart. */
export async function separatePods({ cluster, release }: Stage): Promise<void> {
  const machines = async () => new Set((await release.pods()).map(({ spec }) => spec.nodeName));
  assert.equal((await machines()).size, 1, "the pods do not share a machine");
  for (const pod of ["kvnode-0", "kvnode-1"]) {
    await cluster.shell(COMMANDS.replaceVolume.replaceAll("kvnode-2", pod));
    await release.settle();
  }
  assert.equal((await machines()).size, 3, "two pods still share a machine");
}

async function untilReady(release: Release, expected: readonly boolean[]): Promise<void> {
  const isAsExpected = async () => {
    assert.deepEqual((await release.pods()).map(isReady), expected);
    return true;
  };
  await waitUntil(isAsExpected, { ...PATIENTLY, what: "the pods' readiness" });
}

/** The second restore fails, and its cleanup must spare the first one and the backups. */
export async function backUpAndRestore(stage: Stage): Promise<void> {
  const { cluster, writers } = stage;
  const startMs = await writers.now();
  await cluster.kubectl(["create", "job", "manual", "--from=cronjob/kvnode-backup"]);
  await cluster.kubectl(["wait", "--for=condition=Complete", "job/manual", "--timeout=5m"]);
  await startTools(stage, "kvnode-backup");

  const restore = restoreCommand(stage, "/backups/manual.kvbackup.zst");
  assert.match(await cluster.shell(restore), /Point the clients/);
  const claims = () => cluster.kubectl(["get", "pvc", "--output=name"]);
  const before = await claims();
  assert.match(await cluster.shell(restore.replace(":5000", ":1")), /Nothing was restored/);
  assert.equal(await claims(), before);
  const copy = await restoredRelease(stage);
  await cluster.kubectl(["delete", "pod", "kvnode-tools"]);

  const { checked, ...faults } = await writers.judge(copy.name, startMs);
  assert(checked > 0, "nothing was written before the backup");
  assert.deepEqual(faults, { lost: 0, extra: 0 });
}

export async function startTools({ cluster, image }: Stage, claim: string): Promise<void> {
  const [, tools = ""] = /^```yaml\n(.*?)^```/ms.exec(readFileSync(DATA_GUIDE, "utf8")) ?? [];
  const pod = tools
    .replace("IMAGE", `${image.repository}:${image.tag}`)
    .replace("SECRET", "kvnode")
    .replace("kvnode-backup", claim);
  await cluster.kubectl(["create", "--filename=-"], pod);
  await cluster.kubectl(["wait", "--for=condition=Ready", "pod/kvnode-tools", "--timeout=5m"]);
}

export function restoreCommand({ cluster, image }: Stage, path: string): string {
  const { chartWords } = new Release(cluster, "kvnode", image, []);
  return `BACKUP=${path}\n${COMMANDS.restore.replace("$CHART", chartWords)}`;
}

export async function restoredRelease({ cluster, image }: Stage): Promise<Release> {
  const [name, ...others] =
    (await cluster.helm(["list", "--short"])).match(/^kvnode-[\da-f]{6}$/gm) ?? [];
  assert(name && others.length === 0, "there is not exactly one restored release");
  return new Release(cluster, name, image, []);
}

/** The new release gets writers of its own, because it lacks the writes since the backup. */
export async function retireOldRelease(stage: Stage): Promise<void> {
  const { cluster, writers: oldWriters, image } = stage;
  const release = await restoredRelease(stage);
  const writers = new Writers(cluster, "new-writers");
  await writers.start(image, { service: release.name, secret: `${release.name}-auth` });
  const nowMs = await oldWriters.now();
  const restored = await oldWriters.judge(release.name, nowMs);

  assert.match(await cluster.shell(COMMANDS.deleteForGood), /Nothing was deleted/);
  await cluster.shell(`${COMMANDS.uninstall}\n${COMMANDS.deleteForGood}`);
  await assert.rejects(cluster.get("secret", "kvnode"), /NotFound/);
  await cluster.get("pvc", "kvnode-backup");
  for (const { metadata } of await release.pods()) {
    await cluster.kubectl(["delete", "pod", metadata.name]);
    await release.settle();
  }
  assert.deepEqual(await oldWriters.judge(release.name, nowMs), restored);
  Object.assign(stage, { release, writers });
}
