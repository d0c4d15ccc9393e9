/**
 * The record of a request that has an idempotency key. It is an entry in the same batch as the
 * request's writes, so any later leader has either both or neither.
 */
import { INJECTED_BUG } from "../api/injected-bug.ts";
import type { Downtime } from "../api/proposer.ts";
import type { Entry } from "../entries/entry.ts";
import { INTERNAL_PREFIX } from "../entries/internal-keys.ts";
import { fromJson, toJson } from "../entries/value.ts";
import type { Version } from "../entries/version.ts";
import { absent, type DraftResult, OWN_VERSION } from "./results.ts";

/** How long a record is kept if memory allows. */
export const REMEMBERED_MS = 600_000;
/** The minimum time that a record is kept. */
export const REMEMBERED_MS_MIN = 60_000;
/**
 * The maximum number of records. Each takes about 200 bytes plus the values that its batch read.
 */
export const REMEMBERED_MAX = 500_000;

const PREFIX = `${INTERNAL_PREFIX}once/`;

/** A request that was applied, or that never will be. */
export type RequestRecord<Result = DraftResult> =
  | {
      readonly fingerprint: string;
      readonly results: readonly Result[];
      /** Whether the request wrote anything. Its writes have this entry's version. */
      readonly wrote: boolean;
      /** How many followers had to acknowledge it. */
      readonly required: number;
    }
  | { readonly void: true };

/** A result in a record's JSON, which is part of the stored format. */
interface StoredResult extends Omit<DraftResult, "type" | "version"> {
  readonly raw?: true;
  readonly version: Version | null | "own";
}

/** Returns the internal key that holds the record for this idempotency key. */
export function recordKeyOf(idempotencyKey: string): string {
  return PREFIX + idempotencyKey;
}

export function isRecordKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/**
 * Returns the time by which records age: the group clock without downtime. A client cannot retry
 * while the group is down, so its record must still be there afterward.
 */
export function requestClockMs(clockMs: number, downtime: Downtime): number {
  return INJECTED_BUG === "downtime-ages-records" ? clockMs : clockMs - downtime.totalMs;
}

/** Returns when the recorded request was applied, in ms by the request clock. */
export function recordedMs({ expiresAtMs = 0 }: Entry): number {
  return expiresAtMs - REMEMBERED_MS;
}

export function encodeRecord(record: RequestRecord): string {
  if ("void" in record) return JSON.stringify(record);
  const results = record.results.map(
    ({ type, ...result }): StoredResult => ({
      ...result,
      ...(result.value !== undefined && toJson({ value: result.value, type })),
      version: result.version === OWN_VERSION ? "own" : result.version,
      tombstone: result.tombstone === OWN_VERSION ? undefined : result.tombstone,
    }),
  );
  return JSON.stringify({ ...record, results });
}

export function decodeRecord(text: string): RequestRecord {
  const record: RequestRecord<StoredResult> = JSON.parse(text);
  if ("void" in record) return record;
  const results = record.results.map(
    ({ raw, value, version, ...result }): DraftResult => ({
      ...absent(result.key),
      ...result,
      ...(value !== undefined && fromJson({ value, ...(raw && { raw }) })),
      version: version === "own" ? OWN_VERSION : version,
    }),
  );
  return { ...record, results };
}
