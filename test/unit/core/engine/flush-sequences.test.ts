/**
 * Random commands that follow a flush behave as they do in an empty group, whatever the flushed
 * keys were, and whenever those keys or their fields expire.
 */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import type { GroupLeader } from "#core/replication/leader/group-leader.ts";
import { Changes, ITEM } from "#server/redis/tracking/changes.ts";
import { cases } from "../../../support/runner/tier.ts";
import { FlushingGroup } from "./flushing-group.ts";

const KEYS = ["a", "b", "c"];
const LONG = "long".repeat(2_000);
const SET_AND_DELETE = "redis.call('SET',KEYS[1],1);redis.call('DEL',KEYS[1])";

/** Each list of commands creates one key. TTL stands for a random time. */
const OLD_KEYS = [
  ["SET KEY old"],
  ["SET KEY old PX TTL"],
  ["HSET KEY field old", "HPEXPIRE KEY TTL FIELDS 1 field"],
  ["HSET KEY field LONG other old", "HPEXPIRE KEY TTL FIELDS 1 field"],
  ["SADD KEY old LONG", "PEXPIRE KEY TTL"],
  ["RPUSH KEY old LONG"],
];
const COMMANDS = [
  ...["SET KEY new", "APPEND KEY new", "HSET KEY field new", "HSETNX KEY field LONG"],
  ...["SADD KEY new", "RPUSH KEY new", "LPOP KEY", "DEL KEY", "RENAME KEY a", "COPY KEY b"],
  `EVAL ${SET_AND_DELETE} 1 KEY`,
];
const READS = ["GET KEY", "HGETALL KEY", "SCARD KEY", "LRANGE KEY 0 -1", "PTTL KEY"].map(
  // Only a script makes the leader return the reply to GET, instead of the stored entry.
  (line) => `EVAL return(redis.pcall(unpack(ARGV))) 1 KEY ${line}`,
);

const oldKey = fc.record({
  lines: fc.constantFrom(...OLD_KEYS),
  ttlMs: fc.integer({ min: 50, max: 600 }),
});
const step = fc.record({
  line: fc.constantFrom(...COMMANDS),
  key: fc.constantFrom(...KEYS),
  pauseMs: fc.constantFrom(0, 0, 100),
});
const sequence = fc.record({
  oldKeys: fc.array(oldKey, { minLength: KEYS.length, maxLength: KEYS.length }),
  steps: fc.array(step, { minLength: 1, maxLength: 8 }),
  /** How long the steps wait for the flush to be committed. */
  stallMs: fc.constantFrom(0, 300, 700),
});
type Sequence = typeof sequence extends fc.Arbitrary<infer Value> ? Value : never;

function argsOf(line: string, key: string, ttlMs = 0): string[] {
  const values: Record<string, string> = { KEY: key, TTL: `${ttlMs}`, LONG };
  return line.split(" ").map((word) => values[word] ?? word);
}

/** Returns a set that collects the keys which the leader reports to client-side caches. */
function trackChanges(group: FlushingGroup): Set<string> {
  const changed = new Set<string>();
  const { proposer } = group.leading.node.group.leader as GroupLeader;
  const peers = { serve() {}, broadcast() {} };
  proposer.observer = new Changes({ peers, clock: group.clock, leaders: () => [] }, (items) => {
    for (const item of items) if (item.startsWith(ITEM.changed)) changed.add(item.slice(3));
  });
  return changed;
}

async function run({ oldKeys, steps, stallMs }: Sequence) {
  const group = new FlushingGroup({ followers: 2, writeQuorum: 1 });
  await group.start();
  for (const [at, { lines, ttlMs }] of oldKeys.entries()) {
    for (const line of lines) await group.ask(argsOf(line, KEYS[at] as string, ttlMs));
  }
  const changed = trackChanges(group);
  group.stall(0, 1);
  const flushed = group.send(group.flushCall());
  const replies = [];
  for (const { line, key, pauseMs } of steps) {
    replies.push(group.send(group.operationsOf(argsOf(line, key))));
    await group.clock.advance(pauseMs);
  }
  await group.clock.advance(stallMs);
  group.resume(0, 1);
  await group.outcome(flushed);
  const seen = await group.outcome(Promise.all(replies));
  await group.untilFlushEnds();
  await group.clock.advance(1_000);
  for (const key of KEYS) for (const line of READS) seen.push(await group.ask(argsOf(line, key)));
  return { seen, changed };
}

test("commands after a flush behave as in an empty group", async () => {
  const property = fc.property(sequence, async (withOldKeys) => {
    const actual = await run(withOldKeys);
    const expected = await run({ ...withOldKeys, oldKeys: [] });
    expect(actual.seen).toEqual(expected.seen);
    expect(expected.changed.difference(actual.changed)).toBeEmpty();
  });
  await fc.assert(property, { numRuns: cases(200) });
});
