/** The settings that follow from Redis's limits on memory, sizes and time. */

import { VALUE_BYTES_MAX } from "#base/encoding/value-bytes.ts";
import { REDIS_POLICIES } from "#base/keyspace/eviction.ts";
import { formatBytes, readBytes, roundBytes } from "#base/text/bytes.ts";
import { toDataBytes, toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { SCRIPT_MS_MAX } from "../../config/limits.ts";
import {
  type AvailableMemory,
  availableMemory,
  CONTAINER_BYTES_MIN,
  containerFor,
  defaultOf,
  shortageOf,
  VALUE_SHARE,
} from "../../config/max-memory.ts";
import type { Parsed } from "../../config/values.ts";
import type { Values } from "./read.ts";
import type { Variables } from "./variables.ts";

/**
 * Redis's default `busy-reply-threshold`, and the shortest script timeout here. At the threshold,
 * Redis only starts to reply BUSY, so a lower value must not abort scripts sooner.
 */
export const SCRIPT_MS = 5_000;
/** The threshold that turns the slow log off, because no request takes this long. */
const NEVER_SLOW_MS = 3_600_000;

/** Adds a sentence to `notes` for each value that can't be kept exactly. */
export function limitsOf(values: Values, available: AvailableMemory, notes: string[]): Parsed {
  const { maxmemory, maxclients, "maxmemory-policy": policy } = values;
  const { "proto-max-bulk-len": valueBytes, "slowlog-log-slower-than": slowUs } = values;
  const scriptMs = values["busy-reply-threshold"];
  const limits: Parsed = {};
  // Skip this note if memory is so short that `shortageOf` causes its own warning.
  if (available.bytes < CONTAINER_BYTES_MIN && shortageOf(available) === undefined) {
    notes.push(
      `A busy node may be killed, because ${available.source} is only ` +
        `${roundBytes(available.bytes)}: provide at least ${roundBytes(CONTAINER_BYTES_MIN)}.`,
    );
  }
  if (maxmemory) limits.MAX_MEMORY = memoryFor(maxmemory, available, notes);
  if (maxclients !== undefined) limits.MAX_CONNECTIONS = maxclients;
  if (slowUs !== undefined) limits.SLOWLOG_THRESHOLD = slowUs < 0 ? NEVER_SLOW_MS : slowUs / 1_000;
  if (scriptMs !== undefined) limits.SCRIPT_TIMEOUT = scriptTimeoutOf(scriptMs);
  if (valueBytes) limits.MAX_VALUE_BYTES = Math.min(valueBytes, VALUE_BYTES_MAX);
  if (valueBytes && valueBytes > VALUE_BYTES_MAX) {
    notes.push(`proto-max-bulk-len is lowered to the maximum, ${formatBytes(VALUE_BYTES_MAX)}.`);
  }
  if (policy !== undefined) limits.EVICTION = policy.nearest;
  if (policy !== undefined && REDIS_POLICIES[policy.nearest] !== policy.name) {
    notes.push(`${policy.name} becomes the nearest policy, ${REDIS_POLICIES[policy.nearest]}.`);
  }
  return limits;
}

export function scriptTimeoutOf(thresholdMs: number): number {
  return Math.min(SCRIPT_MS_MAX, Math.max(SCRIPT_MS, thresholdMs || SCRIPT_MS_MAX));
}

/**
 * Returns the limits for the process of a single node, where `maxmemory` limits only the data.
 * MAX_MEMORY is left out, unless `maxmemory` needs more memory than KVNODE_MAX_MEMORY allows.
 */
export function processLimitsOf(limits: Parsed, own: Variables): Parsed {
  const { MAX_MEMORY: neededBytes = 0, ...others } = limits;
  if (own.MAX_MEMORY === undefined) return others;
  return neededBytes > (readBytes(own.MAX_MEMORY) ?? 0) ? limits : others;
}

/**
 * Returns a single node's default MAX_VALUE_BYTES, which is a share of the process's memory. It
 * does not depend on `maxmemory`, which limits only the data.
 */
export function valueLimitOf({ MAX_MEMORY = "" }: Variables, available = availableMemory()) {
  const memoryBytes = readBytes(MAX_MEMORY) || defaultOf(available).bytes;
  const bytes = Math.min(VALUE_BYTES_MAX, Math.ceil(VALUE_SHARE * memoryBytes));
  return { MAX_VALUE_BYTES: String(bytes) };
}

function memoryFor(dataBytes: number, available: AvailableMemory, notes: string[]): number {
  const wanted = toProcessBytes(dataBytes);
  const allowed = defaultOf(available).bytes;
  if (wanted <= allowed) return wanted;
  const needed = containerFor(wanted);
  notes.push(
    `maxmemory is lowered to ${roundBytes(toDataBytes(allowed))}, because ${available.source} is ` +
      `${roundBytes(available.bytes)}: provide ${roundBytes(needed)} to keep it.`,
  );
  return allowed;
}
