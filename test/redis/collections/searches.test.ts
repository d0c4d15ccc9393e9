/** Geo searches, SORT and LCS beside tokens, partitions, tracking, limits and older nodes. */
import { beforeAll, describe, expect, test } from "bun:test";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { byTier, LONG_SUITE } from "../../support/runner/tier.ts";
import { dial, loggedIn, redisNodes } from "../nodes.ts";
import { bulk, encode, times } from "../wire.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const MILLION_MS = 900_000;
const inScript = (line: string) => `EVAL return(redis.pcall(unpack(ARGV))) 0 ${line}`;

describe("at a follower", () => {
  nodes.endWith("this block");
  let pair: Record<"leader" | "follower", GroupNode>;

  beforeAll(async () => {
    pair = await nodes.pair({ ...nodes.credentials.access, MAX_MEMORY: "2GiB" });
  });

  const dialAs = (holder: "write" | "app") =>
    loggedIn(dial(pair.follower), nodes.credentials.tokens[holder]);

  test("BY, GET and STORE stay within the token's prefix", async () => {
    using wire = await dialAs("app");
    await wire.oneByOne(["RPUSH app/l 1 2", "MSET app/w1 9 app/w2 8", "GEOADD app/g 1 1 a"]);
    expect(await wire.ask("SORT app/l BY app/w* GET # GET app/w*")).toBe(encode("2 8 1 9"));
    const lines = [
      ...["SORT_RO app/l BY w*", "SORT app/l GET *->f STORE app/to", "SORT app/l STORE to"],
      ...["GEORADIUS app/g 1 1 9 km STORE to", "LCS app/w1 w1"],
      "GEORADIUSBYMEMBER app/g a 9 km STORE app/to STOREDIST to",
    ];
    for (const reply of await wire.pipelined([...lines, ...lines.map(inScript)])) {
      expect(reply).toStartWith("-NOPERM ");
    }
    expect(await wire.ask("EXISTS app/to")).toBe(":0\r\n");
  });

  test.each([
    "SORT a STORE x STORE b GET store ALPHA",
    "GEORADIUSBYMEMBER a store 1 m STOREDIST b",
  ])("COMMAND GETKEYS finds the keys of %s", async (line) => {
    using wire = await dialAs("write");
    expect(await wire.ask(`COMMAND GETKEYS ${line}`)).toBe(encode("a b"));
  });

  test("the keys that SORT_RO finds are tracked, also absent ones", async () => {
    using writer = await dialAs("write");
    using wire = await dialAs("write");
    await writer.ask("SADD ids 1");
    await wire.oneByOne(["HELLO 3", "CLIENT TRACKING ON"]);
    const line = "SORT_RO ids BY weight* GET user*->name";
    for (const [at, read] of [line, inScript(line)].entries()) {
      expect(await wire.ask(read)).toStartWith("*1");
      await writer.oneByOne([`SET weight1 ${at}`, `HSET user1 name ${at}`]);
      for (const key of ["weight1", "user1"]) expect(await wire.reply()).toEndWith(encode(key));
    }
  });

  test("LCS takes the largest strings that Redis does, and refuses two of 16 MiB", async () => {
    using wire = await dialAs("write");
    const bytes = byTier({ all: 11_585, long: 16 * 1024 ** 2 });
    await wire.ask(["MSET", "ab", "ab".repeat(5_792), "ba", "ba".repeat(5_792)]);
    expect(await wire.ask("LCS ab ba LEN")).toBe(":11583\r\n");
    await wire.ask(["SET", "long", "a".repeat(bytes)]);
    expect(await wire.ask("LCS long long")).toStartWith("-ERR Insufficient memory");
  });

  test("a SORT that multiplies its input is refused, and stores nothing", async () => {
    using wire = await dialAs("write");
    await wire.oneByOne([`RPUSH same${" 1".repeat(3_000)}`, `SET big1 ${"x".repeat(100_000)}`]);
    for (const options of [" GET #".repeat(2_000), " GET big*", " ALPHA BY big*"]) {
      expect(await wire.ask(`SORT same${options} STORE same`)).toMatch(/^-ERR .* (limit|exceed)/);
    }
    expect(await wire.ask("LLEN same")).toBe(":3000\r\n");
  });
});

test.if(LONG_SUITE)(
  "a million places are searched and sorted without an election",
  async () => {
    const group = await nodes.group({ MAX_MEMORY: "2GiB", FAILOVER_TIMEOUT: "1s" });
    using wire = dial(group[0]);
    for (let row = 0; row < 1_000; row++) {
      const ids = times(1_000, (at) => 1_000 * row + at);
      const places = ids.map((id, at) => `${at * 0.36 - 180} ${row * 0.17 - 85} ${id}`);
      const weights = ids.map((id) => `w${id} ${-id}`);
      await wire.pipelined([`GEOADD all ${places.join(" ")}`, `MSET ${weights.join(" ")}`]);
    }
    const epochOf = async () => (await nodes.ask(group[0], "GET /status")).body.epoch;
    const epoch = await epochOf();
    const earth = "GEOSEARCH all FROMLONLAT 0 0 BYRADIUS 30000 km";
    expect(await wire.ask(`${earth} COUNT 1`)).toBe(encode("500500"));
    expect(await wire.ask(`${earth} ASC`)).toStartWith(`*1000000\r\n${bulk("500500")}`);
    expect(await wire.ask("SORT all BY w* GET w*")).toStartWith(`*1000000\r\n${bulk("-999999")}`);
    expect(await epochOf()).toBe(epoch);
  },
  MILLION_MS,
);

test("BY, GET and STORE stay within the partition", async () => {
  const { workers } = await nodes.cluster(directory(), {});
  using wire = dial(workers[0]);
  await wire.ask(`RPUSH {a}l ${times(20, String).join(" ")}`);
  for (const options of ["BY w*", "GET w* STORE {a}l"]) {
    expect(await wire.ask(`SORT {a}l ${options}`)).toStartWith(
      "-CROSSSLOT Keys in request don't hash to the same slot. The command used keys in different ",
    );
  }
  for (const line of ["SORT {a}l", "GEORADIUS {a}g 0 0 1 m"]) {
    const replies = await wire.oneByOne(times(5, (at) => `${line} STORE {${at}}l`));
    expect(replies.join()).toContain("-CROSSSLOT ");
  }
  expect(await wire.ask("SORT {a}l BY {a}w* LIMIT 0 3")).toBe(encode("0 1 10"));
});
