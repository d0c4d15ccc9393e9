/** Listing by delimiter and usage, against the obvious computation on random keys. */

import { describe, expect, test } from "bun:test";
import { randomBelow } from "#base/random.ts";
import { withScheduling } from "#base/scheduling/process-clock.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import {
  commonPrefixOf,
  type Grouping,
  type UsageStep,
} from "#core/contracts/requests/prefixes.ts";
import { readAll } from "#core/entries/formats/reading.ts";
import type { KeyRange } from "#core/entries/key-walk.ts";
import { INTERNAL_PREFIX } from "#core/entries/keys/internal-keys.ts";
import { compareKeys } from "#core/entries/keys/key-order.ts";
import { Replica } from "#core/entries/replica.ts";
import { listPage, type Walk } from "#core/routing/list-page.ts";
import { measureUsage } from "#core/routing/prefixes/usage.ts";
import { usagePage } from "#core/routing/prefixes/usage-page.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { TurnClock } from "../../../support/stand-ins/turn-clock.ts";
import { functionsOf } from "../../../support/stand-ins/wall-clock.ts";

const NOW_MS = 1_000;
const PARTS = ["a", "b", "/", "/", ":", "é", "\uffff", "\u{10ffff}"];
const GROUPINGS: Grouping[] = [
  { prefix: "", delimiters: ["/"] },
  { prefix: "a", delimiters: ["/", ":"] },
  { prefix: "", delimiters: ["a/b", "/"] },
  { prefix: "", delimiters: ["//", "\u{10ffff}:"] },
  { prefix: "x".repeat(5_000), delimiters: ["/"] },
];

/** Three replicas, in which most keys are deleted or expired, and all that start with `b` are. */
function randomReplicas() {
  const random = createSeededRandom(SEED);
  const replicas = [new Replica(), new Replica(), new Replica()];
  const keys = new Set([`${INTERNAL_PREFIX}/a`]);
  while (keys.size < 20_000) {
    const length = 1 + randomBelow(random, 8);
    keys.add(Array.from({ length }, () => PARTS[randomBelow(random, PARTS.length)]).join(""));
  }
  const live = new Map<string, string>();
  for (const [index, key] of [...keys].entries()) {
    const fate = randomBelow(random, key.startsWith("b") ? 2 : 4);
    const value = fate === 0 ? undefined : "1".repeat(1 + randomBelow(random, 50));
    const expiresAtMs = [undefined, NOW_MS, NOW_MS + 1][fate];
    replicas[index % 3]?.apply({ key, value, expiresAtMs, epoch: 1, sequence: index + 1 });
    if (fate > 1 && index > 0) live.set(key, value as string);
  }
  return { replicas, live };
}

const { replicas, live } = randomReplicas();

/** Lists all pages. Each entry that is walked takes 1 ms, so the time limit ends many of them. */
function listAll(sources: readonly Replica[], grouping: Grouping, limit: number) {
  const clock = new TurnClock();
  let walked = 0;
  const walks = sources.map((replica): Walk => {
    return function* (range: KeyRange) {
      for (const entry of readAll(replica.walk(range), () => NOW_MS)) {
        clock.spend(1);
        walked += 1;
        yield entry;
      }
    };
  });
  const listed: string[] = [];
  let after: string | null = null;
  do {
    const page = listPage(walks, { ...grouping, after, limit }, clock);
    listed.push(...page.items.map(({ key }) => key));
    after = page.next;
  } while (after !== null);
  return { listed, walked };
}

function replicaWith(keys: readonly string[], isLive: (key: string) => boolean): Replica {
  const replica = new Replica();
  for (const [index, key] of keys.entries()) {
    replica.apply({ key, value: isLive(key) ? "1" : undefined, epoch: 1, sequence: index + 1 });
  }
  return replica;
}

describe("a listing with delimiters", () => {
  test.each(GROUPINGS)("has each live key or common prefix once (case %#)", (grouping) => {
    const keys = [...live.keys()].filter((key) => key.startsWith(grouping.prefix));
    const expected = new Set(keys.map((key) => commonPrefixOf(key, grouping) ?? key));
    for (const limit of [7, 1_000]) {
      expect(listAll(replicas, grouping, limit).listed).toEqual([...expected].sort(compareKeys));
    }
  });

  test("reads one key of each prefix", () => {
    const keys = Array.from({ length: 3_000 }, (_, at) => `${at % 3}/${at}`);
    const { listed, walked } = listAll([replicaWith(keys, () => true)], GROUPINGS[0]!, 100);
    expect({ listed, walked }).toEqual({ listed: ["0/", "1/", "2/"], walked: 3 });
  });

  test("finds a live key after deleted ones, wherever the time limit ends a page", () => {
    for (let before = 270; before < 280; before++) {
      const keys = [...Array.from({ length: before }, (_, at) => `a${at}`), "b/", "b/1", "b/2"];
      const replica = replicaWith(keys, (key) => key === "b/2");
      expect(listAll([replica], GROUPINGS[0]!, 100).listed).toEqual(["b/"]);
    }
  });
});

/** Reads the first replica on one node and the others on another, so that the scans drift apart. */
async function read(step: UsageStep) {
  return [...Map.groupBy(step.partitions, Math.sign).values()].map((partitions) => {
    const runs = partitions.map((at) => ({
      run: (range: KeyRange, count: number) => replicas[at]!.run(range, count, NOW_MS),
    }));
    let readings = 0;
    const clock = withScheduling({ ...functionsOf(systemClock), nowMs: () => 1_000 * ++readings });
    return usagePage({ clock, replicas: runs, countsManual: true }, { ...step, partitions });
  });
}

describe("usage", () => {
  const source = { clock: systemClock, partitions: [0, 1, 2], read };

  test.each(GROUPINGS)("has the exact totals and largest prefixes (case %#)", async (grouping) => {
    const keys = [...live.keys()].filter((key) => key.startsWith(grouping.prefix));
    const sumOf = (some: string[]) => ({
      keys: some.length,
      bytes: some.reduce((sum, key) => sum + Buffer.byteLength(key + live.get(key)), 0),
    });
    const prefixes = [...Map.groupBy(keys, (key) => commonPrefixOf(key, grouping))]
      .flatMap(([prefix, some]) => (prefix === undefined ? [] : { prefix, ...sumOf(some) }))
      .sort((a, b) => b.bytes - a.bytes || compareKeys(a.prefix, b.prefix));
    for (const limit of [1, 10, 1_000]) {
      expect(await measureUsage(source, { ...grouping, limit, signal: UNSTOPPABLE })).toEqual({
        ...sumOf(keys),
        prefixes: prefixes.slice(0, limit),
        truncated: prefixes.length > limit,
      });
    }
  });

  test("reads no further page once it is aborted", async () => {
    const gone = new AbortController();
    let reads = 0;
    const aborting = (step: UsageStep) => {
      reads += 1;
      gone.abort(new Error("gone"));
      return read(step);
    };
    const options = { prefix: "", limit: 1, signal: gone.signal };
    await expect(measureUsage({ ...source, read: aborting }, options)).rejects.toThrow("gone");
    expect(reads).toBe(1);
  });
});
