/** One group as Rails' cache and as Sidekiq's queue, for which Redis needs two servers. */
import { expect, test } from "bun:test";
import { toDataBytes } from "#core/replication/resources/memory-units.ts";
import { portOf, redisNodes } from "../redis/nodes.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { findProgram } from "./interpreters.ts";
import { HOST } from "./places.ts";

const { nodes } = redisNodes();
const { command, skip } = findProgram({
  file: "cache_beside_queue.rb",
  interpreters: ["ruby"],
  probe: ["-e", "gem 'sidekiq'; gem 'activesupport'"],
  needs: "ruby-sidekiq and ruby-activesupport",
});

test.skipIf(skip)(
  "Rails' cache fills its database ten times, and Sidekiq loses no job",
  async () => {
    const settings = { MAX_MEMORY: "128MiB", EVICTION: "lru", EVICTION_DATABASES: "1" };
    const { leader, follower } = await nodes.pair(settings);
    await nodes.upgraded(leader, follower);
    const urls = [leader, follower].map((node) => `redis://${HOST}:${portOf(node)}`);
    const roomBytes = String(toDataBytes(128 * 1024 ** 2));
    const { code, stdout, stderr } = await runKvnode([...urls, roomBytes], { command });
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    expect(JSON.parse(stdout)).toEqual({
      errors: [],
      eachJobRanOnce: true,
      scheduled: 1,
      lock: "holder",
      menuMisses: 10,
      pages: [false, true],
      warnings: [],
    });
    const { memory } = (await nodes.ask(leader, "GET /status?data=false")).body;
    expect(memory).toMatchObject({ refusedWrites: 0, evictionDatabases: [1] });
    expect(memory.evictedKeys).toBeGreaterThan(2_000);
  },
);
