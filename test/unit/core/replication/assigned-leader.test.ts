/** Groups whose leader and members are assigned by a controller, one generation after another. */
import { describe, expect, test } from "bun:test";
import type { AssignedReplica } from "#core/contracts/protocol/assignment.ts";
import { kvErrorOf } from "../../../support/checks/kv-error.ts";
import { AppointedWorkers, copies } from "../../../support/in-process/assigned-workers.ts";
import { keptStorages } from "../../../support/in-process/kept-storages.ts";
import { deleteAt, putAt } from "../../../support/in-process/writes.ts";

const newStorages = keptStorages();
const ABC = copies("abc");

type Options = Partial<ConstructorParameters<typeof AppointedWorkers>[0]>;

async function bootstrapped(options: Options = {}): Promise<AppointedWorkers> {
  const workers = new AppointedWorkers({ replicas: 3, writeQuorum: 2, ...options });
  workers.start(..."abcd");
  workers.assign({ generation: 1, primary: "a", members: ABC });
  await workers.untilOpen("a");
  return workers;
}

async function write(workers: AppointedWorkers, at: string, key: string): Promise<void> {
  await workers.outcome(putAt(workers.leader(at).engine, key, `"${key}"`));
}

/** A bootstrapped group whose primary has acknowledged a write of `k`. */
async function withKey(options: Options = {}): Promise<AppointedWorkers> {
  const workers = await bootstrapped(options);
  await write(workers, "a", "k");
  return workers;
}

const earlier = (...generations: readonly number[]) =>
  generations.map((generation) => ({ generation, members: ABC }));

describe("a partition's group", () => {
  test("is bootstrapped by its first primary, in an epoch of that generation", async () => {
    const workers = await bootstrapped();
    expect(Math.floor(workers.leader("a").epoch)).toBe(1);
    await write(workers, "a", "k");
    await workers.untilHolds(() => workers.valueAt("b", "k") === '"k"');
    expect(workers.group("a").report()).toMatchObject({
      copy: 1,
      blank: false,
      synced: 1,
      leads: { generation: 1, open: true },
    });
  });

  test.each([
    ["discarded", copies("bcd")],
    ["replaced", copies("abc", 2)],
  ])("runs no timer of a replica that was %s", async (_, members) => {
    const workers = await bootstrapped();
    const fired: number[] = [];
    const { proposer } = workers.leader("a");
    proposer.after(10, () => fired.push(10));
    proposer.after(100, () => fired.push(100));
    await workers.clock.advance(50);
    workers.assign({ generation: 2, primary: "b", members }, ["a"]);
    proposer.after(1, () => fired.push(1));
    await workers.clock.advance(100);
    expect(fired).toEqual([10]);
  });

  test("counts the primary's replica, which is enough at a write quorum of 1", async () => {
    const workers = await bootstrapped({ writeQuorum: 1 });
    workers.stop("b", "c");
    await write(workers, "a", "k");
  });

  test("changes its primary when the controller assigns a new one, and loses nothing", async () => {
    const workers = await withKey();
    workers.stop("a");
    workers.assign({ generation: 2, primary: "c", members: ABC, earlier: earlier(1) });
    await workers.untilOpen("c", 1_000);
    expect(workers.valueAt("c", "k")).toBe('"k"');
    await write(workers, "c", "l");
    expect(Math.floor(workers.leader("c").epoch)).toBe(2);
  });

  test("is not led by an assigned primary that gets too few votes", async () => {
    const workers = await bootstrapped();
    workers.stop("a", "b");
    workers.assign({ generation: 2, primary: "c", members: ABC, earlier: earlier(1) });
    await workers.clock.advance(30_000);
    expect(workers.group("c").role).toBe("candidate");
    workers.start("a");
    await workers.clock.advance(30_000);
    // The node restarted without its data.
    expect(workers.group("c").role).toBe("candidate");
  });

  test("has a leader as soon as one more member with data is back", async () => {
    const workers = await withKey({ createStorage: newStorages().create });
    workers.stop("a", "b");
    workers.assign({ generation: 2, primary: "c", members: ABC, earlier: earlier(1) });
    await workers.clock.advance(30_000);
    expect(workers.group("c").role).toBe("candidate");
    workers.start("b");
    await workers.untilOpen("c");
    expect(workers.valueAt("c", "k")).toBe('"k"');
  });

  test("is led again by a primary that restarted with its data, without other votes", async () => {
    const workers = await withKey({ createStorage: newStorages().create });
    workers.stop("a");
    workers.start("a");
    await workers.untilOpen("a");
    expect(Math.floor(workers.leader("a").epoch)).toBe(1);
    expect(workers.valueAt("a", "k")).toBe('"k"');
  });
});

describe("a new primary", () => {
  const large = `"${"x".repeat(20_000)}"`;

  test("switches to another source if large messages from the first one are lost", async () => {
    const workers = await bootstrapped();
    const { network, clock } = workers;
    await write(workers, "a", "k");
    // b lacks the data that a and c have, and large messages from a do not reach b.
    network.narrow("http://b", 15_000);
    await workers.outcome(putAt(workers.leader("a").engine, "l", large));
    network.narrow("http://a", 15_000);
    network.stall("http://c");
    workers.assign({ generation: 2, primary: "b", members: ABC, earlier: earlier(1) });
    await clock.advance(500);
    network.resume("http://c");
    await workers.untilOpen("b", 1_500);
    expect(workers.valueAt("b", "l")).toBe(large);
  });

  test("waits for a source whose large messages are lost if no other has enough data", async () => {
    const workers = await bootstrapped();
    const { network, clock } = workers;
    network.narrow("http://b", 15_000);
    await workers.outcome(putAt(workers.leader("a").engine, "l", large));
    workers.stop("c");
    network.narrow("http://a", 15_000);
    workers.assign({ generation: 2, primary: "b", members: ABC, earlier: earlier(1) });
    await clock.advance(10_000);
    expect(workers.group("b").role).toBe("candidate");
    network.resume("http://a");
    await workers.untilOpen("b");
    expect(workers.valueAt("b", "l")).toBe(large);
  });
});

describe("a partition with data, on workers with disks", () => {
  test("is not bootstrapped again while a member that may have the data is down", async () => {
    const storages = newStorages();
    const createStorage = storages.create;
    const workers = new AppointedWorkers({ replicas: 3, writeQuorum: 2, createStorage });
    workers.start(..."ab");
    workers.assign({ generation: 1, primary: "a", members: ABC, begun: false });
    await workers.untilOpen("a");
    workers.assign({ generation: 1, primary: "a", members: ABC, begun: true });
    await write(workers, "a", "k");
    workers.stop("a", "b");
    storages.lose("a");
    workers.start(..."ac");
    await workers.clock.advance(30_000);
    expect(workers.group("a").role).toBe("candidate");
    workers.start("b");
    await workers.clock.advance(30_000);
    // Two of three members are empty, more than the guarantee covers. The candidate waits, so
    // nothing is lost.
    expect(workers.group("a").role).toBe("candidate");
    expect(workers.valueAt("b", "k")).toBe('"k"');
  });
});

describe("a planned handover", () => {
  test("fails no write: the old primary commits pending writes, then refuses more", async () => {
    const workers = await bootstrapped();
    const accepted = Array.from({ length: 50 }, (_, at) =>
      putAt(workers.leader("a").engine, `k${at}`, "1"),
    );
    workers.assign({ generation: 2, primary: "b", members: ABC, earlier: earlier(1) });
    await workers.untilOpen("b", 500);
    await Promise.all(accepted);
    expect(workers.group("a").role).toBe("follower");
    for (let at = 0; at < 50; at++) {
      expect(workers.valueAt("b", `k${at}`)).toBe("1");
    }
  });

  /** Makes b the primary over a slow line, and writes at a until a learns of that. */
  async function writeDuringSlowHandover(workers: AppointedWorkers): Promise<void> {
    workers.moveAway("http://a");
    workers.assign({ generation: 2, primary: "b", members: ABC, earlier: earlier(1) });
    const old = workers.leader("a");
    for (let at = 0; at < 1_000 && !old.handsOver; at++) {
      await write(workers, "a", `k${at}`);
      await workers.clock.advance(10);
    }
    expect(old.handsOver).toBe(true);
    await workers.untilOpen("b", 1_000);
  }

  test("fails no write if the new primary is slow to connect to the old one", async () => {
    await writeDuringSlowHandover(await withKey());
  });

  test("fails no write if a slow disk also delays the end of that handshake", async () => {
    const workers = await withKey();
    const { clock, network } = workers;
    // A commit takes no virtual time, so the test sets the verdict that a reports to the others.
    Object.defineProperty(workers.node("a").disk, "status", {
      value: { commitMs: 500, slow: true },
    });
    await clock.advance(2_000);
    // The handshake takes six round trips. The request after it then waits for four commits.
    clock.after(3_700, () => network.stall("http://a"));
    clock.after(5_700, () => network.resume("http://a"));
    await writeDuringSlowHandover(workers);
  });

  test.each([
    ["at once, as a frozen process does", 1, 1_000],
    ["slowly", 600, 4_500],
  ])("completes if a silent primary's port answers %s", async (_, roundTripMs, limitMs) => {
    const workers = await withKey();
    workers.moveAway("http://a", roundTripMs);
    workers.assign({ generation: 2, primary: "b", members: ABC, earlier: earlier(1) }, ["b", "c"]);
    await workers.clock.advance(2 * roundTripMs);
    workers.network.stall("http://a");
    await workers.untilOpen("b", limitMs - 2 * roundTripMs);
    expect(workers.valueAt("b", "k")).toBe('"k"');
  });

  test("a draining primary refuses writes as safe to retry", async () => {
    const workers = await bootstrapped();
    workers.leader("a").handOver(() => {});
    const error = await kvErrorOf(() => putAt(workers.leader("a").engine, "k", "1"));
    expect(error).toMatchObject({ code: "recovering", outcome: "refused" });
    await workers.clock.advance(2_100);
    await write(workers, "a", "k");
  });

  test("completes even if the old primary stops answering", async () => {
    const workers = await withKey();
    workers.network.stall("http://a");
    workers.assign({ generation: 2, primary: "b", members: ABC, earlier: earlier(1) }, ["b", "c"]);
    await workers.untilOpen("b", 1_000);
    expect(workers.valueAt("b", "k")).toBe('"k"');
  });

  test("is not delayed by the late election of an earlier generation", async () => {
    const workers = await withKey();
    workers.network.stall("http://a");
    workers.assign({ generation: 2, primary: "b", members: ABC, earlier: earlier(1) }, ["b"]);
    await workers.clock.advance(500);
    workers.assign({ generation: 3, primary: "c", members: ABC, earlier: earlier(1, 2) }, ["c"]);
    // Both wait for the old primary, and b stops waiting first.
    await workers.untilOpen("c", 1_000);
    expect(workers.valueAt("c", "k")).toBe('"k"');
  });
});

describe("a replica that moves", () => {
  const ABD = copies("abd");
  const LEARNING = { generation: 1, primary: "a", members: ABC, learners: copies("d") };

  test("starts as a learner, which catches up but does not count toward a quorum", async () => {
    const workers = await withKey();
    workers.assign(LEARNING);
    await workers.untilHolds(() => workers.valueAt("d", "k") === '"k"');
    await workers.untilHolds(() => {
      const { leads } = workers.group("a").report();
      return leads?.followers.find(({ worker }) => worker === "d")?.synced === true;
    });
    workers.stop("b", "c");
    await workers.untilHolds(() => workers.group("a").leader?.refusal !== undefined);
    const error = await kvErrorOf(() => putAt(workers.leader("a").engine, "l", "1"));
    expect(error).toMatchObject({ code: "not_enough_replicas" });
  });

  test("counts from the next generation, which needs votes from both member sets", async () => {
    const workers = await withKey();
    workers.assign(LEARNING);
    await workers.untilHolds(() => workers.valueAt("d", "k") === '"k"');
    workers.assign({ generation: 2, primary: "a", members: ABD, earlier: earlier(1) });
    await workers.untilHolds(() => Math.floor(workers.group("a").leader?.epoch ?? 0) === 2);
    await workers.untilOpen("a");
    workers.assign({ generation: 2, primary: "a", members: ABD });
    workers.stop("b");
    await write(workers, "a", "l");
    expect(workers.valueAt("d", "l")).toBe('"l"');
    expect(() => workers.group("c")).toThrow();
  });

  test("is rejected if an existing link shows another worker at its address", async () => {
    const workers = await bootstrapped();
    const learn = (learners: readonly AssignedReplica[]) =>
      workers.assign({ generation: 1, primary: "a", members: ABC, learners }, ["a"]);
    learn(copies("d"));
    await workers.clock.advance(100);
    learn(copies("e").map((replica) => ({ ...replica, address: "http://d" })));
    const { followers } = workers.group("a").report().leads!;
    expect(followers.find(({ worker }) => worker === "e")).toMatchObject({ connected: false });
    await write(workers, "a", "k");
  });

  test("is discarded and starts empty when its replica number changes", async () => {
    const workers = await withKey();
    await workers.untilHolds(() => workers.valueAt("c", "k") === '"k"');
    const { incarnation } = workers.group("c").record;
    const renewed = [...copies("ab"), ...copies("c", 2)];
    workers.assign({ generation: 2, primary: "a", members: renewed, earlier: earlier(1) });
    expect(workers.group("c").empty).toBe(true);
    expect(workers.group("c").record.incarnation).not.toBe(incarnation);
    await workers.untilHolds(() => workers.valueAt("c", "k") === '"k"');
  });

  test("does not miss a delete while it is down and retained", async () => {
    const workers = await withKey();
    await workers.untilHolds(() => workers.valueAt("c", "k") === '"k"');
    workers.network.stall("http://c");
    workers.assign(LEARNING, ["a", "d"]);
    await workers.untilHolds(() => workers.valueAt("d", "k") === '"k"');
    const moved = { generation: 2, primary: "a", members: ABD, earlier: earlier(1) };
    workers.assign({ ...moved, retained: copies("c") }, [..."abd"]);
    await workers.untilHolds(() => Math.floor(workers.group("a").leader?.epoch ?? 0) === 2);
    await workers.untilOpen("a");
    await workers.outcome(deleteAt(workers.leader("a").engine, "k"));
    await workers.clock.advance(10_000);
    expect(workers.group("a").replica.get("k")).toBeDefined();
    workers.network.resume("http://c");
    workers.assign({ generation: 2, primary: "a", members: ABD, learners: copies("c") });
    await workers.untilHolds(() => workers.valueAt("c", "k") === undefined);
    expect(workers.group("c").empty).toBe(false);
  });
});

describe("linearizable reads", () => {
  test("are not answered by an isolated primary once there is a new one", async () => {
    const workers = await withKey();
    workers.network.stall("http://a");
    workers.assign({ generation: 2, primary: "b", members: ABC, earlier: earlier(1) }, ["b", "c"]);
    await workers.untilOpen("b");
    await write(workers, "b", "l");
    const read = kvErrorOf(() => workers.leader("a").engine.read("l"));
    expect((await workers.outcome(read)).code).toMatch(
      /timeout|not_enough_replicas|leader_changed/,
    );
  });

  test("are confirmed by a write quorum, even if an election needs fewer votes", async () => {
    const workers = await withKey({ writeQuorum: 3 });
    const read = workers.leader("a").engine.read("k");
    expect((await workers.outcome(read))?.value).toBe('"k"');
    workers.network.stall("http://c");
    const alone = kvErrorOf(() => workers.leader("a").engine.read("k"));
    expect((await workers.outcome(alone)).code).toMatch(/timeout|not_enough_replicas/);
  });
});
