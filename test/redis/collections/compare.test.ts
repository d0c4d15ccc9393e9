/**
 * Sends the same random commands to a real Redis and to kvnode, and compares every reply.
 * Pipelines and MULTI put many commands into one batch. ../allowances.md lists what may differ.
 */
import { beforeAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { hasReference } from "../../support/processes/references.ts";
import { SEED } from "../../support/runner/seed.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { hasRedis, portOf, redisNodes } from "../nodes.ts";
import { times, Wire } from "../wire.ts";
import { BITMAPS, HYPERLOGLOGS, LARGE_STRINGS } from "./bits.ts";
import { CONDITIONS } from "./conditions.ts";
import { GEO } from "./geo.ts";
import { FIELD_TTLS, HASHES, MANY_FIELD_TTLS, NEWER_FIELDS } from "./hashes.ts";
import { LISTS, LONG_LISTS } from "./lists.ts";
import { key, LONG, line, type Names, of, often, type RandomCommands } from "./random-lines.ts";
import { SETS } from "./sets.ts";
import { SORTS, SUBSEQUENCES } from "./sort.ts";
import { SORTED_SETS } from "./sorted-sets.ts";
import { STREAM_GROUPS } from "./stream-groups.ts";
import { LONG_STREAMS, STREAMS } from "./streams.ts";

const TYPES: Readonly<Record<string, RandomCommands>> = {
  bitmaps: BITMAPS,
  HyperLogLogs: HYPERLOGLOGS,
  "large strings": LARGE_STRINGS,
  "strings with conditions": CONDITIONS,
  hashes: HASHES,
  "fields with a TTL": FIELD_TTLS,
  "many fields with a TTL": MANY_FIELD_TTLS,
  "fields in Redis 8": NEWER_FIELDS,
  sets: SETS,
  lists: LISTS,
  "sorted sets": SORTED_SETS,
  places: GEO,
  "inputs of SORT": SORTS,
  "inputs of LCS": SUBSEQUENCES,
  streams: STREAMS,
  "long lists": LONG_LISTS,
  "long streams": LONG_STREAMS,
  "consumer groups": STREAM_GROUPS,
};

const { nodes, directory } = redisNodes();
const RUNS = [
  { place: "leader", way: "oneByOne", protocol: 2, blocks: 60 },
  { place: "follower", way: "pipelined", protocol: 3, blocks: 300 },
  { place: "worker", way: "pipelined", protocol: 2, blocks: 150 },
] as const;
/** TEST_SCALE=6 compares over 200,000 commands. */
const SCALE = Number(process.env.TEST_SCALE ?? (LONG_SUITE ? 1 : 0.5));

/** Commands that work on any type, or must refuse a collection. */
const GENERIC = fc.oneof(
  line(of("TYPE|EXISTS|DEL|GET|STRLEN|INCR|GETDEL|PERSIST|MGET|GETEX"), key),
  line(of("RENAME|RENAMENX|COPY"), key, key),
  line(of("COPY"), key, key, of("REPLACE")),
  line(of("EXPIRE"), key, of("5000|5000 NX")),
  line(of("APPEND|GETSET|SETNX|INCRBYFLOAT"), key, of("1")),
  line(of("SET"), key, of("v GET|v NX")),
  line(of("SETRANGE|GETRANGE"), key, of("0 1")),
  of("DEL @a @b @c|SET @s v|KEYS @a"),
);

/** After a long name, Redis lists a hash table for these, whose order changes with each start. */
const FROM_HASH_TABLE =
  /^(H(KEYS|VALS|GETALL|RANDFIELD)|S(MEMBERS|UNION|INTER|DIFF|POP|RANDMEMBER)|[HSZ]SCAN)$/;

async function linesOf(
  { command, blocking = command, generic = GENERIC, dump, after }: RandomCommands,
  seed: number,
  numRuns: number,
) {
  const any = fc.oneof(often(command, 12), often(generic, 1));
  const inScript = line(of("EVAL return(redis.pcall(unpack(ARGV))) 0"), command);
  const block = fc.oneof(
    fc.array(any),
    fc.array(fc.oneof(often(any), often(inScript, 1))),
    fc.array(fc.oneof(often(any), often(blocking, 1))).map((all) => ["MULTI", ...all, "EXEC"]),
    fc.constant([...["@a", "@b", "@c"].map(dump), "SCAN 0 MATCH @a TYPE list COUNT 99"]),
  );
  const lines = ["SET @s v", ...(await fc.sample(block, { seed, numRuns })).flat()];
  return lines
    .flatMap((one) => [one, ...(after?.(one) ?? [])])
    .map((one) => one.replaceAll(" @", " {k}"));
}

/** Plays the lines, and pairs each with its reply. EXEC's reply is split among its commands. */
async function play(
  port: number,
  lines: string[],
  run: (typeof RUNS)[number],
  { normalized, names }: RandomCommands & { readonly names: Names },
) {
  using wire = new Wire(port);
  await wire.ask(`HELLO ${run.protocol}`);
  await wire.ask("FLUSHALL");
  const replies = await wire[run.way](lines);
  const comparable = (one: string, reply: string) => {
    const name = one.split(" ")[one.startsWith("EVAL") ? 3 : 0] ?? "";
    const normal = normalized?.(reply, name, names) ?? reply;
    const isUnordered = names === "long" && FROM_HASH_TABLE.test(name);
    return `${one} → ${isUnordered ? sorted(normal, one) : normal}`;
  };
  return lines.flatMap((one, at) => {
    const reply = replies[at] ?? "";
    if (one !== "EXEC" || !reply.startsWith("*")) return comparable(one, reply);
    const queued = lines.slice(lines.lastIndexOf("MULTI", at) + 1, at);
    return itemsOf(reply).map((item, index) => comparable(queued[index] ?? "", item));
  });
}

/** Splits an aggregate reply into its items. */
function itemsOf(reply: string): string[] {
  const endOf = (start: number): number => {
    let end = reply.indexOf("\r\n", start) + 2;
    const count = Number(reply.slice(start + 1, end));
    if (reply[start] === "$") return count < 0 ? end : end + count + 2;
    const items = { "*": count, "~": count, "%": 2 * count }[reply[start] ?? ""] ?? 0;
    for (let item = 0; item < items; item++) end = endOf(end);
    return end;
  };
  const items: string[] = [];
  for (let at = reply.indexOf("\r\n") + 2; at < reply.length; at = endOf(at)) {
    items.push(reply.slice(at, endOf(at)));
  }
  return items;
}

/** Sorts the members in the reply to this line. Each stays with its value or score. */
function sorted(reply: string, line: string): string {
  if (!/^[*~%]/.test(reply)) return reply;
  const items = itemsOf(reply);
  const [first = "", page = ""] = items;
  if (first.startsWith("$") && page.startsWith("*")) return `*2\r\n${first}${sorted(page, line)}`;
  const hasPairs = /HGETALL|[HZ]SCAN|WITHVALUES/.test(line) && !line.includes("NOVALUES");
  const width = hasPairs && !first.startsWith("*") ? 2 : 1;
  const groups = items.flatMap((_, at) =>
    at % width === 0 ? items.slice(at, at + width).join("") : [],
  );
  return reply.slice(0, reply.indexOf("\n") + 1) + groups.sort().join("");
}

describe.skipIf(!hasRedis())("random commands get the replies of Redis", () => {
  let redisPort: number;
  let places: Record<(typeof RUNS)[number]["place"], GroupNode>;

  beforeAll(async () => {
    const [pair, { workers }] = await Promise.all([nodes.pair(), nodes.cluster(directory(), {})]);
    places = { ...pair, worker: workers[0] };
    redisPort = await nodes.reference();
    await nodes.upgraded(...Object.values(pair), ...workers);
  });

  test("HyperLogLogs have the same bytes, and each server continues the other's", async () => {
    using theirs = new Wire(redisPort);
    using ours = new Wire(portOf(places.follower));
    const valueAt = async (wire: Wire) =>
      (await wire.ask("GET log")).replace(/.*\r\n/, "").slice(0, -2);
    for (const size of [0, 1, 30, 1_000, 500, 300, 9_000, 90_000]) {
      const lines = [["PFADD", "log", ...times(size, (at) => `${size}:${at}`)], "PFCOUNT log"];
      expect(await ours.oneByOne(lines)).toEqual(await theirs.oneByOne(lines));
      const [found, expected] = [await valueAt(ours), await valueAt(theirs)];
      const withoutCachedCount = (bytes: string) => bytes.slice(0, 8) + bytes.slice(16);
      expect(withoutCachedCount(found)).toBe(withoutCachedCount(expected));
      await Promise.all([ours.ask(["SET", "log", expected]), theirs.ask(["SET", "log", found])]);
      expect(await ours.ask("PFCOUNT log")).toBe(await theirs.ask("PFCOUNT log"));
    }
  });

  test.each([
    ["SSCAN k", "SADD k #"],
    ["SSCAN k", "SADD k m#"],
    ["SSCAN k", "SADD k 0#"],
    ["SSCAN k", "SADD k LONG#"],
    ["HSCAN k", "HSET k m# v"],
    ["HSCAN k", "HSET k m# LONG"],
    ["ZSCAN k", "ZADD k 1 m#"],
    ["ZSCAN k", "ZADD k 1 LONG#"],
    ["SCAN", "SET m# v"],
  ])("%s after %s respects COUNT if Redis does", async (scan, add) => {
    async function scanned(port: number, size: number) {
      using wire = new Wire(port);
      const lines = times(size, (at) =>
        add.replace("#", `${size - at}`).replace("LONG", "x".repeat(65)),
      );
      await wire.pipelined(["FLUSHALL", ...lines]);
      const pages: string[][] = [];
      for (let cursor = "0"; cursor !== "0" || pages.length === 0;) {
        const [next = "", page = ""] = itemsOf(await wire.ask(`${scan} ${cursor} COUNT 3`));
        cursor = next.split("\r\n")[1] ?? "0";
        pages.push(itemsOf(page));
      }
      const encoding = await wire.ask("OBJECT ENCODING k");
      const isPaged = pages.length > 1;
      return { encoding, isPaged, items: isPaged ? pages.flat().sort() : pages.flat() };
    }
    for (const size of [25, 64, 128, 129, 512, 513]) {
      expect(await scanned(portOf(places.follower), size)).toEqual(await scanned(redisPort, size));
    }
  });

  test.each([
    ...Object.entries(TYPES).flatMap(([name, { reference }]) =>
      hasReference(reference) ? [[name, "long"]] : [],
    ),
    ...["hashes", "fields with a TTL", "sets", "sorted sets"].map((name) => [name, "short"]),
    ["many fields with a TTL", "short"],
    ...(hasReference("Redis 8") ? [["fields in Redis 8", "short"]] : []),
  ])("on %s with %s names", async (name, names) => {
    const type = { ...(TYPES[name] as RandomCommands), names: names as Names };
    for (const [index, run] of RUNS.entries()) {
      const blocks = SCALE * run.blocks;
      const lines = (await linesOf(type, 10 * SEED + index, blocks))
        .map((one) => (names === "long" ? one : one.replaceAll(LONG, "\xe9")))
        // A partitioned cluster refuses KEYS in MULTI.
        .map((one) => (run.place === "worker" ? one.replace(/^KEYS/, "EXISTS") : one));
      const expected = await play(await nodes.reference(type.reference), lines, run, type);
      const found = await play(portOf(places[run.place]), lines, run, type);
      // Every reply after the first difference would differ too.
      const end = found.findIndex((reply, at) => reply !== expected[at]) + 1 || expected.length;
      const start = Math.max(0, end - 6);
      expect(found.slice(start, end)).toEqual(expected.slice(start, end));
    }
  });
});
