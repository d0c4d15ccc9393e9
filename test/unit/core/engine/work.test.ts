/** The limits of one request, and the time that a script earns. */
import { expect, test } from "bun:test";
import { List } from "#core/engine/types/lists.ts";
import { intersection, MemberSet } from "#core/engine/types/sets.ts";
import { NO_INTERPRETER, type View } from "#core/engine/view.ts";
import { Work } from "#core/engine/work.ts";
import { takeAllowanceMs } from "#server/redis/interpreter/allowance.ts";
import { times } from "../../../redis/wire.ts";
import { ManualLeader } from "./manual-leader.ts";
import { operationsOf, RedisLeader, redisServer } from "./redis-leader.ts";
import { ViewLeader, viewOf } from "./view-leader.ts";

const ELEMENTS = times(4_000, String);

test.each([
  ["members", 1_000_000, "writes at least 1,000,001 members, but the limit is 1,000,000,"],
  ["keys", 1_000_000, "writes at least 1,000,001 keys, but the limit is 1,000,000,"],
] as const)("the limit for %s is %d", (what, max, error) => {
  const work = new Work(new ViewLeader());
  for (let count = 0; count < max; count++) work.wrote(what, true, 1);
  work.wrote(what, false, 1);
  expect(() => work.wrote(what, true, 1)).toThrow(error);
});

test("a read is refused before it starts if it has too many members", () => {
  const work = new Work(new ViewLeader());
  work.expectReads(5_000_000);
  expect(() => work.expectReads(50_000_000)).toThrow("50,000,000 members, but the limit is 5,000");
});

test("a request that does not fit in memory applies nothing, but a search needs none", async () => {
  const leader = new ViewLeader();
  const onList = (work: (list: List) => void) =>
    leader.run("list", (view) => work(new List(view, "list")));
  await onList((list) => list.push("last", ELEMENTS));
  Object.assign(leader, { workBytesMax: 100_000 });
  await expect(onList((list) => list.push("last", ELEMENTS))).rejects.toThrow("raise MAX_MEMORY");
  await expect(onList((list) => list.slice())).rejects.toThrow("raise MAX_MEMORY");
  await onList((list) => expect([...list.ranksOf("7", "last"), list.length]).toEqual([7, 4_000]));
});

test.each([
  ["in chunks", "", 20_000],
  ["single", "x".repeat(300), 1_000],
])("elements %s that a search passes count as examined, not as read", async (_, pad, length) => {
  const leader = new ViewLeader();
  const elements = times(length, (at) => `${at}${pad}`);
  await leader.run("list", (view) => new List(view, "list").push("last", elements));
  const view = viewOf(leader, "list");
  const search = () => [...new List(view, "list").ranksOf(`7${pad}`, "last")];
  expect([search(), view.work.membersRead]).toEqual([[7], 0]);
  expect(view.work.membersExamined).toBeWithin(length, 5 * length);
  view.work.examined(200_000_000 - view.work.membersExamined);
  expect(search).toThrow(/examines at least 200,0.* the limit is 200,000,000/);
});

test("an intersection reads only what it returns", async () => {
  const leader = new ViewLeader();
  await leader.run(["a", "b"], (view) => {
    for (const name of ELEMENTS) new MemberSet(view, "a").add(name);
    for (const name of ELEMENTS) new MemberSet(view, "b").add(name.replace(/^\d\d+/, "b$&"));
  });
  const view = viewOf(leader, ["a", "b"]);
  const find = () => intersection(["a", "b"].map((key) => new MemberSet(view, key)));
  expect(view.work.passing([], find, ({ length }) => length)).toHaveLength(10);
  expect(view.work).toMatchObject({ membersRead: 10, touchedBytes: 10 });
});

test("a script earns time for each different search of one list", async () => {
  const leader = new ViewLeader();
  await leader.run("list", (view) => new List(view, "list").push("last", ELEMENTS));
  const view = viewOf(leader, "list");
  view.work.scriptTally();
  const earned = ["3999", "3998", "3997", "3998"].map((value) => {
    const [_found] = new List(view, "list").ranksOf(value, "first");
    return takeAllowanceMs(view, 500, 0) > 5;
  });
  expect(earned).toEqual([true, true, true, false]);
});

test("a script earns the time of a write for each member that it changes in a packed set", () => {
  const keys = times(20, (at) => `set${at}`);
  const view = viewOf(new ViewLeader(), keys);
  view.work.scriptTally();
  const names = ELEMENTS.slice(0, 500);
  const earnedMsBy = (change: (set: MemberSet, name: string) => void) => {
    for (const key of keys) for (const name of names) change(new MemberSet(view, key), name);
    return takeAllowanceMs(view, 5_000, 0);
  };
  expect(earnedMsBy((set, name) => set.add(name))).toBeWithin(1_500, 2_300);
  const rewrite = (set: MemberSet, name: string) => set.set(name, "");
  earnedMsBy(rewrite);
  expect(earnedMsBy(rewrite)).toBe(0);
});

test("a trim removes members if the fewer others are too large to copy", async () => {
  const leader = new ViewLeader();
  const large = times(100, () => "x".repeat(10_000));
  const elements = [...ELEMENTS.slice(0, 200), ...large];
  await leader.run("list", (view) => new List(view, "list").push("last", elements));
  Object.assign(leader, { workBytesMax: 1_000_000 });
  await leader.run("list", (view) => new List(view, "list").keepSlice(200, 300));
  expect(new List(viewOf(leader, "list"), "list").length).toBe(100);
});

test("a request that does not fit in a frame is not proposed", async () => {
  const leader = new ViewLeader();
  const elements = new Array(90).fill("x".repeat(2 ** 20));
  const pushing = leader.run("list", (view) => new List(view, "list").push("last", elements));
  await expect(pushing).rejects.toThrow(/writes \d+ bytes, but the limit is 88/);
  expect(leader.batches).toEqual([]);
});

test.each<[string, (view: View) => unknown]>([
  ["reads members", (view) => new List(view, "list").slice()],
  ["searches a list", (view) => [...new List(view, "list").ranksOf("none", "first")]],
  ["finds keys", (view) => ELEMENTS.map((key) => view.has(key))],
  ["writes keys", (view) => ELEMENTS.map((key) => view.put(key, { value: "2" }))],
])("a script that %s earns time, but not by repeating that", async (_, work) => {
  const leader = new ViewLeader();
  await leader.run(["list", ...ELEMENTS], (view) => {
    new List(view, "list").push("last", ELEMENTS);
    for (const key of ELEMENTS) view.put(key, { value: "1" });
  });
  const view = viewOf(leader, ["list", ...ELEMENTS]);
  view.work.scriptTally();
  const earned = times(3, () => {
    work(view);
    return takeAllowanceMs(view, 500, 0);
  });
  expect([earned[0]! > 0, earned[2]]).toEqual([true, 0]);
});

test.each([3_000, 30_000])("%d keys count again in the next request", (count) => {
  const [first, second] = times(2, () => {
    const work = new Work(new ViewLeader());
    const tally = work.scriptTally();
    for (let key = 0; key < count; key++) work.foundKey(`${count}:${key}`);
    return tally.keys;
  });
  expect([first! > 0, second]).toEqual([true, first]);
});

test("a request runs although checking its keys uses up the scheduler's slice", async () => {
  let hasTime = true;
  const leader = new ManualLeader(undefined, { ...NO_INTERPRETER, admits: () => hasTime });
  leader.isCommitted = () => {
    hasTime = false;
    return true;
  };
  const reading = leader.redis({ do: "get", key: "a" }, { do: "get", key: "b" });
  expect(leader.engine.busy).toBe(false);
  await reading;
});

test("an XREADGROUP beyond a limit delivers nothing, and asks for a COUNT", async () => {
  const leader = new RedisLeader();
  await leader.run("XGROUP CREATE jobs g 0 MKSTREAM");
  for (let id = 1; id <= 300; id++) await leader.run(`XADD jobs ${id} f v`);
  Object.assign(leader, { workBytesMax: 100_000 });
  const all = operationsOf("XREADGROUP GROUP g c STREAMS jobs >", redisServer());
  await expect(leader.finish(Promise.try(() => leader.redis(...all)))).rejects.toThrow("COUNT");
  expect(await leader.run("XREADGROUP GROUP g c COUNT 1 STREAMS jobs >")).toContain("\n1-0\r");
});
