/** Large flushes beside a failover and a backup, with enough keys for a sweep of some seconds. */
import { expect, test } from "bun:test";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { dial, redisNodes } from "./nodes.ts";
import { OK, times, type Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

const KEYS = 210_000;
const AT_ONCE = 1_000;

/** Resolves once the flush has hidden the old keys, and the key `sign` is the only new one. */
async function beginFlush(flusher: Wire, other: Wire) {
  for (let from = 0; from < KEYS; from += AT_ONCE) {
    const pairs = times(AT_ONCE, (at) => [`{c}old:${from + at}`, "1"]);
    expect(await flusher.ask(["MSET", ...pairs.flat()])).toBe(OK);
  }
  await flusher.ask("SET {c}sign old");
  const reply = flusher.ask("FLUSHDB");
  await waitUntil(async () => (await other.ask("SET {c}sign new NX")) === OK);
  return { reply };
}

/** An export is made from a backup. */
async function expectOnlyNewKey({ url }: GroupNode): Promise<void> {
  const { stdout, stderr } = await runKvnode(["export", "--node", url]);
  expect(stdout.slice(0, 200), stderr).toBe('{"key":"{c}sign","value":"new"}\n');
}

test("a flush through a follower outlasts its leader", async () => {
  const group = await nodes.group({ FAILOVER_TIMEOUT: "2s" });
  await nodes.upgraded(...group);
  const leader = await nodes.leaderAmong(group);
  const follower = group.find((node) => node !== leader) as GroupNode;
  using flusher = dial(follower);
  using other = dial(follower);
  const { reply } = await beginFlush(flusher, other);
  await leader.stop("SIGKILL");
  expect(await other.ask("DEL {c}old:99999")).toBe(":0\r\n");
  await expectOnlyNewKey(follower);
  expect(await reply).toBe(OK);
  expect(await flusher.ask("INFO keyspace")).toContain("db0:keys=1,");
});

test("a cluster's backup has no part of a partition's flush", async () => {
  const { workers } = await nodes.cluster(directory(), {});
  await nodes.upgraded(...workers);
  using flusher = dial(workers[0]);
  using other = dial(workers[0]);
  const { reply } = await beginFlush(flusher, other);
  await expectOnlyNewKey(workers[0]);
  expect(await reply).toBe(OK);
  expect(await flusher.ask("DBSIZE")).toBe(":1\r\n");
});
