/** Fields that expire on real nodes: a million at once, and in failovers, restarts and moves. */
import { expect, test } from "bun:test";
import { type GroupNode, stopAll } from "../../support/processes/kvnode-process.ts";
import { memberSettings } from "../../support/processes/nodes.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial, redisNodes } from "../nodes.ts";
import { bulk, times, type Wire } from "../wire.ts";

const { nodes, directory } = redisNodes();
const MILLION = 1_000_000;
const MAX_MEMORY_BYTES = 2 ** 30;
const NIL = "$-1\r\n";
const LONG = "f".repeat(200);

/** Sends the commands for a million fields, `width` in each. */
async function forAll(wire: Wire, width: number, lineOf: (at: number, names: string[]) => string) {
  const names = times(width, (at) => `f${at}`);
  for (let from = 0; from < MILLION / width; from += 10_000 / width) {
    const replies = await wire.pipelined(times(10_000 / width, (at) => lineOf(from + at, names)));
    expect(replies.find((reply) => reply.startsWith("-"))).toBeUndefined();
  }
}

test.each([
  ["one hash", 1_000],
  ["100,000 hashes", 10],
])(
  "a million fields of %s expire at once, and other clients are served meanwhile",
  async (_, width) => {
    const { leader, follower } = await nodes.pair({ MAX_MEMORY: `${MAX_MEMORY_BYTES}` });
    await nodes.upgraded(leader, follower);
    using wire = dial(leader);
    using reader = dial(follower);
    const keyOf = (at: number) => (width === 10 ? `h${at}` : "h0");
    const startedAtMs = Date.now();
    await forAll(wire, width, (at, names) => {
      return `HSET ${keyOf(at)} ${names.map((name) => `${at}${name} 1`).join(" ")}`;
    });
    const endMs = 2 * Date.now() - startedAtMs;
    await forAll(wire, width, (at, names) => {
      const fields = names.map((name) => at + name).join(" ");
      return `HPEXPIREAT ${keyOf(at)} ${endMs} FIELDS ${width} ${fields}`;
    });
    await wire.ask("HSET h0 kept 1");
    await waitUntil(async () => (await reader.ask("HGET h0 0f0")) === NIL, { timeoutMs: 200_000 });
    expect(await wire.ask("RENAME h0 renamed")).toBe("+OK\r\n");
    let longestMs = 0;
    const isDone = async () => {
      for (const [line, reply] of [
        ["SET other 1", "+OK\r\n"],
        ["HRANDFIELD renamed", bulk("kept")],
        ["HKEYS renamed", `*1\r\n${bulk("kept")}`],
      ] as const) {
        const sentAtMs = performance.now();
        expect(await reader.ask(line)).toBe(reply);
        longestMs = Math.max(longestMs, performance.now() - sentAtMs);
      }
      return (await reader.pipelined(["DBSIZE", "HLEN renamed"])).join("") === ":2\r\n:1\r\n";
    };
    while (!(await isDone()));
    expect(longestMs).toBeLessThan(2_000);
    for (const each of [wire, reader]) {
      const [, residentBytes] = /used_memory_rss:(\d+)/.exec(await each.ask("INFO memory")) ?? [];
      expect(Number(residentBytes)).toBeLessThan(MAX_MEMORY_BYTES);
    }
    await stopAll([leader, follower], "SIGKILL");
  },
  400_000,
);

/** Writes a packed and a large hash for each tag, and returns the earliest end of their TTLs. */
async function store(node: GroupNode, tags: readonly string[], ttlMs: number): Promise<number> {
  using wire = dial(node);
  const endMs = Date.now() + ttlMs;
  const lines = tags.flatMap((tag) => [
    `HSETEX ${tag}-packed PX ${ttlMs} FIELDS 1 f 1`,
    `HSETEX ${tag}-large PX ${ttlMs} FIELDS 2 f 1 ${LONG} 1`,
    `HSETEX ${tag}-large EX 9000 FIELDS 1 lasting 1`,
  ]);
  expect(new Set(await wire.pipelined(lines))).toEqual(new Set([":1\r\n"]));
  return endMs;
}

async function expectExpiry(node: GroupNode, tags: readonly string[], endMs: number) {
  using wire = dial(node);
  const sizes = tags.flatMap((tag) => [`EXISTS ${tag}-packed`, `HLEN ${tag}-large`]);
  const reads = tags.flatMap((tag) => [`HGET ${tag}-packed f`, `HGET ${tag}-large f`]);
  let firstMissMs = Infinity;
  await waitUntil(async () => {
    if ((await wire.pipelined(reads)).includes(NIL))
      firstMissMs = Math.min(firstMissMs, Date.now());
    return (await wire.pipelined(sizes)).join("") === ":0\r\n:1\r\n".repeat(tags.length);
  });
  expect(Math.min(firstMissMs, Date.now())).toBeGreaterThanOrEqual(endMs);
  expect(await wire.ask(`HTTL ${tags[0]}-large FIELDS 1 lasting`)).toMatch(/:89\d\d\r\n$/);
}

test("fields expire in time after a failover, and after a restart of all nodes", async () => {
  const all = memberSettings(3).map((place) =>
    nodes.start({ ...place, FAILOVER_TIMEOUT: "2s", DATA_DIR: directory() }),
  );
  await nodes.ready(...all);
  await nodes.upgraded(...all);
  const leader = await nodes.leaderAmong(all);
  const survivor = all.find((node) => node !== leader) as GroupNode;
  const endMs = await store(survivor, ["a"], 6_000);
  await leader.stop("SIGKILL");
  await expectExpiry(survivor, ["a"], endMs);

  const laterMs = await store(survivor, ["b"], 8_000);
  await stopAll(all, "SIGKILL");
  const restarted = all.map((node) => nodes.start(node.env as Record<string, string>));
  await nodes.ready(...restarted);
  await expectExpiry(restarted[0] as GroupNode, ["b"], laterMs);
});

test("fields expire in time in partitions that have moved", async () => {
  const { controller, workers } = await nodes.cluster(directory(), {});
  await nodes.upgraded(...workers);
  const tags = times(20, String);
  const endMs = await store(workers[2], tags, 10_000);
  await nodes.ask(controller, "POST /admin/drain", { body: { worker: "w1" } });
  const map = async () => JSON.stringify((await nodes.ask(controller, "GET /map")).body.partitions);
  await waitUntil(async () => !(await map()).includes('"w1"'));
  await expectExpiry(workers[2], tags, endMs);
});
