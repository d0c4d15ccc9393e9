/** What `kvnode status` shows for groups and clusters alike: the table of resources, and notes. */

import { duration, size } from "#base/text/words.ts";
import type { MemoryStatus } from "#core/contracts/api/memory.ts";
import type { Note } from "#core/contracts/api/overview.ts";
import type { StatusAnswer } from "#core/contracts/api/status.ts";
import {
  hasManyTombstones,
  isDiskHigh,
  isHigh,
  type NodeResources,
  percentOf,
  RESOURCE_FIELDS,
  STALL_LONG_MS,
} from "#server/diagnosis/resources.ts";
import { colors, printable, printLine, printNote, printTable } from "../io/output.ts";
import { wrapAroundCommands } from "../io/relayed-commands.ts";
import { transport } from "../nodes/transport.ts";

const HEADINGS = [
  "NODE",
  "MEMORY",
  "TOMBSTONES",
  "EVICTED",
  "REFUSED",
  "DISK ROOM",
  "COMMIT",
  "STALL",
  "RELEASE",
];

type Versioned = Pick<StatusAnswer, "release">;

export function releaseOf({ release = "before 0.8" }: Versioned): string {
  return release;
}

/** Prints the table after an empty line, unless no node reports these figures. */
export function printResources(nodes: readonly (NodeResources & Versioned)[]): void {
  const rows = nodes.flatMap((node) => (node.memory ? [rowOf(node, node.memory)] : []));
  if (rows.length === 0) return;
  printLine("");
  printTable(HEADINGS, rows);
}

function rowOf(resources: NodeResources & Versioned, memory: MemoryStatus): string[] {
  const { node, durable, tombstones = 0, tombstoneBytes = 0, disk, diskRoom, stalls } = resources;
  const { limitBytes, evictedKeys, refusedWrites } = memory;
  const share = `${percentOf(memory)}% of ${size(limitBytes)}`;
  const longestMs = stalls?.longestMs ?? 0;
  return [
    node,
    highlight(isHigh(memory), share),
    highlight(
      hasManyTombstones(resources),
      tombstones === 0 ? "0" : `${tombstones} (${size(tombstoneBytes)})`,
    ),
    String(evictedKeys),
    String(refusedWrites + (diskRoom?.refusedWrites ?? 0)),
    diskRoom ? highlight(isDiskHigh(resources), size(diskRoom.roomBytes)) : "-",
    durable && disk ? highlight(disk.slow, duration(disk.commitMs)) : "no disk",
    longestMs === 0 ? "none" : highlight(longestMs >= STALL_LONG_MS, duration(longestMs)),
    releaseOf(resources),
  ];
}

function highlight(needsAttention: boolean, text: string): string {
  return needsAttention ? colors.yellow(text) : text;
}

/** The figures for `--json`. They are null if the node did not report them. */
export function resourcesJson(node?: NodeResources & Versioned): Record<string, unknown> {
  const figures = RESOURCE_FIELDS.map((field) => [field, node?.[field] ?? null]);
  return { ...Object.fromEntries(figures), release: node ? releaseOf(node) : null };
}

const WIDTH_MAX = 100;

/** Prints each command on a line of its own, so that it can be copied. */
export function printNotes(notes: readonly Note[]): void {
  if (notes.length > 0 && process.stderr.isTTY) printNote("");
  for (const { message, commands } of notes) {
    printNote(wrapped(message), colors.yellow);
    for (const command of commands) printNote(`  ${command}`);
  }
  if (transport().hasToken && notes.some(({ commands }) => commands.length > 0)) {
    printNote("The suggested commands need a token with the role admin.");
  }
}

/** Wraps a note for a terminal. In a pipe, it stays on one line for `grep`. */
function wrapped(message: string): string {
  const { isTTY, columns } = process.stderr;
  if (!isTTY) return message;
  return wrapAroundCommands(printable(message), Math.min(columns || WIDTH_MAX, WIDTH_MAX));
}
