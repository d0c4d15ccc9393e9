/** The defaults of MAX_MEMORY and of the buffers that must fit within it. */

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { posix } from "node:path";
import { attempt } from "#base/attempt.ts";
import { minOf } from "#base/structures/arrays.ts";
import { roundBytes } from "#base/text/bytes.ts";
import { MEMORY_BYTES_MIN } from "./limits.ts";
import { SETTINGS } from "./table.ts";
import type { Parsed } from "./values.ts";

const MIB = 1024 ** 2;
/**
 * The default MAX_MEMORY, as a share of the available memory. A process may exceed MAX_MEMORY by a
 * quarter, and must still fit.
 */
const DEFAULT_PERCENT = 70;
/**
 * The least memory to recommend for a container: the lowest MAX_MEMORY, plus what a process may use
 * beyond that limit.
 */
export const CONTAINER_BYTES_MIN = 256 * MIB;
/** With a MAX_MEMORY below this size, the default buffer sizes shrink in proportion. */
const PLENTIFUL_BYTES = 1024 * MIB;
/**
 * The default size limit of a value is at most this share of MAX_MEMORY, because a node holds
 * several copies of a value while it receives and replicates it.
 */
export const VALUE_SHARE = 1 / 32;

/**
 * Computes MAX_MEMORY and the limits that depend on it. `available` is called only if MAX_MEMORY is
 * not set.
 */
export function resolveMemory(parsed: Parsed, available: () => AvailableMemory = availableMemory) {
  const given = parsed.MAX_MEMORY;
  const { bytes, note } = given === undefined ? defaultOf(available()) : { bytes: given, note: "" };
  const scaled = (plentiful: number) =>
    Math.floor(Math.min(1, bytes / PLENTIFUL_BYTES) * plentiful);
  return {
    settings: {
      maxMemoryBytes: bytes,
      maxValueBytes:
        parsed.MAX_VALUE_BYTES ??
        Math.min(SETTINGS.MAX_VALUE_BYTES.default, Math.floor(bytes * VALUE_SHARE)),
      pendingBytes: parsed.PENDING_BYTES ?? scaled(SETTINGS.PENDING_BYTES.default),
      linkQueueBytes: parsed.LINK_QUEUE_BYTES ?? scaled(SETTINGS.LINK_QUEUE_BYTES.default),
    },
    notes: { MAX_MEMORY: note },
  };
}

/**
 * Returns the default MAX_MEMORY, with a note for the startup log. In a very small container, the
 * default is raised to the minimum: a limit that the user did not set must not prevent a start.
 */
export function defaultOf({ bytes, source }: AvailableMemory): { bytes: number; note: string } {
  const share = Math.floor((bytes * DEFAULT_PERCENT) / 100 / MIB) * MIB;
  return share >= MEMORY_BYTES_MIN
    ? { bytes: share, note: ` (${DEFAULT_PERCENT}% of ${source})` }
    : { bytes: MEMORY_BYTES_MIN, note: ` (the minimum; ${DEFAULT_PERCENT}% of ${source} is less)` };
}

/** Returns how much memory must be available for the default MAX_MEMORY to reach `limitBytes`. */
export function containerFor(limitBytes: number): number {
  return Math.ceil((Math.ceil(limitBytes / MIB) * MIB * 100) / DEFAULT_PERCENT);
}

/** Returns the word that messages use for what needs more memory: the machine or the container. */
export function hostOf({ source }: AvailableMemory): string {
  return source === "physical memory" ? "machine" : "container";
}

/** Returns a warning if even the lowest MAX_MEMORY exceeds the available memory. */
export function shortageOf(available: AvailableMemory): string | undefined {
  if (available.bytes >= MEMORY_BYTES_MIN) return undefined;
  return (
    `The ${hostOf(available)} has only ${roundBytes(available.bytes)} of memory, so the node ` +
    `stalls and may be killed; give it at least ${roundBytes(CONTAINER_BYTES_MIN)}.`
  );
}

export interface AvailableMemory {
  readonly bytes: number;
  readonly source: "the cgroup limit" | "physical memory";
}

/** Returns the lowest limit of this process's cgroup and its ancestors, or else physical memory. */
export function availableMemory(root = "/", physicalBytes = totalmem()): AvailableMemory {
  const limits = limitFiles(root).map((file) => Number.parseInt(read(root, file), 10));
  // Without a limit, cgroup v2 says "max" and cgroup v1 has a huge number.
  const bytes = minOf([physicalBytes, ...limits.filter((limit) => limit > 0)]);
  return { bytes, source: bytes < physicalBytes ? "the cgroup limit" : "physical memory" };
}

/**
 * The files that may hold a limit, from the process's own cgroup up to the mount point. In a
 * container, the mount point is often the cgroup itself, and the deeper paths do not exist.
 */
function limitFiles(root: string): string[] {
  return read(root, "/proc/self/cgroup")
    .split("\n")
    .flatMap((line) => {
      const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
      if (controllers === undefined || path === undefined) return [];
      if (controllers === "") {
        // Above `memory.high` the kernel throttles the process, which its peers see as a failure.
        const files = (at: string) =>
          ["max", "high"].map((it) => `/sys/fs/cgroup${at}/memory.${it}`);
        return ancestors(path).flatMap(files);
      }
      if (!controllers.split(",").includes("memory")) return [];
      return ancestors(path).map((at) => `/sys/fs/cgroup/memory${at}/memory.limit_in_bytes`);
    });
}

function ancestors(path: string): string[] {
  return path === "/" ? [path] : [path, ...ancestors(posix.dirname(path))];
}

/** Returns "" for a file that is missing, as all of them are on other systems than Linux. */
function read(root: string, file: string): string {
  return attempt(() => readFileSync(posix.join(root, file), "utf8")) ?? "";
}
