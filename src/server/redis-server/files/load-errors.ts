/** Why a node can't hold what Redis's files have, and what its operator can do about it. */
import { moreProcessMemory, named } from "#base/terms.ts";
import { VALUE_BYTES_MAX } from "#base/value-bytes.ts";
import { RedisFileError, type UnsupportedRecord } from "../../redis-files/records.ts";

const SHOWN_KEY_BYTES = 512;

export function noRoom(): RedisFileError {
  return new RedisFileError(
    "has more data than fits in memory",
    `${moreProcessMemory()}, or if it is only a cache, set maxmemory and maxmemory-policy ` +
      "allkeys-lru",
  );
}

export function unsupported(record: Omit<UnsupportedRecord, "kind">): RedisFileError {
  const { db, key, reason, valueBytes = Number.POSITIVE_INFINITY } = record;
  const shown = Buffer.from(key ?? "", "latin1").toString("utf8", 0, SHOWN_KEY_BYTES);
  const what = key === undefined ? "data" : `the key ${JSON.stringify(shown)} in database ${db}`;
  // Other keys may be larger, so it names the maximum. A plain number suits either syntax.
  const advice =
    valueBytes <= VALUE_BYTES_MAX
      ? `raise ${named("MAX_VALUE_BYTES")} to ${VALUE_BYTES_MAX}, or remove the key with Redis`
      : "no setting allows it, so remove it with Redis first";
  return new RedisFileError(`has ${what} that kvnode can't hold (${reason})`, advice);
}
