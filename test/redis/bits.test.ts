/** Bitmaps and HyperLogLogs, beyond the random commands of collections/compare.test.ts. */
import { beforeAll, expect, test } from "bun:test";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, OK, times } from "./wire.ts";

const { nodes } = redisNodes();
/** Those of the largest value. */
const BITS = 2 ** 25;
let pair: Record<"leader" | "follower", GroupNode>;

beforeAll(async () => {
  pair = await nodes.pair({ MAX_VALUE_BYTES: String(BITS / 8) });
});

const integers = (...all: number[]) => all.map((one) => `:${one}\r\n`);

test("a command that changes nothing writes nothing", async () => {
  using wire = dial(pair.follower);
  const lines = [
    "SETBIT bits 9 1",
    "BITFIELD bits SET u8 0 255 OVERFLOW SAT INCRBY u8 0 1",
    "BITOP NOT inverse bits",
    "BITOP OR empty absent",
    "PFADD sparse a b",
    ["PFADD", "dense", ...times(5_000, String)],
    "PFMERGE both sparse dense",
    "PFCOUNT both",
  ];
  await wire.oneByOne([...lines, "WATCH bits inverse empty sparse dense both", ...lines, "MULTI"]);
  expect(await wire.oneByOne(["DEL both", "EXEC"])).toEqual(["+QUEUED\r\n", "*1\r\n:1\r\n"]);
});

test("a write beyond the largest value applies nothing of its transaction", async () => {
  using wire = dial(pair.follower);
  await wire.ask("SET kept a");
  const advised = {
    [`SETBIT kept ${BITS} 0`]: "raise MAX_VALUE_BYTES",
    // No setting allows a value of 512 MiB.
    [`BITFIELD kept SET i64 ${2 ** 32 - 1} 1`]: "split it",
  };
  for (const [line, advice] of Object.entries(advised)) {
    await wire.pipelined(["MULTI", "SETBIT kept 0 1", line]);
    expect(await wire.ask("EXEC")).toContain(advice);
  }
  expect(await wire.ask("GET kept")).toBe(bulk("a"));
});

test("a transaction copies a large bitmap once, however many bits it uses", async () => {
  using wire = dial(pair.follower);
  const lines = times(1_000, (at) => [`SETBIT many ${BITS - 1 - 999 * at} 1`, "GETBIT many 0"]);
  await wire.pipelined(["MULTI", ...lines.flat(), "BITCOUNT many"]);
  expect(await wire.ask("EXEC")).toEndWith(":1000\r\n");
});

test.if(LONG_SUITE)(
  "the largest values can be combined and searched, up to the limit of a request",
  async () => {
    using wire = dial(pair.follower);
    await wire.oneByOne([
      `SETBIT one ${BITS - 3} 1`,
      "BITOP NOT rest one",
      "BITOP XOR all one rest",
    ]);
    const lines = ["BITCOUNT rest 5 -2 BIT", "BITPOS one 1 1", "BITPOS rest 0", "BITPOS all 0"];
    expect(await wire.oneByOne(lines)).toEqual(integers(BITS - 7, BITS - 3, BITS - 3, BITS));
    expect(await wire.ask(`BITOP AND all${" one".repeat(9_999)}`)).toContain("examines at least");
    expect(await wire.oneByOne(["BITCOUNT all"])).toEqual(integers(BITS));
  },
);

test("concurrent changes of one key are all kept", async () => {
  const clients = times(10, async (client) => {
    using wire = dial(client % 2 ? pair.leader : pair.follower);
    await wire.oneByOne(times(30, (at) => `SETBIT shared ${1_000 * at + client} 1`));
  });
  await Promise.all(clients);
  using wire = dial(pair.follower);
  expect(await wire.ask("BITCOUNT shared")).toBe(":300\r\n");
});

const header = (encoding: string) => `HYLL${encoding}`.padEnd(16, "\0");

test.each([
  ["a short header", "WRONGTYPE", "HYLL\x01"],
  ["an unknown encoding", "WRONGTYPE", `${header("\x02")}\x7f\xff`],
  ["too few dense registers", "WRONGTYPE", `${header("\0")}abc`],
  ["too few sparse registers", "INVALIDOBJ", `${header("\x01")}\x7f\xfe`],
  ["half a run", "INVALIDOBJ", `${header("\x01")}\x7f\xfe\x40`],
  ["a run beyond the end", "INVALIDOBJ", `${header("\x01")}\x7f\xfe\x83`],
  ["2^32 registers too many", "INVALIDOBJ", header("\x01") + "\x7f\xff".repeat(2 ** 18 + 1)],
])("a HyperLogLog with %s fails with %s", async (_, code, value) => {
  using wire = dial(pair.leader);
  expect(await wire.ask(["SET", "damaged", value])).toBe(OK);
  for (const line of ["PFADD damaged a", "PFCOUNT damaged", "PFMERGE merged damaged"]) {
    expect(await wire.ask(line)).toStartWith(`-${code} `);
  }
  // Without elements, Redis checks only the header.
  expect(await wire.ask("PFADD damaged")).toStartWith(code === "WRONGTYPE" ? `-${code} ` : ":0");
  expect(await wire.oneByOne(["GET damaged", "EXISTS merged"])).toEqual([bulk(value), ":0\r\n"]);
});

test("a HyperLogLog whose registers are all out of range has no count", async () => {
  using wire = dial(pair.leader);
  await wire.ask(["SET", "full", header("\0") + "\xff".repeat(12_288)]);
  expect(await wire.ask("PFCOUNT full")).toStartWith("-INVALIDOBJ ");
});
