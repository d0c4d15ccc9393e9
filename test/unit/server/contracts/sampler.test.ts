import { expect, test } from "bun:test";
import { keyFromBytes } from "#base/encoding/binary-keys.ts";
import { USUAL_DELIMITERS } from "#base/keyspace/delimiters.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { SHOWN_KEY_UNITS } from "#server/contracts/top/sample.ts";
import { clientOf, EXACT_PER_SECOND, SAMPLES_MAX, Sampler } from "#server/contracts/top/sampler.ts";
import { KEPT, ROWS_MAX, Tally } from "#server/contracts/top/tally.ts";

const client = clientOf({ protocol: "redis", address: "10.0.0.7", name: "a\nb", user: "shop" });
const REQUEST = { command: "GET", client, bytesIn: 12, bytesOut: 60, ms: 1, weight: 1 };

/** Starts a sample, and returns a function that ends it. */
function start(sampler: Sampler, prefix = "") {
  const stop = new AbortController();
  const options = { ms: 60_000, prefix, delimiters: USUAL_DELIMITERS, signal: stop.signal };
  const sample = sampler.sample(systemClock, options);
  return () => {
    stop.abort();
    return sample;
  };
}

function sampleOf(requests: readonly string[][], prefix = "") {
  const sampler = new Sampler();
  const end = start(sampler, prefix);
  for (const keys of requests) sampler.add({ ...REQUEST, keys });
  return end();
}

test("a full tally keeps what has the most requests or bytes, even if that starts late", () => {
  const tally = new Tally();
  const exact = new Map<string, { requests: number; bytes: number }>();
  let [requests, allBytes] = [0, 0];
  function add(name: string, bytes: number): void {
    tally.sumOf(name).add({ ...REQUEST, bytesIn: bytes, bytesOut: 0 }, ++requests);
    allBytes += bytes;
    const sum = exact.getOrInsert(name, { requests: 0, bytes: 0 });
    sum.requests += 1;
    sum.bytes += bytes;
  }
  for (let at = 0; at < 20 * ROWS_MAX; at++) add(`early${at % ROWS_MAX}`, 10);
  for (let at = 0; at < 100_000; at++) {
    add(`once${at}`, 10 + (at % 7));
    if (at % 100 === 0) add("hot", 1);
    if (at % 20_000 === 0) add("large", 50_000);
  }
  const rows = new Map(tally.rows().map((row) => [row.name, row]));
  expect(rows.size).toBeLessThanOrEqual(ROWS_MAX);
  expect([rows.has("hot"), rows.has("large")]).toEqual([true, true]);
  const wrong = [...exact].filter(([name, sum]) => {
    const lost = sum.requests - (rows.get(name)?.requests ?? 0);
    const lostBytes = sum.bytes - (rows.get(name)?.bytesIn ?? 0);
    return lost < 0 || lostBytes < 0 || lost > requests / KEPT || lostBytes > allBytes / KEPT;
  });
  expect(wrong).toEqual([]);
});

test("the keys of a request share its bytes, and it counts once for each row", async () => {
  const sample = await sampleOf([["user:1", "user:2", "user:1", "plain"]]);
  expect(sample.total).toEqual({ requests: 1, bytesIn: 12, bytesOut: 60, totalMs: 1, maxMs: 1 });
  expect(sample.keys[0]).toMatchObject({ key: "user:1", requests: 1, bytesIn: 6, bytesOut: 30 });
  expect(sample.prefixes).toMatchObject([{ prefix: "user:", requests: 1, bytesOut: 45 }]);
  expect(sample.clients).toMatchObject([{ address: "10.0.0.7", name: "a\nb", user: "shop" }]);
});

test("a prefix selects the requests, and groups their keys one level further", async () => {
  const sample = await sampleOf([["a:b/1"], [storedKey(3, "a:b/1")], ["other:b/1"], []], "a:");
  expect(sample.total.requests).toBe(2);
  expect(sample.prefixes).toMatchObject([
    { prefix: "a:b/", db: 0 },
    { prefix: "a:b/", db: 3 },
  ]);
});

test.each([0, 3])("long keys of database %d are cut off, and stay apart", async (db) => {
  const start = "x".repeat(SHOWN_KEY_UNITS - 1);
  const keys = [`${start}y`, `${start}😀`, `${start}yy\udc01`, `${start}yy\udc02`];
  const sample = await sampleOf(keys.map((key) => [storedKey(db, key)]));
  expect(sample.keys.map(({ key, hash, db }) => [key.slice(start.length), !!hash, db])).toEqual([
    ["y", false, db],
    ["", true, db],
    ["y", true, db],
    ["y", true, db],
  ]);
});

test("a binary key has its bytes in base64", async () => {
  const { keys, prefixes } = await sampleOf([[keyFromBytes("\xff:\x00")]]);
  expect(keys).toMatchObject([{ key: "\\xff:\\x00", keyBase64: "/zoA" }]);
  expect(prefixes).toMatchObject([{ prefix: "\\xff:", prefixBase64: "/zo=" }]);
});

test("under heavy load, only small and fast requests are estimated", async () => {
  const sampler = new Sampler();
  const end = start(sampler);
  const weights = Array.from({ length: 1_000_000 }, () => sampler.weightOf(72, 1));
  expect(new Set(weights.slice(0, EXACT_PER_SECOND))).toEqual(new Set([1]));
  expect([sampler.weightOf(100_000, 1), sampler.weightOf(72, 50)]).toEqual([1, 1]);
  const counted = weights.filter((weight) => weight > 0);
  expect(counted.length).toBeLessThan(50_000);
  for (const weight of counted) sampler.add({ ...REQUEST, keys: ["a"], weight });
  const { total } = await end();
  // The margin is nine standard deviations.
  expect(total.requests).toBeWithin(950_000, 1_050_000);
  expect([total.bytesOut, total.totalMs]).toEqual([60 * total.requests, total.requests]);
});

test("samples are independent and limited, and the sampler is off after the last", async () => {
  const sampler = new Sampler();
  const ends = Array.from({ length: SAMPLES_MAX }, () => {
    sampler.add({ ...REQUEST, keys: [] });
    return start(sampler);
  });
  await expect(start(sampler)()).rejects.toMatchObject({ code: "overloaded" });
  for (const [at, end] of ends.entries()) {
    expect(sampler.isOn).toBe(true);
    expect((await end()).total.requests).toBe(SAMPLES_MAX - 1 - at);
  }
  expect(sampler.isOn).toBe(false);
});
