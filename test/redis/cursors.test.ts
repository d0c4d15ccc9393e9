/** Cursors that a client has cut short, kept for too long, or made up. */
import { beforeAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { groupCursor, ShortCursors } from "#server/redis/session/cursor-numbers.ts";
import { Cursors } from "#server/redis/session/cursors.ts";
import { start } from "../support/processes/beside-files.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import {
  addAll,
  expectAllIn,
  KEPT_IN,
  namesOf,
  scanAll,
  toPage,
  withScore,
  withValue,
} from "./scanning.ts";
import { OK, times, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
const { credentials } = nodes;
const INVALID = "-ERR invalid cursor";
const CUT = `${INVALID}: it may have been cut to 32 bits`;

const WAYS = {
  alone: (wire: Wire, line: string) => wire.ask(line),
  "in a script": (wire: Wire, line: string) =>
    wire.ask(["EVAL", "return redis.call(unpack(ARGV))", "0", ...line.split(" ")]),
  async "in MULTI"(wire: Wire, line: string) {
    const [, , reply = ""] = await wire.pipelined(["MULTI", line, "EXEC"]);
    return reply.replace(/^\*1\r\n/, "");
  },
};

const TYPES = [
  { scan: "HSCAN", add: "HSET", remove: "HDEL", wordsOf: withValue },
  { scan: "SSCAN", add: "SADD", remove: "SREM", wordsOf: undefined },
  { scan: "ZSCAN", add: "ZADD", remove: "ZREM", wordsOf: withScore },
];

const oneOf = <T>(choices: Record<string, T>) => fc.constantFrom(...Object.values(choices));

describe("in a group", () => {
  nodes.endWith("this block");
  let pair: GroupNode[];

  beforeAll(async () => {
    pair = Object.values(await nodes.pair(credentials.access));
    const status = () => nodes.ask(pair[0] as GroupNode, "GET /status", { as: "read" });
    await waitUntil(async () => (await status()).body.upgraded, { what: "the highest level" });
  });

  /** A connection to each node. The function returns them in turn. */
  async function dialBoth(token = credentials.tokens.admin) {
    const wires = pair.map((node) => dial(node));
    for (const wire of wires) expect(await wire.ask(`AUTH ${token}`)).toBe(OK);
    return Object.assign((turn: number) => wires[turn % 2] as Wire, {
      [Symbol.dispose]() {
        for (const wire of wires) wire[Symbol.dispose]();
      },
    });
  }

  test.each(TYPES)("$scan is complete in any type of variable, beside writes", async (type) => {
    using at = await dialBoth();
    const scans = fc.record({
      // A long name makes even a packed collection come in pages.
      // A set of 510 is unpacked during its scan.
      names: fc.constantFrom(namesOf(100), namesOf(20, "m".repeat(65)), namesOf(510), namesOf(600)),
      pages: fc.integer({ min: 2, max: 12 }),
      options: fc.constantFrom("", " MATCH m*", type.scan === "HSCAN" ? " NOVALUES" : ""),
      way: oneOf(WAYS),
    });
    for (const keep of Object.values(KEPT_IN)) {
      const property = fc.property(scans, async ({ names, pages, options, way }) => {
        await at(0).ask("DEL k");
        await addAll(at(0), `${type.add} k`, names, type.wordsOf);
        const count = Math.ceil(names.length / pages);
        const found = await scanAll(async (cursor, page) => {
          await addAll(at(page), `${type.add} k`, [`new${page}`], type.wordsOf);
          await at(page).ask(`${type.remove} k new${page - 2}`);
          return way(at(page), `${type.scan} k ${cursor} COUNT ${count}${options}`);
        }, keep);
        expect(found.filter((item) => item.startsWith("m")).sort()).toEqual(names.toSorted());
      });
      await fc.assert(property, { numRuns: 8 });
    }
  });

  test("a cursor that was cut continues after most of its collection was removed", async () => {
    using at = await dialBoth();
    const names = namesOf(1_000);
    await addAll(at(0), "ZADD ranks", names, withScore);
    const found = await scanAll(async (cursor, page) => {
      if (page === 1) await at(page).ask("ZREMRANGEBYRANK ranks 0 699");
      return at(page).ask(`ZSCAN ranks ${cursor} COUNT 500`);
    }, KEPT_IN.int32);
    expectAllIn(found, names.slice(700));
  });

  test("a scan returns each member once although each page finds a new copy", async () => {
    using at = await dialBoth();
    const names = namesOf(26_000);
    await addAll(at(0), "SADD copied", names);
    const found = await scanAll(async (cursor, page) => {
      expect(page).toBeLessThan(10);
      await at(page).ask("SUNIONSTORE copied copied");
      return at(page).ask(`SSCAN copied ${cursor} COUNT 9000`);
    }, KEPT_IN.int32);
    expectAllIn(found, names);
    expect(found.length).toBe(names.length);
    await at(0).ask("DEL copied");
  });

  test.each(Object.entries(WAYS))("SCAN %s refuses a cursor that was cut", async (_, way) => {
    using at = await dialBoth();
    const names = namesOf(20, "key");
    await addAll(at(0), "MSET", names, withValue);
    const ask = (cursor: string, page: number) => way(at(page), `SCAN ${cursor} MATCH key*`);
    for (const keep of [KEPT_IN.int32, KEPT_IN.uint32]) {
      await expect(scanAll(ask, keep)).rejects.toThrow(CUT);
    }
    for (const keep of [KEPT_IN.double, KEPT_IN.int64]) {
      expect(await scanAll(ask, keep)).toEqual(names.toSorted());
    }
  });

  test("no cursor crashes a node, or shows a token what is outside its prefix", async () => {
    using admin = await dialBoth();
    using app = await dialBoth(credentials.tokens.app);
    const issued: string[] = [];
    // The names of the other keys sort before and after the prefix.
    for (const prefix of ["a-secret", "app/own", "z-secret"]) {
      const names = namesOf(200, prefix);
      await addAll(admin(0), "MSET", names, withValue);
      await addAll(admin(0), `ZADD ${prefix}`, names, withScore);
      for (const at of prefix === "app/own" ? [admin, app] : [admin]) {
        for (const line of [`SCAN 0 MATCH ${prefix}*`, `ZSCAN ${prefix} 0`]) {
          for (const turn of [0, 1]) issued.push(toPage(await at(turn).ask(line)).cursor);
        }
      }
    }
    const real = fc.constantFrom(...issued);
    const cursors = fc.oneof(
      real,
      real.map(KEPT_IN.int32),
      fc.tuple(real, fc.nat(66)).map(([one, bit]) => String(BigInt(one) ^ (1n << BigInt(bit)))),
      fc
        .tuple(fc.nat(70), fc.nat(2))
        .map(([bit, by]) => String(2n ** BigInt(bit) + 1n - BigInt(by))),
      fc.bigInt(-(2n ** 64n), 2n ** 70n).map(String),
      fc.stringMatching(/^[-+.\dex]{0,24}$/),
    );
    const commands = fc.constantFrom("SCAN", "ZSCAN app/own", "ZSCAN app/none", "ZSCAN z-secret");
    const options = fc.constantFrom("", " COUNT 999", " MATCH *secret*", " MATCH z*", " MATCH a*");
    const property = fc.property(
      fc.tuple(commands, cursors, options, oneOf(WAYS), fc.nat(1)),
      async ([command, cursor, option, way, turn]) => {
        const reply = await way(app(turn), `${command} ${cursor}${option}`);
        expect(reply).toMatch(/^(\*2\r\n|-ERR invalid cursor|-NOPERM|-EXECABORT)/);
        expect(reply).not.toMatch(/secret\d/);
      },
    );
    await fc.assert(property, { numRuns: 300 });
  });
});

describe("on nodes of their own", () => {
  nodes.endWith("each test");
  const names = namesOf(50, "key").sort();

  test("a single node completes SCAN in an int, and refuses a cursor of its last run", async () => {
    const data = directory();
    let stale: string;
    {
      await using server = await start(data);
      using wire = new Wire(server.port);
      await addAll(wire, "MSET", names, withValue);
      for (const way of Object.values(WAYS)) {
        const ask = (cursor: string) => way(wire, `SCAN ${cursor} COUNT 3`);
        expect(await scanAll(ask, KEPT_IN.int32)).toEqual(names);
      }
      stale = toPage(await wire.ask("SCAN 0")).cursor;
    }
    await using server = await start(data);
    using wire = new Wire(server.port);
    await wire.pipelined(times(100, () => "SCAN 0"));
    expect(await wire.ask(`SCAN ${stale}`)).toStartWith(`${INVALID}: it has expired`);
  });

  test("a scan continues at both nodes when a node gains its first peer", async () => {
    const first = await nodes.alone();
    using here = dial(first);
    await addAll(here, "MSET", names, withValue);
    const { cursor } = toPage(await here.ask("SCAN 0"));
    expect(Number(cursor)).toBeLessThan(2 ** 31);

    const added = nodes.start({ ROLE: "follower" });
    await waitUntil(() => fetch(`${added.url}/health`));
    expect((await runKvnode(["member", "add", added.url, "--node", first.url])).code).toBe(0);
    await nodes.ready(added);
    using there = dial(added);
    for (const wire of [here, there]) {
      const page = toPage(await wire.ask(`SCAN ${cursor}`));
      expect(page.items).toEqual(names.slice(10, 20));
      expect(await wire.ask(`SCAN ${KEPT_IN.int32(page.cursor)}`)).toStartWith(CUT);
    }
  });

  test("a cluster refuses a cut cursor of SCAN, and continues that of a collection", async () => {
    const { workers } = await nodes.cluster(directory(), {});
    using here = dial(workers[0]);
    using there = dial(workers[1]);
    await here.pipelined(names.map((name) => `SET ${name} v`));
    const ask = (line: string) => (cursor: string, page: number) =>
      (page % 2 === 0 ? here : there).ask(`${line} ${cursor}`);
    expect(await scanAll(ask("SCAN"))).toEqual(names);
    await expect(scanAll(ask("SCAN"), KEPT_IN.int32)).rejects.toThrow(CUT);
    await addAll(here, "SADD set", namesOf(200));
    expectAllIn(await scanAll(ask("SSCAN set"), KEPT_IN.int32), namesOf(200));
  });
});

test("a group's cursor has up to 14 digits, and its low 32 bits are positive and no cursor", () => {
  const cursors = times(10_000, groupCursor);
  const low = cursors.map((cursor) => cursor | 0);
  expect(Math.min(...cursors)).toBeGreaterThan(2 ** 32);
  expect(String(Math.max(...cursors))).toHaveLength(14);
  expect(Math.min(...low)).toBeGreaterThan(0);
  expect(Math.max(...low)).toBeLessThan(2 ** 30);
});

test("a node without peers repeats no cursor in a long time", () => {
  const cursors = new ShortCursors();
  const inUse = new Map();
  const issued = times(200_000, () => cursors.next(inUse));
  expect(new Set(issued).size).toBe(issued.length);
  expect(issued.filter((cursor) => cursor < 2 ** 30 || cursor >= 2 ** 31)).toEqual([]);
});

test("a slow scan keeps its cursor when the short cursors wrap around", () => {
  const cycle = 2 ** 15;
  const cursors = new Cursors(undefined, new ShortCursors(cycle));
  const slow = cursors.after("slow");
  for (let page = 0; page < 2 * cycle; page++) cursors.keyOf(cursors.after("fast"));
  expect(cursors.keyOf(slow)).toBe("slow");
});
