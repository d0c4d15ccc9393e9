/** A follow beside an application that keeps writing. */
import { expect, test } from "bun:test";
import type { Redis } from "ioredis";
import { freePort } from "../../support/processes/free-port.ts";
import { hasReference } from "../../support/processes/references.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { contentsOf } from "./contents.ts";
import { churn, FOLLOWING, followServers, keepWriting, repeat } from "./servers.ts";

const { redis, kvnode, relay, start, follow } = followServers();
const DEFAULTS = { PARTITIONS: "64", HEARTBEAT_INTERVAL: "1s", HEARTBEAT_TIMEOUT: "6s" };

/** Overwrites random keys of DEBUG POPULATE at a steady rate. Returns what stops it. */
function overwrite(client: Redis, keys: number, perSecond: number) {
  let [startMs, written] = [performance.now(), 0];
  return keepWriting(async () => {
    await Bun.sleep(20);
    const due = Math.floor(((performance.now() - startMs) * perSecond) / 1_000) - written;
    const key = `'key:' .. (${written} + i) * 7919 % ${keys}`;
    await repeat(client, due, `'SET', ${key}, string.rep('v', 90) .. ${written} + i, 'EX', 3600`);
    written += due;
  });
}

/** Each write happens just before the import sends that command for the first time. */
const RACES = {
  "is drained and refilled": { type: ["lpop", "queue"], lrange: ["rpush", "queue", "second"] },
  "gets another type": { get: ["set", "queue", "text"] },
} as const;

test.if(hasReference()).each([
  ["Redis", "is drained and refilled"],
  ["Redis Cluster", "gets another type"],
] as const)("a scan of %s keeps the newer copy of a key that %s", async (source, race) => {
  const flags = source === "Redis" ? "" : `--cluster-enabled yes --cluster-port ${freePort()}`;
  const [from, to] = await Promise.all([redis(flags), kvnode()]);
  const steps = Object.entries<readonly [string, ...string[]]>(RACES[race]);
  const via = await relay(from, async (request) => {
    const step = request.includes(`\r\n${steps[0]?.[0]}\r\n`) && steps.shift();
    if (!step) return;
    await from.client.call(...step[1]);
    if (steps.length > 0) return;
    // With so many bytes of names, the import interrupts its scan for the changed keys.
    await churn(from.client, 2_500, 10_000);
    await waitUntil(() => via.proxy.replyBytes > 25_000_000);
  });
  if (flags) {
    await from.client.config("SET", "cluster-announce-port", via.port);
    await from.client.call("cluster", "addslotsrange", 0, 16_383);
    await waitUntil(async () => /state:ok/.test(await from.client.cluster("INFO")));
  }
  await from.client.pipeline().rpush("queue", "first").rpush("log", 1).set("name", 1).exec();
  const { code, stderr } = await (await follow(via, to)).stop();
  expect([steps, code, stderr]).toEqual([[], 0, expect.stringContaining("the copy is current")]);
  expect(await contentsOf(to.client)).toEqual(await contentsOf(from.client));
});

test.if(hasReference())("a scan that is outrun gets half of the time, and says so", async () => {
  const keys = 40_000;
  const [from, to] = await Promise.all([redis(), kvnode()]);
  await from.client.call("debug", "populate", keys);
  // Each read of 1,000 keys takes a second: `s` is one of the scan, and `c` one of changed keys.
  let [reads, isSlow] = ["", true];
  let churned: Promise<void> | undefined;
  const via = await relay(from, async (request, awaitsNames) => {
    if (awaitsNames) {
      churned ??= churn(from.client, 15_000, 2_000);
      await churned;
    }
    const read = /^(?:\*1\r\n\$4\r\nping\r\n)*\*2\r\n\$6\r\nstrlen\r\n\$(\d+)/.exec(request);
    if (!read || !isSlow) return;
    reads += Number(read[1]) > 2_000 ? "c" : "s";
    await Bun.sleep(1_000);
  });
  const running = start(via, to);
  // The slower the machine, the more reads of the scan lie between the turns.
  while (!/c.*c.*c/.test(reads)) {
    const before = reads;
    await running.until(() => reads !== before, { what: `a read after "${before}"` });
  }
  expect(reads).not.toContain("cc");
  await running.untilPrinted(`of ${keys}; `);
  if (!LONG_SUITE) return;

  const stopWriting = overwrite(from.client, keys, 3_000);
  await running.untilPrinted("cannot catch up", 60_000);
  expect(running.stderr()).toMatch(/: [23],\d{3} keys a second change .* copies [\d,]+ a second/);
  isSlow = false;
  await running.untilPrinted("has caught up", 60_000);
  await stopWriting();
});

test.if(LONG_SUITE && hasReference()).each(["group", "cluster"] as const)(
  "a %s on disk catches up with a million keys and 2,000 writes a second",
  async (kind) => {
    const keys = 1_000_000;
    const [from, to] = await Promise.all([redis(), kvnode(kind, DEFAULTS, true)]);
    await from.client.call("debug", "populate", keys, "key", 100);
    const stopWriting = overwrite(from.client, keys, 2_000);
    const running = start(from, to);
    await running.untilPrinted(FOLLOWING, 600_000);
    // Once it has caught up, a write arrives within a few seconds.
    const isPrompt = async () => {
      const sentMs = performance.now();
      await from.client.set("probe", sentMs);
      await waitUntil(async () => (await to.client.get("probe")) === `${sentMs}`);
      return performance.now() - sentMs < 3_000;
    };
    await waitUntil(isPrompt, { timeoutMs: 120_000 });
    await stopWriting();
    const { code, stderr } = await running.stop();
    expect([code, stderr]).toEqual([0, expect.stringContaining("the copy is current")]);
    expect(await to.client.dbsize()).toBe(keys + 1);
    for (let first = 0; first < keys; first += 1_000) {
      const names = Array.from({ length: 1_000 }, (_, at) => `key:${first + at}`);
      expect(await to.client.mget(names)).toEqual(await from.client.mget(names));
    }
  },
  900_000,
);

test.if(LONG_SUITE && hasReference())("TTLs do not grow when a worker is killed", async () => {
  const [from, to] = await Promise.all([redis(), kvnode("cluster")]);
  const running = await follow(from, to);
  const stopWriting = keepWriting((turn) => from.client.set(`key:${turn}`, 1, "EX", 3_600));
  await waitUntil(() => to.client.exists("key:200"));
  await to.nodes[1]?.stop("SIGKILL");
  const later = `key:${(await from.client.dbsize()) + 500}`;
  await waitUntil(() => to.client.exists(later));
  await stopWriting();
  expect((await running.stop()).code).toBe(0);
  for (const key of await from.client.keys("*")) {
    const copyMs = (await to.client.pttl(key)) + performance.now();
    const originalMs = (await from.client.pttl(key)) + performance.now();
    expect(Math.abs(copyMs - originalMs)).toBeLessThan(1_000);
  }
});
