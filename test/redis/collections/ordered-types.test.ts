/** What the comparison with Redis can't show of sorted sets and streams: clocks, sizes, limits. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { dial, redisNodes } from "../nodes.ts";
import { bulk, OK, times, type Wire } from "../wire.ts";

const { nodes } = redisNodes();
const VALUE_BYTES = 100_000;
let wire: Wire;

beforeAll(async () => {
  wire = dial(await nodes.alone({ MAX_VALUE_BYTES: String(VALUE_BYTES) }));
});

afterAll(() => wire[Symbol.dispose]());

test("a ZADD that changes nothing writes nothing", async () => {
  async function keepsWatch(line: string): Promise<boolean> {
    const replies = await wire.oneByOne(["WATCH same", line, "MULTI", "ZCARD same", "EXEC"]);
    return replies.at(-1) !== "*-1\r\n";
  }
  await wire.ask("ZADD same 1 a");
  for (const words of ["1 a", "NX 2 a", "GT 0 a", "XX 1 b", "INCR 0 a"]) {
    expect(await keepsWatch(`ZADD same ${words}`)).toBe(true);
  }
  expect(await keepsWatch("ZADD same 2 a")).toBe(false);
});

test("counts and offsets do not read the members that they pass", async () => {
  await wire.ask(["ZADD", "wide", ...times(3_000, (at) => ["0", `m${1_000 + at}`]).flat()]);
  // Reading 3,000 members each time would exceed what one request may read.
  const lines = [
    "ZCOUNT wide -inf +inf",
    "ZLEXCOUNT wide (m1000 [m3999",
    "ZRANK wide m3999",
    "ZRANGE wide 0 0 BYSCORE LIMIT 2999 5",
    "ZREVRANGEBYLEX wide + - LIMIT 2999 5",
  ];
  const replies = `:3000\r\n:2999\r\n:2999\r\n*1\r\n${bulk("m3999")}*1\r\n${bulk("m1000")}`;
  const all = await wire.pipelined(["MULTI", ...times(100, () => lines).flat(), "EXEC"]);
  expect(all.at(-1)).toBe(`*500\r\n${replies.repeat(100)}`);
});

test("a member or entry may have MAX_VALUE_BYTES, and a larger one changes nothing", async () => {
  const large = "m".repeat(VALUE_BYTES);
  const tooLarge = expect.stringContaining("raise MAX_VALUE_BYTES");
  const replies = await wire.oneByOne([
    `ZADD jobs 1 a 2 ${large}x`,
    `XADD log 1 f ${large}`,
    "EXISTS jobs log",
    `ZADD jobs 1 ${large}`,
    `XADD log 1 f ${large.slice(1)}`,
    "ZPOPMIN jobs",
  ]);
  const popped = `*2\r\n${bulk(large)}${bulk("1")}`;
  expect(replies).toEqual([tooLarge, tooLarge, ":0\r\n", ":1\r\n", bulk("1-0"), popped]);
});

test("a generated ID has the time of day, and never goes back with the clock", async () => {
  const before = Date.now();
  const ms = Number(/(\d+)-0/.exec(await wire.ask("XADD clock * f v"))?.[1]);
  expect(ms).toBeWithin(before, Date.now() + 1);
  const ahead = ms + 86_400_000;
  const add = "XADD clock MAXLEN 0 * f v";
  const replies = await wire.oneByOne([`XSETID clock ${ahead}-18446744073709551614`, add, add]);
  expect(replies).toEqual([OK, bulk(`${ahead}-18446744073709551615`), bulk(`${ahead + 1}-0`)]);
});

test("a trim with ~ removes as much as in Redis, and never too many entries", async () => {
  const fill = "for id = 1, 45000 do redis.call('xadd', 'long', id, 'f', 'v') end";
  await wire.ask(["EVAL", fill, "0"]);
  const lengths: number[] = [];
  for (const line of [
    "XTRIM long MINID ~ 200 LIMIT 7",
    "XTRIM long MINID ~ 200 LIMIT 100",
    "XTRIM long MINID ~ 200",
    "XADD long MAXLEN ~ 10 45001 f v",
    "XTRIM long MAXLEN ~ 10",
    "XTRIM long MAXLEN ~ 10 LIMIT 12000",
    "XTRIM long MAXLEN ~ 10 LIMIT 0",
  ]) {
    await wire.ask(line);
    lengths.push(Number((await wire.ask("XLEN long")).slice(1)));
  }
  expect(lengths).toEqual([45_000, 44_900, 44_808, 34_809, 24_809, 12_809, 10]);
});

test("one MULTI or script removes 300 of 20,000 elements", async () => {
  await wire.ask(["RPUSH", "waiting", ...times(20_000, (at) => `job-${at}`)]);
  await wire.pipelined(["MULTI", ...times(300, (at) => `LREM waiting 0 job-${50 * at}`), "EXEC"]);
  const script = "for at = 1, 300 do redis.call('lrem', 'waiting', 0, 'job-' .. 50 * at + 1) end";
  const replies = await wire.oneByOne([["EVAL", script, "0"], "LLEN waiting"]);
  expect(replies).toEqual(["$-1\r\n", ":19400\r\n"]);
});

test("a trim with ~ is exact for entries that are too large for chunks", async () => {
  await wire.pipelined(times(20, () => `XADD heavy * f ${"v".repeat(VALUE_BYTES - 3)}`));
  expect(await wire.ask("XTRIM heavy MAXLEN ~ 0")).toBe(":20\r\n");
});
