/** Scans are complete, and expensive ones leave room for heartbeats and other clients. */
import { expect, test } from "bun:test";
import { Cursors } from "#server/redis/session/cursors.ts";
import { byTier } from "../support/runner/tier.ts";
import { load } from "./function-corpus.ts";
import { dial, redisNodes } from "./nodes.ts";
import { addAll, namesOf } from "./scanning.ts";
import { bulk, OK, times, type Wire } from "./wire.ts";

const { nodes } = redisNodes();
nodes.endWith("each test");
const WORST_PATTERN = `*${"a".repeat(500)}b`;

test("other clients are served between the commands of a pipeline of scans", async () => {
  const node = await nodes.alone();
  using scanner = dial(node);
  using other = dial(node);
  // Fewer keys than a page holds, so that no single scan has a reason to yield.
  const keys = times(200, (index) => `${index}`.padEnd(1_000, "a"));
  expect(await other.ask(["MSET", ...keys.flatMap((key) => [key, "1"])])).toBe(OK);

  const scans = times(byTier({ quick: 30, all: 100 }), () => [
    ["KEYS", WORST_PATTERN],
    "GET served",
  ]).flat();
  let isScanning = true;
  const replies = scanner.pipelined(scans).finally(() => {
    isScanning = false;
  });
  while (isScanning) await other.ask("INCR served");

  const distinct = new Set(await replies);
  expect(distinct).toContain("*0\r\n");
  expect(distinct.size).toBeGreaterThan(5);
});

test("a scan continues at another node", async () => {
  const { leader, follower } = await nodes.pair();
  using here = dial(leader);
  using there = dial(follower);
  await here.ask(["MSET", ...["a", "b\xff", "c"].flatMap((key) => [key, "1"])]);
  const cursorOf = (reply: string) => reply.split("\r\n")[2];
  const cursor = cursorOf(await here.ask("SCAN 0 COUNT 2"));
  expect(await there.ask(`SCAN ${cursor}`)).toBe(`*2\r\n${bulk("0")}*1\r\n${bulk("c")}`);
  expect(await there.ask("SCAN 1")).toStartWith("-ERR invalid cursor");
});

test("a cursor passes into and out of a script, at any node and in any database", async () => {
  const { leader, follower } = await nodes.pair();
  using here = dial(leader);
  using there = dial(follower);
  for (const wire of [here, there]) await wire.ask("SELECT 3");
  const keys = [..."abcdefg"];
  await here.ask(["MSET", ...keys.flatMap((key) => [key, "1"])]);
  const code = "return redis.call('SCAN', tostring(tonumber(ARGV[1])), 'COUNT', 1)";
  const flags = "flags = {'no-writes'}, function_name = 'scan'";
  const callback = `callback = function(_, ARGV) ${code} end`;
  await here.ask(load(`#!lua name=scans\nredis.register_function{${flags}, ${callback}}`));
  const byCommand = (wire: Wire) => (at: string) => wire.ask(`SCAN ${at} COUNT 1`);
  const byScript = (wire: Wire) => (at: string) => wire.ask(["EVAL", code, "0", at]);
  const ways = [byScript(here), byCommand(there), byScript(there), byCommand(here)];
  ways.push(byScript(here), byCommand(there), (at) => here.ask(`FCALL scan 0 ${at}`));
  let cursor = "0";
  for (const [at, way] of ways.entries()) {
    const reply = await way(cursor);
    expect(reply).toEndWith(`*1\r\n${bulk(keys[at] as string)}`);
    cursor = reply.split("\r\n")[2] as string;
  }
  expect(await byScript(there)("1")).toStartWith("-ERR invalid cursor");
});

test("a long scan does not evict the cursor of a slow one", () => {
  const cursors = new Cursors();
  const slow = cursors.after("slow");
  const fast = times(40_000, (page) => {
    const cursor = cursors.after(`${page}`);
    cursors.keyOf(cursor);
    return cursor;
  });
  expect([slow, fast.at(-2)].map((cursor = 0) => cursors.keyOf(cursor))).toEqual(["slow", "39998"]);
  expect(() => cursors.keyOf(fast[0] as number)).toThrow("invalid cursor");
});

test("a scan of a small set continues after the set has grown", async () => {
  using wire = dial(await nodes.alone());
  const names = times(40, (index) => `old${index}`);
  await wire.ask(["SADD", "set", ...names]);
  expect((await wire.ask("SSCAN set 0")).match(/old/g)).toHaveLength(40);
  // A long name makes it come in pages.
  names.push("old".padEnd(65, "0"));
  await wire.ask(["SADD", "set", ...names]);
  const first = await wire.ask("SSCAN set 0");
  expect(first.match(/old/g)).toHaveLength(10);
  await wire.ask(["SADD", "set", ...times(600, String)]);
  const rest = await wire.ask(`SSCAN set ${first.split("\r\n")[2]} COUNT 999`);
  expect((first + rest).match(/old\d+/g)?.toSorted()).toEqual(names.sort());
});

test("a scan returns the members that remain when most are removed at once", async () => {
  for (const node of Object.values(await nodes.pair())) {
    using wire = dial(node);
    const members = times(1_000, (at) => [`${at}`, `${at < 700 ? "gone" : "kept"}${at}`]);
    await wire.ask(["ZADD", "ranks", ...members.flat()]);
    const first = await wire.ask("ZSCAN ranks 0 COUNT 500");
    await wire.ask("ZREMRANGEBYSCORE ranks 0 699");
    const rest = await wire.ask(`ZSCAN ranks ${first.split("\r\n")[2]} COUNT 999`);
    expect(new Set((first + rest).match(/kept\d+/g)).size).toBe(300);
  }
});

test("the listings of a MULTI show the same state as its reads, beside writes", async () => {
  const { leader, follower } = await nodes.pair();
  using writer = dial(leader);
  await writer.ask("SET jobs 0");
  let isReading = true;
  async function write(): Promise<void> {
    for (let job = 0; isReading; job++) {
      await writer.pipelined(["MULTI", `SET job:${job} 1`, "INCR jobs", "EXEC"]);
    }
  }
  const writing = write();
  const lines = ["MULTI", "GET jobs", "DBSIZE", "KEYS job:*", "SCAN 0 MATCH job:* COUNT 99999"];
  const counts = new Set<number>();
  try {
    for (const node of [leader, follower]) {
      using reader = dial(node);
      for (let round = 0; round < 30; round++) {
        const reply = (await reader.pipelined([...lines, "EXEC"])).at(-1) ?? "";
        const [, , jobs, size] = reply.split("\r\n");
        expect(size).toBe(`:${Number(jobs) + 1}`);
        expect(reply.match(/job:/g) ?? []).toHaveLength(2 * Number(jobs));
        counts.add(Number(jobs));
      }
    }
  } finally {
    isReading = false;
    await writing;
  }
  expect(counts.size).toBeGreaterThan(1);
});

test("KEYS and DBSIZE find a key that is being renamed once, within a token's prefix", async () => {
  const { access, tokens } = nodes.credentials;
  const { leader, follower } = await nodes.pair(access);
  using writer = dial(leader);
  await writer.oneByOne([`AUTH ${tokens.admin}`, "SELECT 2", "MSET app/a:moved 1 other:moved 1"]);
  await addAll(writer, "MSET", namesOf(3_000), (name) => [`app/k:${name}`, "v"]);
  let isReading = true;
  async function rename(): Promise<void> {
    while (isReading) {
      await writer.pipelined(["RENAME app/a:moved app/z:moved", "RENAME other:moved secret:moved"]);
      await writer.pipelined(["RENAME app/z:moved app/a:moved", "RENAME secret:moved other:moved"]);
    }
  }
  const renaming = rename();
  try {
    for (const node of [leader, follower]) {
      using reader = dial(node);
      // DBSIZE waits for the keys. Without READONLY, a follower that lags would ask the leader.
      await reader.oneByOne([`AUTH ${tokens.app}`, "SELECT 2", "DBSIZE", "READONLY"]);
      for (let round = 0; round < 8; round++) {
        expect(await reader.ask("KEYS *:moved")).toStartWith("*1\r\n");
        expect(await reader.ask("DBSIZE")).toBe(":3001\r\n");
      }
    }
  } finally {
    isReading = false;
    await renaming;
  }
});

test("a MULTI that would list more than a million keys applies nothing", async () => {
  using wire = dial(await nodes.alone());
  await addAll(wire, "MSET", namesOf(20_000), (name) => [name, "v"]);
  const exec = async (listings: readonly string[]) =>
    (await wire.pipelined(["MULTI", "INCR runs", ...listings, "EXEC"])).at(-1);
  // Each of these counts with its COUNT, but starts at the last key.
  const nearEnd = (await wire.ask("SCAN 0 COUNT 19999 TYPE none")).split("\r\n")[2];
  const scans = times(49, () => `SCAN ${nearEnd} COUNT 20000`);
  expect(await exec([...scans, "KEYS *none"])).toContain("send the command outside MULTI");
  expect(await exec([...scans, "KEYS none*", "DBSIZE"])).toStartWith("*52\r\n:1\r\n");
});
