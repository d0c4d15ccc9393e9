/** Flushes beside other clients on real nodes, as one batch and with a flush entry and a sweep. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { readRdbFile } from "../support/data/rdb-files.ts";
import { start } from "../support/processes/beside-files.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { expectWholeTransactions, fill, LARGE, MAX_MEMORY, SMALL } from "./flushing.ts";
import { dial, redisNodes } from "./nodes.ts";
import { bulk, OK, times, Wire } from "./wire.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

const INVALIDATE = `>2\r\n${bulk("invalidate")}`;

describe("a flush through a follower", () => {
  test("tears no transaction, and reaches blocked, watching and tracking clients", async () => {
    const { leader, follower } = await nodes.pair({ MAX_MEMORY });
    await nodes.upgraded(leader, follower);
    for (const count of [SMALL, LARGE]) {
      using stack = new DisposableStack();
      const open = (node = follower) => stack.use(dial(node));
      const [flusher, consumer, popper, watcher, cache] = [open(), open(), open(), open(), open()];
      await fill(flusher, count);
      await flusher.oneByOne(["XGROUP CREATE stream group $ MKSTREAM", "SET watched 1"]);
      const consumed = consumer.ask("XREADGROUP GROUP group one BLOCK 0 STREAMS stream >");
      const popped = popper.ask("BLPOP jobs 0");
      await waitUntil(async () => (await flusher.ask("INFO")).includes("blocked_clients:2"));
      await watcher.ask("WATCH watched");
      await cache.oneByOne(["HELLO 3", "CLIENT TRACKING ON", "GET watched"]);
      if (count === LARGE) {
        const replies = await flusher.pipelined(["MULTI", "FLUSHDB", "EXEC"]);
        expect(replies.at(-1)).toContain("send the flush by itself");
      }
      const broadcast = open();
      await broadcast.oneByOne(["HELLO 3", "CLIENT TRACKING ON BCAST PREFIX old: PREFIX end"]);
      await expectWholeTransactions(flusher, open(leader));
      expect(await consumed).toMatch(/^-(UNBLOCKED|NOGROUP) /);
      expect((await watcher.pipelined(["MULTI", "SET x 1", "EXEC"])).at(-1)).toBe("*-1\r\n");
      expect(await cache.reply()).toBe(`${INVALIDATE}_\r\n`);
      expect(await flusher.oneByOne(["WAIT 1 0", "RPUSH jobs new"])).toEqual([":1\r\n", ":1\r\n"]);
      expect(await popped).toEndWith(bulk("new"));
      // The stream was the last key of the sweep, so any other invalidation would come first.
      await flusher.ask("SET end 1");
      expect(await broadcast.reply()).toBe(`${INVALIDATE}_\r\n`);
      expect(await broadcast.reply()).toBe(`${INVALIDATE}*1\r\n${bulk("end")}`);
    }
  });

  test("is a part of its script, and is logged", async () => {
    const { leader, follower } = await nodes.pair();
    using wire = dial(follower);
    const script = `redis.call('SET', 'early', 1) redis.call('FLUSHALL', 'ASYNC')
      redis.call('SADD', 'tag', 'new') return {redis.call('DBSIZE'), redis.call('SCARD', 'tag')}`;
    await wire.ask("SADD tag old");
    expect(await wire.ask(["EVAL_RO", "redis.call('FLUSHDB')", "0"])).toContain("read-only");
    expect(await wire.ask(["EVAL", script, "0"])).toBe("*2\r\n:1\r\n:1\r\n");
    await leader.untilPrinted('"from":"(script)","what":"FLUSHALL"');
  });
});

test("after a kill during a large flush, no old key is read or saved", async () => {
  const folder = directory();
  await using first = await start(folder);
  using wire = new Wire(first.port);
  await wire.ask(["MSET", ...times(21_000, (at) => [`old:${at}`, "x".repeat(100)]).flat()]);
  using consumer = new Wire(first.port);
  await wire.ask("XGROUP CREATE stream group $ MKSTREAM");
  const consumed = consumer.ask("XREADGROUP GROUP group one BLOCK 0 STREAMS stream >");
  await waitUntil(async () => (await wire.ask("INFO")).includes("blocked_clients:1"));
  const changes = Number(await first.info("rdb_changes_since_last_save"));
  // A full node must accept the write after the flush.
  const usedBytes = /used_memory:(\d+)/.exec(await wire.ask("INFO memory"))?.[1];
  await wire.ask(`CONFIG SET maxmemory ${Math.floor(0.99 * Number(usedBytes))}`);
  expect(await wire.pipelined(["SET sign 1", "FLUSHDB", "SET sign 1", "INFO keyspace"])).toEqual([
    expect.stringMatching(/^-OOM /),
    OK,
    OK,
    expect.stringContaining("db0:keys=1,"),
  ]);
  expect(await consumed).toMatch(/^-(UNBLOCKED|NOGROUP) /);
  expect(Number(await first.info("rdb_changes_since_last_save"))).toBe(changes + 21_002);
  await first.stop("SIGKILL");
  await using second = await start(folder);
  await second.ask("SAVE");
  expect(readRdbFile(join(folder, "dump.rdb")).records).toMatchObject([{ key: "sign" }]);
  expect(await second.ask("DBSIZE")).toBe(1);
  expect(await second.ask("INFO keyspace")).toContain("keys=1,");
});
