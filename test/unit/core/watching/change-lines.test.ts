/** The lines of a backup that follows lead to the state that an ordinary backup has. */
import { expect, test } from "bun:test";
import { flushedBy, isMarkLine } from "#core/contracts/api/changes.ts";
import { contentsOf, type FollowedGroup, startFollowed } from "./followed-group.ts";

const many = (count: number, each: (at: number) => string[]) =>
  Array.from({ length: count }, (_, at) => each(at)).flat();

function fill(size: number): (string | string[])[] {
  return [
    ["HSET", `hash${size}`, ...many(size, (at) => [`f${size - at}`, `\xff${at}`])],
    ["SADD", `set${size}`, ...many(size, (at) => [`m${size - at}`])],
    ["ZADD", `zset${size}`, ...many(size, (at) => [`${-at}`, `m${at}`])],
    ["RPUSH", `list${size}`, ...many(size, (at) => [`e${at}`])],
    ...many(size / 4, (at) => [`XADD stream${size} ${at + 1}-0 n ${at}`]),
    `XGROUP CREATE stream${size} workers 0`,
    `XREADGROUP GROUP workers ada COUNT 2 STREAMS stream${size} >`,
    `HEXPIRE hash${size} 3600 FIELDS 1 f2`,
    ["SET", `text${size}`, "\xc3\xa9".repeat(20 * size), "EX", "3600"],
    `SETRANGE text${size} 3 \xa8`,
    `SETBIT bits${size} ${500 * size} 1`,
  ];
}

function change(size: number): string[] {
  return [
    `HSET hash${size} f1 changed new 1`,
    `HDEL hash${size} f3`,
    `COPY hash${size} copy${size}`,
    `HPERSIST hash${size} FIELDS 1 f2`,
    `SREM set${size} m1`,
    `RENAME zset${size} moved${size}`,
    `LSET list${size} ${size / 2} changed`,
    `LREM list${size} 1 e${size / 4}`,
    `LPOP list${size} ${size / 4}`,
    `XACK stream${size} workers 1-0`,
    `XTRIM stream${size} MAXLEN 2`,
    `APPEND text${size} more`,
    `COPY text${size} twin${size}`,
    `SETBIT bits${size} 7 1`,
    `RENAME bits${size} renamed${size}`,
    `SET whole${size} ${"x".repeat(40 * size)}`,
    `EXPIRE whole${size} 3600`,
    `SETRANGE whole${size} 0 y`,
  ];
}

const keysOf = (lines: readonly string[]) => Object.keys(contentsOf(lines));

async function untilSwept(group: FollowedGroup): Promise<void> {
  await group.untilHolds(() => group.leader.node.group.replica.flushes === undefined);
}

test.each([8, 800])("a base, live changes and resuming agree with a backup (%d)", async (size) => {
  const group = await startFollowed();
  const live = await group.follow();
  await group.ask(...fill(size));
  const earlier = await group.follow();
  earlier.stream.close();
  expect(contentsOf(earlier.lines)).toEqual(await group.backedUp());
  await group.ask(...change(size));
  await live.untilCurrent();
  const resumed = await group.follow({ earlier });
  const expected = await group.backedUp();
  expect(contentsOf(live.lines)).toEqual(expected);
  expect(contentsOf(resumed.lines)).toEqual(expected);
  expect([live.resets, resumed.resets]).toEqual([1, 1]);
});

test("a small change of a large value or a full packed hash takes two lines", async () => {
  const group = await startFollowed();
  await group.ask("SETBIT bits 800000 1", ["HSET", "h", ...many(500, (at) => [`f${at}`, "1"])]);
  const reader = await group.follow();
  for (const line of ["SETBIT bits 9 1", "HSET h f7 2"]) {
    await group.ask(line);
    const lines = (await reader.untilCurrent()).filter((it) => !isMarkLine(it));
    expect(lines).toHaveLength(2);
    expect(lines.join("").length).toBeLessThan(8_000);
  }
});

test("a string that lacks a piece is refused", async () => {
  const group = await startFollowed();
  await group.ask("SETBIT bits 800000 1");
  const { lines } = await group.follow();
  const lost = lines.findIndex((line) => line.includes('"piece":'));
  expect(() => contentsOf(lines.toSpliced(lost, 1))).toThrow("lacks parts of bits");
});

test("a collection that the next write replaces has its members meanwhile", async () => {
  const group = await startFollowed({ minDelayMs: 20, maxDelayMs: 20 });
  const reader = await group.follow();
  const created = group.submit(["SADD", "set", ...many(600, (at) => [`m${at}`])]);
  await group.clock.advance(10);
  await group.outcome(Promise.all([created, group.submit("SET set replaced")]));
  await reader.untilCurrent();
  const own = reader.lines.findIndex((line) => line.includes('"size":600'));
  expect(keysOf(reader.lines.slice(0, own + 1))).toEqual(["set"]);
});

test("a large flush is one line, without a gap or the deletes of its sweep", async () => {
  const group = await startFollowed();
  await group.ask(...fill(800));
  const reader = await group.follow();
  await group.flush();
  await group.ask("SET later 1");
  await untilSwept(group);
  const lines = await reader.untilCurrent();
  expect(lines.filter((line) => !isMarkLine(line)).map(flushedBy)).toEqual([[0], undefined]);
  expect(lines.join("")).not.toContain('late"');
  expect(keysOf(reader.lines)).toEqual(["later"]);
});

test("the flush of a prefix arrives as deletes", async () => {
  const group = await startFollowed();
  await group.ask("MSET a1 1 a2 2 b 3");
  const reader = await group.follow();
  await group.flush("a");
  await reader.untilCurrent();
  expect(keysOf(reader.lines)).toEqual(["b"]);
});

test.each([false, true])("a stalled reader loses no flush (swept: %p)", async (isSwept) => {
  const group = await startFollowed();
  await group.ask("MSET a 1 b 2");
  const reader = await group.follow({ shrink: 1_000 });
  await group.ask(`SET fills-the-text ${"x".repeat(3_000)}`);
  await group.flush();
  if (isSwept) await untilSwept(group);
  await group.ask(...many(3, () => [`SET fills-the-watch ${"x".repeat(5_000)}`]));
  expect((await reader.untilCurrent()).map(flushedBy)).not.toContainEqual([0]);
  expect(keysOf(reader.lines)).toEqual(["fills-the-watch"]);
});

test("a stalled reader holds up no write, and later gets only the last versions", async () => {
  const group = await startFollowed();
  const reader = await group.follow({ shrink: 1_000 });
  await group.ask(...many(200, (at) => [`SET key ${at}${"x".repeat(1_000)}`]));
  const lines = await reader.untilCurrent();
  expect(lines.join("").length).toBeLessThan(10_000);
  expect(lines.find(isMarkLine)).not.toContain("late");
  expect(lines.join("")).toContain('"late":true');
  expect(contentsOf(reader.lines)).toEqual(await group.backedUp());
});

test("an expired key arrives as a delete", async () => {
  const group = await startFollowed();
  const reader = await group.follow();
  await group.ask("SET session 1 PX 100");
  await group.clock.advance(3_000);
  expect(await reader.untilCurrent()).toContain('{"key":"session"}');
});

test("a reader that resumes at an empty group's mark loses the keys deleted since", async () => {
  const group = await startFollowed();
  const earlier = await group.follow();
  earlier.stream.close();
  // The connection has broken between this line and its mark.
  earlier.lines.push('{"key":"a","value":1,"version":"1.1"}');
  await group.ask("SET a 1", "DEL a", "SET b 1");
  expect(keysOf((await group.follow({ earlier })).lines)).toEqual(["b"]);
});
