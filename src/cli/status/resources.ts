/** The table of memory, disks and stalls in `kvnode status`. */
import type { MemoryStatus } from "../../api/memory.ts";
import { duration, size } from "../../base/words.ts";
import {
  hasManyTombstones,
  isHigh,
  type NodeResources,
  percentOf,
  RESOURCE_FIELDS,
  STALL_LONG_MS,
} from "../../diagnosis/resources.ts";
import { colors, printLine, printTable } from "../output.ts";

const HEADINGS = ["NODE", "MEMORY", "TOMBSTONES", "EVICTED", "REFUSED", "COMMIT", "STALL"];

/** Prints the table after an empty line, unless no node reports these figures. */
export function printResources(nodes: readonly NodeResources[]): void {
  const rows = nodes.flatMap((node) => (node.memory ? [rowOf(node, node.memory)] : []));
  if (rows.length === 0) return;
  printLine("");
  printTable(HEADINGS, rows);
}

function rowOf(resources: NodeResources, memory: MemoryStatus): string[] {
  const { node, durable, tombstones = 0, tombstoneBytes = 0, disk, stalls } = resources;
  const { limitBytes, evictedKeys, refusedWrites } = memory;
  const share = `${percentOf(memory)}% of ${size(limitBytes)}`;
  const longestMs = stalls?.longestMs ?? 0;
  return [
    node,
    mark(isHigh(memory), share),
    mark(
      hasManyTombstones(resources),
      tombstones === 0 ? "0" : `${tombstones} (${size(tombstoneBytes)})`,
    ),
    String(evictedKeys),
    String(refusedWrites),
    durable && disk ? mark(disk.slow, duration(disk.commitMs)) : "no disk",
    longestMs === 0 ? "none" : mark(longestMs >= STALL_LONG_MS, duration(longestMs)),
  ];
}

function mark(needsAttention: boolean, text: string): string {
  return needsAttention ? colors.yellow(text) : text;
}

/** The figures for `--json`. They are null if the node did not report them. */
export function resourcesJson(node: NodeResources | undefined): Record<string, unknown> {
  return Object.fromEntries(RESOURCE_FIELDS.map((field) => [field, node?.[field] ?? null]));
}
