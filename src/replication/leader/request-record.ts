/**
 * The record of a request that has an idempotency key. It is an entry in the same batch as the
 * request's writes, so any later leader has either both or neither.
 */
import type { Transaction } from "../../api/transaction.ts";
import { refusal } from "../../base/errors.ts";
import type { Entry } from "../../entries/entry.ts";
import { INTERNAL_PREFIX } from "../../entries/internal-keys.ts";
import { seal, unseal } from "../../entries/sealed-value.ts";
import type { Version } from "../../entries/version.ts";
import type { DraftResult, Evaluation } from "./evaluation.ts";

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
type RequestRecord =
  | {
      readonly fingerprint: string;
      readonly results: readonly DraftResult[];
      /** Whether the request wrote anything. Its writes have this entry's version. */
      readonly wrote: boolean;
      /** How many followers had to acknowledge it. */
      readonly required: number;
    }
  | { readonly void: true };

/** Returns the internal key that holds the record for this idempotency key. */
export function recordKeyOf(idempotencyKey: string): string {
  return PREFIX + idempotencyKey;
}

export function isRecordKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/** Encodes a record that expires `REMEMBERED_MS` after `clockMs` by the group clock. */
export function recordOf(record: RequestRecord, clockMs: number): string {
  return seal(JSON.stringify(record), { expiresAtMs: Math.ceil(clockMs + REMEMBERED_MS) });
}

/** Returns when the recorded request was applied, in ms by the group clock. */
export function recordedMs(entry: Entry): number {
  return (unseal(entry).expiresAtMs ?? 0) - REMEMBERED_MS;
}

/**
 * Returns the original result of a request that was already applied, or undefined. Throws if the
 * idempotency key belongs to a different request or to one that was declared void.
 */
export function answerAgain(
  entry: Entry | undefined,
  { once }: Transaction,
): Evaluation | undefined {
  const known = readRecord(entry);
  if (known === undefined || once === undefined) {
    return undefined;
  }
  if ("void" in known) {
    throw refusal(
      "settled_void",
      "POST /settle has declared this request void, so it was not applied; to apply it, " +
        "send it again with a new Idempotency-Key.",
    );
  }
  if (known.fingerprint !== once.fingerprint) {
    throw refusal(
      "key_reused",
      "This Idempotency-Key belongs to another request; use a new key for each request.",
    );
  }
  const { results, required } = known;
  return { writes: new Map(), results, before: { version: versionOf(entry, known), required } };
}

/** Decodes the record in this entry, if there is one. */
export function readRecord(entry: Entry | undefined): RequestRecord | undefined {
  return entry?.value === undefined ? undefined : JSON.parse(unseal(entry).value ?? "null");
}

/** Returns the version that a recorded request wrote, or null if it wrote nothing. */
export function versionOf(
  entry: Entry | undefined,
  record: RequestRecord | undefined,
): Version | null {
  if (entry === undefined || record === undefined || "void" in record || !record.wrote) {
    return null;
  }
  const { epoch, sequence } = unseal(entry);
  return { epoch, sequence };
}
