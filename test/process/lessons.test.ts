/** Each lesson shows what it claims on real nodes, and restores the cluster afterward. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import type { LessonRun, LessonStep } from "#server/contracts/lessons.ts";
import { call } from "../support/http/call.ts";
import { askLessons, runUntil } from "../support/http/lessons.ts";
import { type LabCluster, startLabCluster } from "../support/processes/lab-cluster.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();

const hasEnded = ({ state }: LessonRun): boolean => state !== "running" && state !== "tidying";

/** Returns the state that a lesson must restore, and the number of keys. */
async function stateOf(cluster: LabCluster) {
  const { leader } = await cluster.see();
  const read = async (path: string) => (await fetch(leader?.url + path)).json();
  const { role, possibleLoss } = (await read("/status?data=false")) as Record<string, unknown>;
  return { role, possibleLoss, config: await read("/config"), keys: await read("/kv") };
}

/** The messages of a step that this node sent or received. */
function messagesAt(node: string, { scene }: LessonStep): string[] {
  return scene.messages
    .filter(({ from, to }) => from === node || to === node)
    .map(
      ({ from, to, label, fate }) => `${from} > ${to}: ${label}${fate === "lost" ? " lost" : ""}`,
    );
}

/** Each node's role, value and standing after a step. */
function nodesAfter({ scene }: LessonStep): string[] {
  return scene.after.nodes.map(({ role, value, standing }) => `${role} ${value} ${standing}`);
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

  let steps: readonly LessonStep[] = [];

  /** A step of the lesson that was played last. */
  function step(deed: string): LessonStep {
    const found = steps.findLast((one) => one.deed.startsWith(deed));
    if (found === undefined) throw new Error(`There is no step "${deed}".`);
    return found;
  }

  async function play(lesson: string): Promise<string> {
    const { status } = await askLessons(cluster.url, "run", { lesson });
    expect(status).toBe(200);
    const run = await runUntil(cluster.url, hasEnded);
    expect(run).toMatchObject({ lesson, state: "done", problem: null });
    expect(await stateOf(cluster)).toEqual(before);
    steps = run.steps;
    return steps
      .map(({ tone, node, deed, outcome }) => `${tone} ${node}: ${deed}: ${outcome}`)
      .join("\n");
  }

  test("on write latency waits for zero, one and all followers", async () => {
    const reported = await play("cost-of-a-write");
    const quickest = [...reported.matchAll(/([\d.]+) ms to .* each/g)].map(([, ms]) => Number(ms));
    expect(quickest).toHaveLength(3);
    // A write cannot be faster than the delays of the followers that it waits for.
    expect(quickest[1]).toBeGreaterThanOrEqual(40);
    expect(quickest[2]).toBeGreaterThanOrEqual(120);
    const { messages, required } = step("Synchronous").scene;
    const acks = messages.filter(({ kind }) => kind === "ack");
    expect({ required, acks: acks.length }).toEqual({ required: 3, acks: 3 });
    for (const [index, { sentMs }] of acks.entries()) {
      expect(sentMs).toBeGreaterThanOrEqual(40 * (index + 1));
    }
    // The reply leaves with the last acknowledgement that the quorum needs.
    expect(messages.at(-1)?.sentMs).toBe(Math.max(...acks.map(({ arrivedMs }) => arrivedMs ?? 0)));
    const early = step("Asynchronous").scene.messages.filter(({ kind }) => kind === "ack");
    expect(early.map(({ fate }) => fate)).toEqual(["late", "late", "late"]);
  });

  test("on lag reads an old value after a newer one was acknowledged", async () => {
    const reported = await play("lag");
    expect(reported).toMatch(/leader: Write "new price": 200 .*\nbad follower3: .* "old price"/);
    expect(reported).toMatch(/good follower3: .* "new price" after/);
    const write = step('Write "new price"');
    expect(write.scene.before.links).toMatchObject([
      { from: "leader", to: "follower3", cut: true },
    ]);
    expect(messagesAt("follower1", write)).toEqual([
      'leader > follower1: "new price"',
      "follower1 > leader: ack",
    ]);
    expect(messagesAt("follower3", write)).toEqual(['leader > follower3: "new price" lost']);
    expect(nodesAfter(write).slice(2)).toEqual([
      'follower "new price" current',
      'follower "old price" stale',
    ]);
  });

  test("on read-your-writes misses a write, then finds it with atleast", async () => {
    const reported = await play("own-writes");
    expect(reported).toMatch(/bad follower3: .* "no comment".*\ngood follower3: .* "my comment"/);
    expect(messagesAt("follower3", step("Read again"))).toEqual([
      expect.stringContaining("client > follower3: read"),
      'leader > follower3: "my comment"',
      'follower3 > client: "my comment"',
    ]);
  });

  test("on monotonic reads shows a read going back in time, and two fixes", async () => {
    const reported = await play("monotonic-reads");
    expect(reported).toMatch(
      /follower1: .* "1:0".*\nbad follower3: .* "0:0".*\ngood .* "1:0".*\ngood/,
    );
  });

  test("on failover loses an acknowledged write, but keeps it with a quorum of 1", async () => {
    const reported = await play("lost-write");
    await cluster.untilPrinted("It loses an acknowledged write on purpose");
    await cluster.untilPrinted('Node "leader" is now the leader (process ');
    expect(reported).toMatch(/Write "order 2" with a quorum of 0: 200/);
    expect(reported).toMatch(/bad follower3: Read the key from the new leader: "order 1".*$/);
    expect(reported).toMatch(
      /follower1: Promote it: it is the leader\ngood follower1: .* "order 1"/,
    );
    expect(steps.flatMap(({ anomaly }) => anomaly ?? [])).toEqual(["Lost write"]);
    for (const node of Object.values(await cluster.see())) {
      expect((await call("GET", `${node?.url}/status`)).body).toMatchObject({ possibleLoss: [] });
    }
    const promotion = steps.find(({ deed }) => deed === "Promote it") as LessonStep;
    expect(messagesAt("follower1", promotion)).toContain('follower3 > follower1: "order 1"');
  });

  test("on split brain shows that the old leader acknowledges nothing", async () => {
    const reported = await play("split-brain");
    expect(reported).toMatch(
      /follower1: Ann writes .*: 200 .*\ngood leader: Bob writes .*: 50[34]/,
    );
    expect(reported).toMatch(/good leader: Restore the network: .*Ann/);
    expect(nodesAfter(step("Ann writes")).slice(0, 2)).toEqual([
      'leader "seat free" stale',
      `leader "Ann's seat" current`,
    ]);
  });

  test("on a stale leader returns an old value for local but not linearizable reads", async () => {
    const reported = await play("stale-leader");
    expect(reported).toMatch(/bad leader: Local read .*: 100,.*\ngood leader: Linear.*: 50[34]/);
    expect(reported).toMatch(/good follower3: .*: 20,/);
  });

  test("that is canceled midway restores the cluster, and the next lesson runs", async () => {
    await askLessons(cluster.url, "run", { lesson: "lost-write" });
    const losesWrite = ({ deed, node }: LessonStep) => deed === "Kill it" && node === "follower1";
    await runUntil(cluster.url, ({ steps }) => steps.some(losesWrite));
    const second = await askLessons(cluster.url, "run", { lesson: "lag" });
    expect(second.status).toBe(400);
    expect(second.body.message).toStartWith("A lesson is already running");
    const { body } = await askLessons(cluster.url, "stop");
    expect(body.run).toMatchObject({ state: "stopped", problem: null, answer: null });
    // The leader was killed with writes that only it had, and the nodes report that.
    const possibleLoss = expect.anything();
    expect(await stateOf(cluster)).toEqual({ ...before, possibleLoss });
    before = await stateOf(cluster);
    await play("lag");
  });

  const patch = (base: string | undefined, body: object) => call("PATCH", `${base}/config`, body);

  test.each([{ writeQuorum: 1 }, { maxDelay: "5ms" }])(
    "is refused while %j is temporary, and leaves that change alone",
    async (change) => {
      const leader = `${cluster.url}/via/leader`;
      await patch(leader, { ...change, revertAfter: "5m" });
      const { status, body } = await askLessons(cluster.url, "run", { lesson: "lag" });
      expect([status, body.message]).toEqual([400, expect.stringContaining("Restore now")]);
      expect((await stateOf(cluster)).config).toMatchObject({ ...change, revert: {} });
      await patch(leader, { revertAfter: 0 });
      expect(await stateOf(cluster)).toEqual(before);
    },
  );

  test("refuses the console's changes, and ends a temporary one made at the leader", async () => {
    const { leader } = await cluster.see();
    const change = { writeQuorum: 3, maxDelay: "5ms", revertAfter: "5m" };
    await askLessons(cluster.url, "run", { lesson: "cost-of-a-write" });
    await runUntil(cluster.url, ({ steps }) => steps.length > 0);
    const refused = await patch(`${cluster.url}/via/leader`, change);
    expect(refused.body).toMatchObject({ message: expect.stringContaining("lesson is already") });
    expect((await patch(leader?.url, change)).status).toBe(200);
    const { body } = await askLessons(cluster.url, "stop");
    expect(body.run?.problem).toBeNull();
    expect(await stateOf(cluster)).toEqual(before);
  });

  test("with an unknown name is refused with a list of the available lessons", async () => {
    const { status, body } = await askLessons(cluster.url, "run", { lesson: "latin" });
    expect({ status, message: body.message }).toMatchObject({
      status: 400,
      message: expect.stringContaining("split-brain"),
    });
  });
});

test("a cluster with --data-dir has no lessons, and explains why", async () => {
  const cluster = await startLabCluster({ flags: ["--data-dir", makeDirectory()] });
  const { status, body } = await askLessons(cluster.url, "run", { lesson: "lag" });
  expect(status).toBe(400);
  expect(body.message).toStartWith("Some lessons lose data on purpose");
  await cluster.stop();
});

test("a cluster that is stopped during a lesson exits normally", async () => {
  const cluster = await startLabCluster();
  await askLessons(cluster.url, "run", { lesson: "split-brain" });
  await runUntil(cluster.url, ({ steps }) => steps.length >= 2);
  const { code, stderr } = await cluster.stop();
  expect(stderr).toEndWith("kvnode cluster: all nodes are stopped.\n");
  expect(code).toBe(0);
});
