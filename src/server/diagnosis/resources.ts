/** Warnings about memory, tombstones, disks, stalls, and settings that differ. */

import { maxOf } from "#base/structures/arrays.ts";
import { kvnodeAtNode, named, type SettingKey } from "#base/text/terms.ts";
import { list, nodeInSentence } from "#base/text/words.ts";
import type { MemoryStatus } from "#core/contracts/api/memory.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import { note, reportsOf } from "./note.ts";

/** The fields that group members and workers have in common. Earlier releases lack most. */
export const RESOURCE_FIELDS = [
  "memory",
  "disk",
  "diskRoom",
  "stalls",
  "tombstones",
  "tombstoneBytes",
  "catchingUp",
  "rebuilding",
  "rolledBack",
] as const;

export type NodeResources = Pick<
  StatusAnswer,
  "node" | "durable" | "redis" | (typeof RESOURCE_FIELDS)[number]
>;

// The alert rules in deploy/monitoring use the same thresholds.
const MEMORY_HIGH = 0.8;
const DISK_HIGH = 0.8;
const TOMBSTONES_HIGH = 0.1;
export const STALL_LONG_MS = 1_000;

/**
 * Returns the warnings. They contain no figures, so that nodes with the same problem share one
 * warning. The status table has the figures.
 */
export function resourceWarnings(nodes: readonly NodeResources[]): Note[] {
  const warnings = reportsOf(nodes, (node) => warningsOf(node).map((text) => `warning: ${text}`));
  const limits = nodes.flatMap(({ memory }) => memory?.limitBytes ?? []);
  // The default limits of similar machines differ a little.
  if (limits.some((limit) => limit < 0.95 * maxOf(limits))) {
    warnings.push(
      note(
        `warning: The nodes differ in ${named("MAX_MEMORY")}, so the smallest fills first. Use ` +
          "one value.",
      ),
    );
  }
  return [...warnings, ...differingDatabases(nodes), ...differingSettings(nodes)];
}

function differingDatabases(nodes: readonly NodeResources[]): Note[] {
  const byValue = Map.groupBy(nodes, ({ memory }) => memory?.evictionDatabases?.join() ?? "unset");
  if (byValue.size < 2) return [];
  const message =
    `warning: The nodes differ in ${named("EVICTION_DATABASES")}: ${sidesOf(byValue)}. A leader ` +
    `evicts only where all nodes with ${named("EVICTION")} allow it. Use one value.`;
  return [note(message)];
}

function sidesOf(byValue: ReadonlyMap<string, readonly { readonly node: string }[]>): string {
  const sides = [...byValue].map(
    ([value, same]) => `${value} at ${list(same.map(({ node }) => nodeInSentence(node)))}`,
  );
  return sides.join("; ");
}

function differingSettings(nodes: readonly NodeResources[]): Note[] {
  if (!nodes.some(({ redis }) => redis?.address)) return [];
  const all = nodes.flatMap(({ node, redis }) => {
    const implied = redis?.address ? { REDIS_DISCOVERY: "sentinel" } : {};
    const settings = { ...implied, ...redis?.settings };
    return Object.entries(settings).map(([name, value]) => ({ node, name, value }));
  });
  return [...Map.groupBy(all, ({ name }) => name)].flatMap(([name, reports]) => {
    const byValue = Map.groupBy(reports, ({ value }) => value);
    const setting = named(name as SettingKey);
    const message = `warning: The nodes differ in ${setting}: ${sidesOf(byValue)}. Use one value.`;
    return byValue.size > 1 ? note(message) : [];
  });
}

function warningsOf(resources: NodeResources): string[] {
  const { memory } = resources;
  return [
    memory !== undefined && isHigh(memory) && memoryWarning(memory),
    isDiskHigh(resources) &&
      `The data takes over ${100 * DISK_HIGH}% of the disk space that it can use; at 100%, ` +
        "writes that add data are refused. Delete keys, or give the disk more space.",
    hasManyTombstones(resources) &&
      `Tombstones take over a tenth of ${named("MAX_MEMORY")}. Start the nodes that are down, or ` +
        `lower ${named("TOMBSTONE_MAX_BYTES")}.`,
    ...delayWarnings(resources),
  ].filter((warning) => warning !== false);
}

function delayWarnings({ disk, stalls }: NodeResources): (string | false)[] {
  if (stalls?.memoryShortage !== undefined) return [stalls.memoryShortage];
  return [
    disk?.slow === true && "The disk is slow, which delays writes. Check or replace it.",
    (stalls?.longestMs ?? 0) >= STALL_LONG_MS &&
      "The process stalled for over a second, which can cause an election. Check the machine's " +
        `CPU, swap and disk, and look for slow commands with ${kvnodeAtNode("top")}.`,
  ];
}

function memoryWarning(memory: MemoryStatus): string {
  // Writes may have been refused already, because a large one is refused before usage reaches 100%.
  const refused = memory.refusedWrites > 0 ? "Some writes have been refused. " : "";
  const { usedBytes, cacheBytes, eviction } = memory;
  const what = cacheBytes === undefined ? "Memory" : "Memory that can't be evicted";
  const effect =
    eviction === "none" || cacheBytes !== undefined
      ? "writes that add data are refused"
      : "keys with a TTL are evicted, or writes are refused if there are none";
  // Evictable data does not count, because a node that evicts always stays just below its limit.
  const state =
    percentOf({ ...memory, usedBytes: usedBytes - (cacheBytes ?? 0) }) >= 100
      ? `${named("MAX_MEMORY")} is reached, so ${effect}.`
      : `${what} is above ${100 * MEMORY_HIGH}% of ${named("MAX_MEMORY")}; at 100%, ${effect}.`;
  const usage = kvnodeAtNode("usage");
  return `${state} ${refused}Find keys to delete with ${usage}, or raise the limit.`;
}

export function percentOf({ usedBytes, limitBytes }: MemoryStatus): number {
  return Math.round((100 * usedBytes) / limitBytes);
}

/**
 * Whether memory usage is high. Evictable data does not count: a cache is meant to fill the memory.
 */
export function isHigh({ usedBytes, cacheBytes = 0, limitBytes }: MemoryStatus): boolean {
  return usedBytes - cacheBytes > MEMORY_HIGH * limitBytes;
}

export function isDiskHigh({ diskRoom }: NodeResources): boolean {
  if (diskRoom === undefined) return false;
  return diskRoom.usedBytes > DISK_HIGH * (diskRoom.usedBytes + diskRoom.roomBytes);
}

export function hasManyTombstones({ memory, tombstoneBytes = 0 }: NodeResources): boolean {
  return memory !== undefined && tombstoneBytes > TOMBSTONES_HIGH * memory.limitBytes;
}
