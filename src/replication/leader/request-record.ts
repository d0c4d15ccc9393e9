/**
 * What the group remembers of a request that has an idempotency key, as an entry beside what the
 * request wrote: both are there or neither is, whoever leads next.
 */
import type { Transaction } from "../../api/transaction.ts";
import { refusal } from "../../base/errors.ts";
import type { Entry } from "../../entries/entry.ts";
import { INTERNAL_PREFIX } from "../../entries/internal-keys.ts";
import { seal, unseal } from "../../entries/sealed-value.ts";
import type { Version } from "../../entries/version.ts";
import type { DraftResult, Evaluation } from "./evaluation.ts";

/** How long a request is remembered where memory allows it. */
export const REMEMBERED_MS = 600_000;
/** How long each is remembered at least. */
export const REMEMBERED_MS_MIN = 60_000;
/** How many requests are remembered at most; about 200 bytes each, and what batches have read. */
export const REMEMBERED_MAX = 500_000;

const PREFIX = `${INTERNAL_PREFIX}once/`;

/** A request that was carried out, or that never will be. */
type RequestRecord =
  | {
      readonly fingerprint: string;
      readonly results: readonly DraftResult[];
      /** It has written something, under the version of this entry. */
      readonly wrote: boolean;
      /** How many followers had to confirm it. */
      readonly required: number;
    }
  | { readonly void: true };

/** Where the group remembers the request of this idempotency key. */
export function recordKeyOf(idempotencyKey: string): string {
  return PREFIX + idempotencyKey;
}

export function isRecordKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/** The text that remembers it until `REMEMBERED_MS` after `clockMs`, by the group's clock. */
export function recordOf(record: RequestRecord, clockMs: number): string {
  return seal(JSON.stringify(record), { expiresAtMs: Math.ceil(clockMs + REMEMBERED_MS) });
}

/** When the remembered request was carried out, by the group's clock in ms. */
export function recordedMs(entry: Entry): number {
  return (unseal(entry).expiresAtMs ?? 0) - REMEMBERED_MS;
}

/**
 * The answer to a request that was carried out before; undefined where it was not. Throws where the
 * key belongs to another request, or to one that was declared void.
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
      "POST /settle has declared this request void, so it is not carried out; send it anew with " +
        "another Idempotency-Key if it is still wanted.",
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

/** What the entry remembers; undefined where there is none. */
export function readRecord(entry: Entry | undefined): RequestRecord | undefined {
  return entry?.value === undefined ? undefined : JSON.parse(unseal(entry).value ?? "null");
}

/** The version of what a remembered request wrote; null where that was nothing. */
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
