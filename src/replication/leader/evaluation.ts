/**
 * Evaluates a transaction: first its preconditions, then its operations in order. This file is
 * pure: it reads entries and returns the values to write and the results.
 *
 * An expired key counts as absent, even if its entry is still stored.
 */

import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type {
  Condition,
  Failure,
  Operation,
  Result,
  Transaction,
  TransactionAnswer,
} from "../../api/transaction.ts";
import { TOUCHED_BYTES_MAX, touchesTooMuch } from "../../api/transaction.ts";
import { type KvError, refusal } from "../../base/errors.ts";
import { digitsOf } from "../../base/long-double.ts";
import { isSameJson } from "../../base/same-json.ts";
import { utf8Length } from "../../base/utf8.ts";
import { toBytes } from "../../base/value-bytes.ts";
import type { Entry } from "../../entries/entry.ts";
import { seal, unseal } from "../../entries/sealed-value.ts";
import { formatVersion, type Version } from "../../entries/version.ts";
import { ABSENT, apply, type Draft, expiryField } from "./operations.ts";
import type { Acknowledged } from "./quorum-race.ts";

/**
 * Limit on the digits of all decimals that one transaction adds. `1e4000` is short to send but long
 * to add.
 */
const DECIMAL_DIGITS_MAX = 1_000_000;

/** A transaction that its quorum has acknowledged. */
export interface Decided {
  /** Undefined if nothing was written. */
  readonly written: Acknowledged | undefined;
  readonly evaluation: Evaluation;
}

/** A result whose version is not assigned yet. */
export type DraftResult = Omit<Result, "version"> & Pick<Draft, "version">;

export interface Evaluation {
  /** The encoded values to write, by key; undefined deletes the key. */
  readonly writes: ReadonlyMap<string, string | undefined>;
  readonly results: readonly DraftResult[];
  /** Set if the request was already applied: its original version and write quorum. */
  readonly before?: { readonly version: Version | null; readonly required: number };
  /** Only internal entries are written, so the client gets no version. */
  readonly unseen?: true;
}

/**
 * Throws `condition_failed` or `invalid_request` if the transaction must not be applied. `current`
 * returns a key's entry, and `clockMs` is the group clock.
 */
export function evaluate(
  { conditions, operations, lenient }: Transaction,
  current: (key: string) => Entry | undefined,
  clockMs: number,
): Evaluation {
  const drafts = new Map<string, Draft>();
  const written = new Map<string, string | undefined>();
  const read = (key: string): Draft => {
    let draft = drafts.get(key);
    if (draft === undefined) {
      draft = draftOf(current(key), clockMs);
      drafts.set(key, draft);
    }
    return draft;
  };
  const write = (key: string, draft: Draft): Draft => {
    drafts.set(key, draft);
    written.set(key, textOf(draft));
    return draft;
  };
  for (const condition of conditions) {
    const draft = read(condition.key);
    if (!holds(condition, draft)) {
      throw conditionFailed(condition.key, draft);
    }
  }
  let skippedUpTo = -1;
  let touchedBytes = 0;
  let digits = 0;
  const touch = ({ value = "" }: Draft): void => {
    touchedBytes += utf8Length(value);
    if (touchedBytes > TOUCHED_BYTES_MAX) {
      throw touchesTooMuch();
    }
  };
  const results = operations.map((operation, index): DraftResult => {
    const { key } = operation;
    const before = read(key);
    if (operation.do === "addDecimal") {
      digits += digitsOf(before.value ?? "") + digitsOf(operation.by);
      if (digits > DECIMAL_DIGITS_MAX) {
        throw refusal("too_large", "These numbers have over a million digits; add fewer at once.");
      }
    }
    const after = index <= skippedUpTo ? "skipped" : apply(operation, before, clockMs);
    if (lenient && operation.do !== "test" && after !== "skipped") {
      // A failed operation has also processed the value.
      touch(typeof after === "string" ? before : after);
    }
    if (typeof after === "string") {
      if (!lenient) {
        throw notAdded(key, after);
      }
      skippedUpTo = Math.max(skippedUpTo, index + (operation.do === "test" ? operation.guards : 0));
      return { key, value: undefined, version: null, failed: after };
    }
    return resultOf(operation, before, after === before ? after : write(key, after), clockMs);
  });
  return { writes: written, results };
}

/** Returns the keys whose current entries determine the transaction's outcome. */
export function keysRead({ conditions, operations }: Transaction): string[] {
  const decisive = operations.filter((operation) => operation.do !== "put" || operation.keepsTtl);
  if (INJECTED_BUG === "decided-on-uncommitted") {
    return [];
  }
  return [...conditions, ...(INJECTED_BUG === "read-in-batch" ? [] : decisive)].map(
    ({ key }) => key,
  );
}

function draftOf(entry: Entry | undefined, clockMs: number): Draft {
  if (entry?.value === undefined) {
    return ABSENT;
  }
  const { value, epoch, sequence, expiresAtMs, raw } = unseal(entry);
  if (expiresAtMs !== undefined && expiresAtMs <= clockMs) {
    return ABSENT;
  }
  return { value, version: { epoch, sequence }, ...expiryField(expiresAtMs), ...(raw && { raw }) };
}

function textOf({ value, version, ...head }: Draft): string | undefined {
  if (value === undefined) {
    return undefined;
  }
  return seal(value, { ...head, ...(version === "own" || version === null ? {} : { version }) });
}

function shownOf({ value, version, expiresAtMs, raw }: Draft, clockMs: number) {
  const left = expiresAtMs === undefined ? {} : { ttlMs: Math.max(0, expiresAtMs - clockMs) };
  return { value, version, ...(raw && { raw }), ...left };
}

function holds(condition: Condition, draft: Draft): boolean {
  const { version, versionIn, versionNotIn, exists, value } = condition;
  const isPresent = draft.value !== undefined;
  const isAmong = (versions: readonly string[]) =>
    isPresent && versions.includes(versionText(draft) ?? "");
  return (
    (exists === undefined || exists === isPresent) &&
    (version === undefined || (isPresent && versionText(draft) === version)) &&
    (versionIn === undefined || isAmong(versionIn)) &&
    (versionNotIn === undefined || !isAmong(versionNotIn)) &&
    (value === undefined || (isPresent && !draft.raw && isSameJson(draft.value ?? "", value)))
  );
}

function resultOf({ do: does, key }: Operation, before: Draft, after: Draft, clockMs: number) {
  const shown = { key, ...shownOf(after, clockMs) };
  if (does === "delete") {
    return { ...shown, existed: before.value !== undefined };
  }
  if (does === "append") {
    // Return the length in bytes, so that the whole value is not sent back to a forwarding node.
    const bytes = toBytes(after.value ?? "", after.raw);
    const length = typeof bytes === "string" ? utf8Length(bytes) : bytes.length;
    return { key, version: after.version, value: String(length) };
  }
  return does === "put" || does === "test" ? { ...shown, value: undefined } : shown;
}

/** In a transaction that is not lenient, only an `add` can fail. */
function notAdded(key: string, failure: Failure): KvError {
  const message =
    failure === "overflow"
      ? "The sum would exceed 2^53 and lose precision; nothing was added."
      : "The key's value is not an integer, so nothing can be added to it; store an integer " +
        "there first.";
  return refusal("invalid_request", message, { key });
}

function conditionFailed(key: string, draft: Draft): KvError {
  const { value, raw } = draft;
  const isPresent = value === undefined ? {} : { [raw ? "base64" : "value"]: JSON.parse(value) };
  const what =
    value === undefined ? "there is no such key" : `its current version is ${versionText(draft)}`;
  return refusal(
    "condition_failed",
    `The condition on the key failed: ${what}. Nothing was changed; read the key and try again.`,
    { key, version: versionText(draft), ...isPresent },
  );
}

/** Formats the version for clients; null if the key has none. */
function versionText({ version }: Draft): string | null {
  return version === null || version === "own" ? null : formatVersion(version);
}

/** Fills in the version that the transaction was assigned. */
function withVersion(result: DraftResult, own: Version | null): Result {
  const { version } = result;
  return { ...result, version: version === "own" ? own : version };
}

/** Builds the client's response to a committed transaction. */
export function answerOf({ written, evaluation }: Decided): TransactionAnswer {
  const { before, unseen } = evaluation;
  const isWritten = written !== undefined && !unseen;
  const own = isWritten ? versionOf(written.entry) : (before?.version ?? null);
  const required = written?.required ?? before?.required ?? 0;
  const acks = written?.acks ?? required;
  const results = evaluation.results.map((result) => withVersion(result, own));
  return { version: own, results, acks, required };
}

function versionOf({ epoch, sequence }: Entry): Version {
  return { epoch, sequence };
}
