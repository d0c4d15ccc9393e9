/** Why a node can't hold what Redis's files have, and what its operator can do about it. */

import { VALUE_BYTES_MAX } from "#base/encoding/value-bytes.ts";
import { KvError } from "#base/errors.ts";
import { roundBytes } from "#base/text/bytes.ts";
import { moreProcessMemory, named } from "#base/text/terms.ts";
import { shellWord } from "#base/text/words.ts";
import { availableMemory, hostOf } from "../../config/max-memory.ts";
import { describeKey, RedisFileError, type UnsupportedRecord } from "../../redis-files/records.ts";
import { limitsFor, type Shortage, type SwitchSizes } from "./load-limits.ts";
import type { ConsentPaths } from "./survey.ts";

const MIB = 1024 ** 2;

export function isOutOfMemory(error: unknown): boolean {
  return error instanceof KvError && error.code === "out_of_memory";
}

/** The error for keys that may not be dropped, and that the process can't hold. */
export function noRoom(sizes?: SwitchSizes): RedisFileError {
  return new RedisFileError(
    "has more data than fits in memory",
    `${moreProcessMemory()}, or if it is only a cache, set maxmemory and maxmemory-policy ` +
      `allkeys-lru${sizes ? `. All keys fit if you ${howToFit(sizes)}` : ""}`,
  );
}

interface RefusedSwitch extends SwitchSizes, ConsentPaths {
  readonly limitBytes: number;
}

/** The error for a switch after which the node would evict keys sooner than Redis. */
export function wouldEvict(
  shortage: Shortage,
  { limitBytes, dropPath, tightPath, ...sizes }: RefusedSwitch,
): RedisFileError {
  const advice = howToFit(sizes);
  const limit = `kvnode's limit of ${roundBytes(limitBytes)}`;
  if (shortage === "room") {
    const effect = "the node would evict keys that Redis may have had room for";
    return orDrop(new RedisFileError(`does not fit in ${limit}, so ${effect}`, advice), dropPath);
  }
  return new RedisFileError(
    `leaves less than half of Redis's headroom below ${limit}, so the node would evict keys ` +
      "after much less growth than Redis",
    `${advice}. To accept that risk instead, run \`touch ${shellWord(tightPath)}\``,
  );
}

function howToFit(sizes: SwitchSizes): string {
  const { maxmemoryMib, containerMib } = limitsFor(sizes);
  const available = availableMemory();
  const ofHost =
    available.bytes < containerMib * MIB
      ? `, and give the ${hostOf(available)} at least ${containerMib}MiB of memory`
      : "";
  return `set maxmemory to at least ${maxmemoryMib}mb${ofHost}`;
}

/** Extends a load error with the command by which the operator accepts losing keys. */
export function orDrop({ problem, advice }: RedisFileError, dropPath: string): RedisFileError {
  return new RedisFileError(
    problem,
    `${advice}. To lose the keys that do not fit instead, run \`touch ${shellWord(dropPath)}\``,
  );
}

export function unsupported(record: Omit<UnsupportedRecord, "kind">): RedisFileError {
  const { db, key, reason, valueBytes = Number.POSITIVE_INFINITY } = record;
  const what = key === undefined ? "data" : describeKey(key, db);
  // Advise the maximum, because other keys may be larger than this one. A plain number is valid
  // both for the directive and for the variable.
  const advice =
    valueBytes <= VALUE_BYTES_MAX
      ? `raise ${named("MAX_VALUE_BYTES")} to ${VALUE_BYTES_MAX}, or remove the key with Redis`
      : "no setting allows it, so remove it with Redis first";
  return new RedisFileError(`has ${what} that kvnode can't hold (${reason})`, advice);
}
