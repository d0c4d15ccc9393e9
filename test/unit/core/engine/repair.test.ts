/** A follower wins an election that loses writes, at any moment of its catch-up. */
import { expect, test } from "bun:test";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { Entry } from "#core/entries/entry.ts";
import { withExtents } from "#core/entries/extents.ts";
import { planRepair } from "#core/entries/repair/repair.ts";
import { Replica } from "#core/entries/replica.ts";
import { StateMerge } from "#core/replication/election/state-merge.ts";
import { Follower } from "#core/replication/follower/follower.ts";
import { AMPLE_ROOM } from "#core/replication/follower/room.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { commandOf } from "#server/redis/commands/table.ts";
import { createInterpreter } from "#server/redis/interpreter/interpreter.ts";
import type { InterpreterParts } from "#server/redis/interpreter/script-session.ts";
import { toBytes } from "#server/redis/resp/reply.ts";
import type { Session } from "#server/redis/session/client.ts";
import {
  type Ask,
  copyOf,
  differences,
  elementsOf,
  KEYS,
  Workload,
} from "../../../redis/collections/after-loss.ts";
import { times } from "../../../redis/wire.ts";
import { SEED } from "../../../support/seed.ts";
import { cases } from "../../../support/tier.ts";
import { ManualLeader } from "./manual-leader.ts";

const server = { maxValueBytes: 1_000_000, counts: { hits: 0, misses: 0 } };
const { run } = createInterpreter({ server } as InterpreterParts);
const CALL = { do: "call", key: "l0", keys: KEYS, writes: true, protocol: 2, database: 0 } as const;
const NO_REPAIR = { keys: [], writes: [] };

class Store {
  readonly leader: ManualLeader;

  constructor(replica = new Replica()) {
    this.leader = new ManualLeader(replica, { run });
  }

  readonly ask: Ask = async (line) => {
    const args = typeof line === "string" ? line.split(" ") : [...line];
    const command = commandOf(args);
    if (command.kind === "plan") {
      const session = { server, protocol: 2, database: 0 } as Session;
      const { operations, reply } = command.plan(args, session);
      const { results } = await this.leader.finish(this.leader.redis(...operations));
      return toBytes(reply(results, session));
    }
    const answer = this.leader.redis({ ...CALL, args, script: undefined, grant: undefined });
    return (await this.leader.finish(answer)).results[0]?.value ?? "";
  };

  /** Returns the batches that these commands and the cleanup after them have written. */
  async play(lines: readonly string[]): Promise<(readonly Entry[])[]> {
    for (const line of lines) await this.ask(line);
    await this.leader.finish(Promise.resolve(this.leader.engine.tick()));
    return this.leader.batches.splice(0);
  }
}

/** A follower that has confirmed these commands, and is away from then on. */
async function pair(confirmed: readonly string[], room = AMPLE_ROOM) {
  const old = new Store();
  const replica = new Replica();
  for (const entry of (await old.play(confirmed)).flat()) replica.apply(entry);
  const { epoch, sequence: watermark } = old.leader;
  const holding = { epoch, replica, watermark, commitWatermark: watermark };
  const follower = new Follower(() => new Replica(), holding, room);
  let from = watermark;
  return {
    old,
    follower,
    page(upTo: number, last = false, ofEpoch: number = epoch): void {
      if (from === watermark) follower.ledBy(ofEpoch);
      const { sequence: needs, commitWatermark, replica: source } = old.leader;
      const entries = withExtents(source.above(from, upTo, Number.POSITIVE_INFINITY), upTo, source);
      const page = { entries, from, upTo, needs, last, reset: false, commitWatermark };
      follower.takePage(ofEpoch, page);
      from = upTo;
    },
    elect(mayLoseWrites = true) {
      const own = follower.holding;
      const start = { epoch, own, sources: [], sequence: 0, commitWatermark: own.commitWatermark };
      const { replica, repaired } = new StateMerge({ ...start, mayLoseWrites }).finish();
      return { winner: new Store(replica), repaired };
    },
  };
}

/** The follower gets some pages, and some of the writes that go on meanwhile. */
async function interrupted(workload: Workload) {
  const { old, follower, page, elect } = await pair(workload.take(120));
  const elementsAt = ({ ask }: Store) => Promise.all(ORDERED.map((key) => elementsOf(ask, key)));
  const confirmed = await elementsAt(old);
  let from = old.leader.sequence;
  for (let step = 0; step < 6; step++) await old.play(workload.take(10));
  const end = old.leader.sequence;
  for (let pages = 1 + workload.below(4); pages > 0; pages--) {
    from += workload.below(end - from);
    page(from);
    const batches = await old.play(workload.take(workload.below(8)));
    follower.takeEntries(old.leader.epoch, batches.filter(() => workload.below(4) > 0).flat());
  }
  const { winner } = elect();
  return { old, winner, confirmed, last: await elementsAt(old), kept: await elementsAt(winner) };
}

const ORDERED = ["l0", "l1", "x0", "x1"];
const seeds = times(cases(24), (at) => 1_000 * SEED + at);
const numbers = (from: number, to: number) => times(to - from + 1, (at) => `${from + at}`);
const pushed = (from: number, to: number) => `RPUSH l0 ${numbers(from, to).join(" ")}`;

test.each(seeds)("the winner behaves like a copy of what it shows (seed %d)", async (seed) => {
  const workload = new Workload(createSeededRandom(seed));
  const { old, winner } = await interrupted(workload);
  expect(planRepair(old.leader.replica, 0)).toEqual(NO_REPAIR);
  expect(planRepair(winner.leader.replica, 0)).toEqual(NO_REPAIR);
  expect(await differences(winner.ask, new Store().ask, workload.take(60))).toEqual([]);
  await winner.play([`DEL ${KEYS.join(" ")}`]);
  while (winner.leader.replica.collections.members > 0) {
    expect(await winner.play([])).not.toBeEmpty();
  }
});

test.each(seeds)("confirmed elements stay, once and in order (seed %d)", async (seed) => {
  const workload = new Workload(createSeededRandom(seed));
  workload.reshapes = false;
  const { confirmed, last, kept } = await interrupted(workload);
  for (const [at, elements = []] of kept.entries()) {
    const [has, remains] = [new Set(elements), new Set(last[at])];
    expect(has.size).toBe(elements.length);
    const inner = new Set(confirmed[at]?.slice(64, -64).filter((one) => remains.has(one)));
    expect(elements.filter((one) => inner.has(one))).toEqual([...inner]);
  }
});

test.each([
  ["its own leader", 2],
  ["the next leader", 3],
])("a chunk stays until the pages of %s bring its replacement", async (_, epoch) => {
  const { old, page, elect } = await pair([pushed(1, 500)], { ...AMPLE_ROOM, overlayBytes: -1 });
  await old.play(["LREM l0 1 100"]);
  const between = old.leader.sequence;
  await old.play(["LREM l0 1 101"]);
  page(between, false, epoch);
  expect(await elementsOf(elect().winner.ask, "l0")).toEqual(numbers(1, 500));
});

test("members and chunks that nothing replaces are removed at once", async () => {
  const { old, page, elect } = await pair([pushed(1, 640), `SADD u0 ${numbers(1, 99).join(" ")}`]);
  await old.play(["LPOP l0 200", "RPOP l0 200", "SREM u0 5"]);
  const between = old.leader.sequence;
  await old.play(["LPOP l0", "SREM u0 6"]);
  page(between);
  const { ask } = elect().winner;
  // Only the old tail returns, and the chunks in which the pops ended.
  const expected = [...numbers(193, 448), ...numbers(577, 640)];
  expect([await elementsOf(ask, "l0"), await ask("SCARD u0")]).toEqual([expected, ":98\r\n"]);
});

test.each([
  ["the watermark jumps", true, AMPLE_ROOM],
  ["memory is short", false, { ...AMPLE_ROOM, fits: () => false }],
])("removals are applied and stored when %s", async (_, last, room) => {
  const { old, follower, page } = await pair([pushed(1, 500)], room);
  await old.play(["LREM l0 1 100", "LPOP l0 200"]);
  page(old.leader.sequence, last);
  expect(runAtOnce(follower.replica.digesting())).toEqual(
    runAtOnce(old.leader.replica.digesting()),
  );
  expect(follower.replica.collections.members).toBe(old.leader.replica.collections.members);
  expect(follower.takeChange()?.entries?.filter(({ value }) => !value)).not.toBeEmpty();
  expect(follower.stagedBytes).toBe(0);
});

test("the removals that wait are limited, and leave room for chunks", async () => {
  const members = numbers(1, 60_000).join(" ");
  const { old, follower, page, elect } = await pair([`SADD u0 ${members}`, pushed(1, 500)]);
  await old.play(["DEL u0"]);
  while (old.leader.replica.collections.members > 10) await old.play([]);
  await old.play(["LREM l0 1 100"]);
  const between = old.leader.sequence;
  await old.play(["LREM l0 1 101", "SADD u0 new"]);
  page(between);
  expect(follower.replica.collections.members).toBeWithin(30_000, 50_000);
  expect(await elementsOf(elect().winner.ask, "l0")).toEqual(numbers(1, 500));
});

test.each([
  ["a small list", pushed(1, 5), "l", "RPUSH l0 new"],
  ["a long list", pushed(1, 500), "l", "RPUSH l0 new"],
  ["a large string", "SETRANGE s0 20000 old", "s", "APPEND s0 new"],
])("%s that was renamed is left only under its new name", async (_, create, type, again) => {
  const { old, page, elect } = await pair([create]);
  await old.play([`RENAME ${type}0 ${type}1`]);
  const between = old.leader.sequence;
  await old.play([again]);
  page(between);
  const { winner, repaired } = elect();
  expect(repaired).toEqual([`${type}0`]);
  expect(await copyOf(winner.ask, `${type}0`)).toEqual([]);
  expect(await copyOf(winner.ask, `${type}1`)).toEqual(await copyOf(old.ask, `${type}1`));
});

test("a long list keeps its old name while the new one has not arrived", async () => {
  const { old, page, elect } = await pair([pushed(1, 500)]);
  await old.play(["RENAME l0 l1"]);
  const between = old.leader.sequence;
  await old.play(["RPUSH l1 new"]);
  page(between);
  expect(await elementsOf(elect().winner.ask, "l0")).toEqual(numbers(1, 500));
});

test("a group that has read lost entries gets the next one", async () => {
  const { old, page, elect } = await pair(["XGROUP CREATE x0 g 0 MKSTREAM"]);
  await old.play(["XADD x0 1-5 f v", "XREADGROUP GROUP g a NOACK STREAMS x0 >"]);
  const between = old.leader.sequence;
  await old.play(["XADD x0 1-6 f v"]);
  page(between);
  const { ask } = elect().winner;
  await ask("XADD x0 1-* f next");
  expect(await ask("XREADGROUP GROUP g a STREAMS x0 >")).toContain("next");
});

test("a group's lag counts only the entries that it can still read", async () => {
  const added = (from: number, to: number) => numbers(from, to).map((id) => `XADD x0 ${id} f v`);
  const read = (group: string, count = 9_999) =>
    `XREADGROUP GROUP ${group} a COUNT ${count} NOACK STREAMS x0 >`;
  const created = ["all", "some"].map((group) => `XGROUP CREATE x0 ${group} 0 MKSTREAM`);
  const before = [...created, ...added(1, 200), read("all"), read("some", 50)];
  const { old, follower, elect } = await pair(before);
  await old.play(added(201, 700));
  follower.ledBy(old.leader.epoch);
  follower.takeEntries(old.leader.epoch, (await old.play(added(701, 701))).flat());
  const { ask } = elect().winner;
  const lags = async () =>
    Array.from((await ask("XINFO GROUPS x0")).matchAll(/lag\r\n:(-?\d+)/g), ([, n]) => Number(n));
  const count = async (from: number) =>
    (await ask(`XRANGE x0 ${from} +`)).split("*2\r\n$1\r\nf").length - 1;
  expect(await count(1)).toBeLessThan(701);
  expect(await lags()).toEqual([await count(201), await count(51)]);
  for (const line of [read("all"), ...added(702, 702), read("all"), read("some")]) await ask(line);
  expect(await lags()).toEqual([0, 0]);
});

test("a string of which only the metadata has arrived is deleted", async () => {
  const { old, follower, elect } = await pair([`SET s0 ${"x".repeat(20_000)}`]);
  await old.play(["EXPIRE s0 100"]);
  follower.takeEntries(old.leader.epoch, (await old.play(["EXPIRE s0 200"])).flat());
  const { winner, repaired } = elect();
  expect([repaired, await winner.ask("EXISTS s0")]).toEqual([["s0"], ":0\r\n"]);
});

test.each([
  [true, ["l0"]],
  [false, []],
])("only an election that may lose writes repairs (%p)", async (mayLoseWrites, keys) => {
  const { old, page, elect } = await pair([pushed(1, 200)]);
  await old.play([pushed(201, 1_000)]);
  const between = old.leader.sequence;
  await old.play([pushed(1_001, 1_001)]);
  page(between);
  expect(elect(mayLoseWrites).repaired).toEqual(keys);
});
