/** Lessons on real nodes: each shows what it says, and the cluster is as it was before. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { LessonRun } from "../../src/api/lessons.ts";
import { type LabCluster, startLabCluster } from "../support/lab-cluster.ts";
import { askLessons, runUntil } from "../support/lessons.ts";
import { temporaryDirectories } from "../support/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

const hasEnded = ({ state }: LessonRun): boolean => state !== "running" && state !== "tidying";

/** What is to be the same after a lesson, and how many keys there are. */
async function stateOf(cluster: LabCluster) {
  const { leader } = await cluster.see();
  const read = async (path: string) => (await fetch(leader?.url + path)).json();
  const { role, possibleLoss } = (await read("/status?data=false")) as Record<string, unknown>;
  return { role, possibleLoss, config: await read("/config"), keys: await read("/kv") };
}

describe("a lesson", () => {
  let cluster: LabCluster;
  let before: Awaited<ReturnType<typeof stateOf>>;

  beforeAll(async () => {
    cluster = await startLabCluster({
      followers: 3,
      flags: ["--write-quorum", "2", "--max-delay", "2ms"],
    });
    before = await stateOf(cluster);
  });

  afterAll(async () => {
    await cluster.stop();
  });

  async function play(lesson: string): Promise<string> {
    const { status } = await askLessons(cluster.url, "run", { lesson });
    expect(status).toBe(200);
    const run = await runUntil(cluster.url, hasEnded);
    expect(run).toMatchObject({ lesson, state: "done", problem: null });
    expect(await stateOf(cluster)).toEqual(before);
    return run.steps
      .map(({ tone, node, deed, outcome }) => `${tone} ${node}: ${deed}: ${outcome}`)
      .join("\n");
  }

  test("on the cost of a write waits for none, one and all", async () => {
    const told = await play("cost-of-a-write");
    const quickest = [...told.matchAll(/([\d.]+) ms to .* each/g)].map(([, ms]) => Number(ms));
    expect(quickest).toHaveLength(3);
    // No write can be quicker than the delays of the followers that it waits for.
    expect(quickest[1]).toBeGreaterThanOrEqual(40);
    expect(quickest[2]).toBeGreaterThanOrEqual(120);
  });

  test("on lag reads an old value after a newer one was acknowledged", async () => {
    const told = await play("lag");
    expect(told).toMatch(/leader: Write "new price": 200 .*\nbad follower3: .* "old price"/);
    expect(told).toMatch(/good follower3: .* "new price" after/);
  });

  test("on one's own writes misses one, and finds it with atleast", async () => {
    const told = await play("own-writes");
    expect(told).toMatch(/bad follower3: .* "no comment".*\ngood follower3: .* "my comment"/);
  });

  test("on monotonic reads sees time go back, and cures it twice", async () => {
    const told = await play("monotonic-reads");
    expect(told).toMatch(/follower1: .* "1:0".*\nbad follower3: .* "0:0".*\ngood .* "1:0".*\ngood/);
  });

  test("on a failover loses an acknowledged write, and keeps one with a quorum of 1", async () => {
    const told = await play("lost-write");
    expect(told).toMatch(/Write "order 1" with a quorum of 0: 200/);
    expect(told).toMatch(/bad follower1: Read the key from the new leader: "no order"/);
    expect(told).toMatch(/follower3: Promote it: it is the leader\ngood follower3: .* "order 2"/);
  });

  test("on split brain has the old leader acknowledge nothing", async () => {
    const told = await play("split-brain");
    expect(told).toMatch(/follower1: Ann writes .*: 200 .*\ngood leader: Bob writes .*: 50[34]/);
    expect(told).toMatch(/good leader: Restore the network: .*Ann/);
  });

  test("on a stale leader reads an old value there, but none that is linearizable", async () => {
    const told = await play("stale-leader");
    expect(told).toMatch(/bad leader: Local read .*: 100,.*\ngood leader: Linear.*: 50[34]/);
    expect(told).toMatch(/good follower3: .*: 20,/);
  });

  test("that is stopped half-way leaves the cluster as it was, and the next one runs", async () => {
    await askLessons(cluster.url, "run", { lesson: "lost-write" });
    await runUntil(cluster.url, ({ steps }) => steps.some(({ deed }) => deed === "Kill it"));
    const second = await askLessons(cluster.url, "run", { lesson: "lag" });
    expect(second.status).toBe(400);
    expect(second.body.message).toStartWith("A lesson is already running");
    const { body } = await askLessons(cluster.url, "stop");
    expect(body.run).toMatchObject({ state: "stopped", problem: null, answer: null });
    // The leader was killed with what only it had, and the nodes say so.
    const possibleLoss = expect.anything();
    expect(await stateOf(cluster)).toEqual({ ...before, possibleLoss });
    before = await stateOf(cluster);
    await play("lag");
  });

  test("that nobody knows is refused with those that there are", async () => {
    const { status, body } = await askLessons(cluster.url, "run", { lesson: "latin" });
    expect({ status, message: body.message }).toMatchObject({
      status: 400,
      message: expect.stringContaining("split-brain"),
    });
  });
});

test("a cluster with --data-dir has no lessons, and says why", async () => {
  const cluster = await startLabCluster({ flags: ["--data-dir", makeDirectory()] });
  const { status, body } = await askLessons(cluster.url, "run", { lesson: "lag" });
  expect(status).toBe(400);
  expect(body.message).toStartWith("Some lessons lose data on purpose");
  await cluster.stop();
});

test("a cluster that is stopped in the middle of a lesson ends as ever", async () => {
  const cluster = await startLabCluster();
  await askLessons(cluster.url, "run", { lesson: "split-brain" });
  await runUntil(cluster.url, ({ steps }) => steps.length >= 2);
  const { code, stderr } = await cluster.stop();
  expect(stderr).toEndWith("kvnode cluster: all nodes are stopped.\n");
  expect(code).toBe(0);
});
