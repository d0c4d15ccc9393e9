/** The warnings of `kvnode status` about memory, tombstones, disks and stalls. */
import { expect, test } from "bun:test";
import { size } from "#base/text/words.ts";
import type { MemoryStatus } from "#core/contracts/api/memory.ts";
import { type NodeResources, resourceWarnings } from "#server/diagnosis/resources.ts";
import { resourcesJson } from "#tools/cli/status/common.ts";

function memory(change: Partial<MemoryStatus> = {}): MemoryStatus {
  const counts = { residentBytes: 0, evictedKeys: 0, refusedWrites: 0, expiredKeys: 0 };
  return { ...counts, limitBytes: 1_000, usedBytes: 800, full: false, eviction: "none", ...change };
}

function warningsFor(...nodes: readonly Partial<NodeResources>[]): string[] {
  const all = nodes.map((own, at) => ({ node: `n${at}`, durable: true, memory: memory(), ...own }));
  return resourceWarnings(all).map(({ message }) => message);
}

test.each<[string, Partial<NodeResources>, RegExp]>([
  ["high memory", { memory: memory({ usedBytes: 801 }) }, /at 100%, writes .* refused/],
  ["refusals", { memory: memory({ usedBytes: 990, refusedWrites: 2 }) }, /have been refused/],
  ["eviction", { memory: memory({ usedBytes: 999, eviction: "expiring" }) }, /reached.*evicted/],
  ["tombstones", { tombstoneBytes: 101 }, /Start the nodes that are down/],
  ["a slow disk", { disk: { commitMs: 200, slow: true } }, /disk is slow/],
  ["a long stall", { stalls: { count: 1, totalMs: 1_000, longestMs: 1_000 } }, /stalled/],
  [
    "too little memory, which explains their delays",
    {
      disk: { commitMs: 200, slow: true },
      stalls: { count: 1, totalMs: 1_000, longestMs: 1_000, memoryShortage: "It has 64MiB." },
    },
    /It has 64MiB/,
  ],
])("one warning names all nodes with %s", (_, own, expected) => {
  const [warning, ...others] = warningsFor(own, {}, own);
  expect(warning).toMatch(expected);
  expect(warning).toEndWith("(reported by n0, n2)");
  expect(others).toEqual([]);
});

test("limits that differ noticeably cause a warning", () => {
  expect(warningsFor({}, { memory: memory({ limitBytes: 1_020 }) })).toEqual([]);
  expect(warningsFor({}, { memory: memory({ limitBytes: 2_000 }) })).toHaveLength(1);
});

test("a full cache causes a warning only when the other keys are about to displace it", () => {
  const full = { usedBytes: 1_000, eviction: "lru" } as const;
  expect(warningsFor({ memory: memory({ ...full, cacheBytes: 300 }) })).toEqual([]);
  const [warning] = warningsFor({ memory: memory({ ...full, cacheBytes: 100 }) });
  expect(warning).toContain("can't be evicted is above 80%");
  const [displaced] = warningsFor({ memory: memory({ ...full, cacheBytes: 0 }) });
  expect(displaced).toContain("MAX_MEMORY is reached, so writes that add data are refused.");
});

test("a node without the others' EVICTION_DATABASES causes a warning", () => {
  const confined = { memory: memory({ evictionDatabases: [1, 2] }) };
  expect(warningsFor(confined, confined)).toEqual([]);
  expect(warningsFor(confined, {}, confined)).toEqual([
    expect.stringContaining("differ in EVICTION_DATABASES: 1,2 at n0 and n2; unset at n1."),
  ]);
});

test("nodes of earlier releases cause none", () => {
  expect(resourceWarnings([{ node: "old", durable: true }])).toEqual([]);
});

test("a node that names no release is old, and an unreachable one has none", () => {
  expect(resourcesJson({ node: "old", durable: true }).release).toBe("before 0.8");
  expect(resourcesJson(undefined).release).toBeNull();
});

test("sizes have two or three digits", () => {
  const sizes = [0, 1_023, 98_000, 1.5 * 2 ** 30].map(size);
  expect(sizes).toEqual(["0 B", "1023 B", "96 KiB", "1.5 GiB"]);
});
