/** A mark names a state that was current at its time, or says that it is late. */
import { expect, test } from "bun:test";
import { isMarkLine, type Mark } from "#core/contracts/api/changes.ts";
import { contentsOf, type Reader, startFollowed } from "./followed-group.ts";

/** The first mark after the line of this key. */
function markOf({ lines }: Reader, key: string): Mark {
  const own = lines.findIndex((line) => line.startsWith(`{"key":"${key}"`));
  return JSON.parse(lines.slice(own).find(isMarkLine) ?? "");
}

function expectRising({ marks }: Reader): void {
  const times = marks.map(({ at }) => at);
  expect(times).toEqual(times.toSorted((one, other) => one - other));
}

test("a write is dated at its commit, also while the reader stalls", async () => {
  const group = await startFollowed({ minDelayMs: 20, maxDelayMs: 20 });
  const reader = await group.follow();
  await group.clock.advance(5_000);
  await group.ask("SET a 1");
  const committedMs = group.clock.timeOfDayMs();
  await group.clock.advance(5_000);
  await reader.untilCurrent();
  expect(markOf(reader, "a").at).toBe(Math.floor(committedMs) + 1);
  const [first, ...rest] = reader.marks;
  expect([first?.late, rest.some(({ late }) => late)]).toEqual([true, false]);
  expect(Math.max(...rest.map(({ at }, index) => at - reader.marks[index]!.at))).toBeLessThan(501);
});

test("a leader that no quorum confirms sends no mark, and ends the stream", async () => {
  const group = await startFollowed();
  const reader = await group.follow();
  group.stall(0, 1);
  expect(await reader.read()).toBeUndefined();
  expect(group.leader.node.group.watches.watched).toBeFalse();
});

test("a handover ends the stream before the next mark is overdue", async () => {
  const group = await startFollowed({ failoverMs: 5_000 });
  const reader = await group.follow();
  await group.outcome(group.follower(0).service.promote({ force: false }));
  const next = reader.stream.next();
  await group.clock.advance(500);
  expect(group.leader.node.group.watches.watched).toBeFalse();
  expect(await next).toBeUndefined();
});

test("a node's stop ends the stream", async () => {
  const group = await startFollowed();
  const reader = await group.follow();
  const next = reader.stream.next();
  group.leader.stop();
  expect(await next).toBeUndefined();
});

test("a follower refuses the stream", async () => {
  const group = await startFollowed();
  await expect(group.follow({ member: group.follower(0) })).rejects.toMatchObject({
    code: "not_leader",
  });
});

test("a write after a step forward of the clock is late", async () => {
  const group = await startFollowed();
  const reader = await group.follow();
  group.leader.wallAheadMs = 60_000;
  await group.ask("SET a 1");
  await reader.untilCurrent();
  expect(markOf(reader, "a").late).toBeTrue();
});

test("after a step back, marks are late until the clock has passed the last one", async () => {
  const group = await startFollowed();
  const reader = await group.follow();
  const { at } = reader.marks.at(-1)!;
  group.leader.wallAheadMs = -5_000;
  await group.ask("SET a 1");
  await group.clock.advance(6_000);
  await group.ask("SET b 1");
  await reader.untilCurrent();
  expect(markOf(reader, "a")).toMatchObject({ at, late: true });
  expect(markOf(reader, "b").late).toBeUndefined();
  expectRising(reader);
});

test.each([-60_000, 60_000])("a reader resumes at a new leader %d ms ahead", async (aheadMs) => {
  const group = await startFollowed({ failoverMs: 1_000 });
  for (const follower of group.followers) follower.wallAheadMs = aheadMs;
  await group.ask("MSET a 1 b 1");
  const earlier = await group.follow();
  await group.ask("DEL a");
  group.leader.stop();
  const leader = () => group.followers.find(({ node }) => node.group.leader !== undefined);
  await group.untilHolds(() => leader()?.service.readiness().ready === true);
  await group.outcome(group.submit("SET c 1", leader()));
  const reader = await group.follow({ earlier, member: leader()! });
  expect([Object.keys(contentsOf(reader.lines)), reader.resets]).toEqual([["b", "c"], 1]);
  expect(markOf(reader, "c").late).toBeTrue();
  expectRising(reader);
});

test("a forced election that loses a marked write begins a new base", async () => {
  const group = await startFollowed();
  await group.ask("SET kept 1");
  await group.untilEqual();
  group.stall(0);
  await group.ask("SET lost 1");
  const earlier = await group.follow();
  const successor = group.follower(0);
  group.leader.stop();
  group.stopFollowers(1);
  await group.outcome(successor.service.promote({ force: true }));
  await group.outcome(successor.service.configure({ writeQuorum: 0 }, { force: true }));
  for (const key of ["x", "y", "z"]) await group.outcome(group.submit(`SET ${key} 1`, successor));
  const reader = await group.follow({ earlier, member: successor });
  expect([Object.keys(contentsOf(reader.lines)), reader.resets]).toEqual([
    ["kept", "x", "y", "z"],
    2,
  ]);
});
