/** Short runs of `npm run torture -- --partitioned --network`, if the machine allows them. */
import { expect, test } from "bun:test";
import { resolve } from "node:path";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { startKvnode } from "../../../../support/processes/kvnode-process.ts";
import { has } from "../../../../support/runner/needs.ts";
import { temporaryDirectories } from "../../../../support/runner/temporary-directory.ts";
import { whyNoNamespaces } from "../../network/namespaces.ts";
import { describeClusterNetworkPlan, drawClusterNetworkPlans } from "./plan.ts";

const MAIN = resolve(import.meta.dir, "../../main.ts");
const canRun = has("root", whyNoNamespaces() === undefined);
const newDirectory = temporaryDirectories();

function plansOf(seed: number, etcd: boolean, length: number): readonly string[] {
  const draw = drawClusterNetworkPlans(createSeededRandom(seed), etcd);
  return Array.from({ length }, () => describeClusterNetworkPlan(draw()));
}

/** Runs one round of this plan, and expects that a worker was replaced without any violation. */
async function expectFailover(plan: string, etcd: boolean): Promise<void> {
  const seed = Array.from({ length: 1_000 }).findIndex((_, n) => plansOf(n, etcd, 1)[0] === plan);
  const args = ["--partitioned", "--network", "--rounds", "1", "--seed", String(seed)];
  const { code, stdout, stderr } = await startKvnode(etcd ? [...args, "--etcd"] : args, {
    command: [process.execPath, MAIN],
    env: { KVNODE_BINARY: process.env.KVNODE_BINARY ?? "", TMPDIR: newDirectory() },
  }).finished;
  expect(stdout).toContain(" 0 violations");
  expect(stderr).toContain(plan);
  expect(stdout).toMatch(/network splits: 1;.* generations: [1-9]/);
  expect(code).toBe(0);
}

test("every fault is drawn once before any is repeated, and those of etcd only with it", () => {
  expect(new Set(plansOf(7, false, 34)).size).toBe(34);
  expect(plansOf(7, false, 34).join()).not.toContain("etcd");
  expect(new Set(plansOf(7, true, 46)).size).toBe(46);
});

test.if(canRun)("a worker that reaches only the controller is replaced", async () => {
  await expectFailover("cut a worker from the other workers: all packets are dropped", false);
});

test.if(canRun && has("etcd"))(
  "the standby controller replaces a worker that is isolated together with the leader",
  async () => {
    const cut = "cut the controller and a worker from all other nodes";
    await expectFailover(`${cut}: all packets are dropped`, true);
  },
);
