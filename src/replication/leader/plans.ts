/**
 * Turns a request into the entries that a leader writes: the transaction's own writes, the record
 * of its idempotency key, and the group's metadata entry.
 */

import type { RequestId } from "../../api/idempotency-key.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type { Condition, InDoubtRequest, Settled, Transaction } from "../../api/transaction.ts";
import { refusal } from "../../base/errors.ts";
import type { Entry } from "../../entries/entry.ts";
import { METADATA_KEY, metadataOf, metadataToValue } from "../../entries/group-metadata.ts";
import type { Replica } from "../../entries/replica.ts";
import { type Evaluation, evaluate, keysRead } from "./evaluation.ts";
import { overloaded } from "./refusals.ts";
import {
  answerAgain,
  REMEMBERED_MAX,
  REMEMBERED_MS,
  readRecord,
  recordKeyOf,
  recordOf,
  versionOf,
} from "./request-record.ts";
import type { Plan } from "./transactions.ts";

/** If the stored group clock is older than this, the next transaction stores it again. */
const CLOCK_OLD_MS = 1_000;

export interface PlanParts {
  /** The last sequence number before this leader started. It has written all higher ones itself. */
  readonly begunAt: number;
  readonly replica: Replica;
  /** The group clock in ms. */
  readonly clockMs: () => number;
  /** How many followers must acknowledge a write. */
  readonly required: () => number;
  /** Throws `upgrade_first` while some member is too old to store transactions. */
  checkUpgraded(): void;
}

/** Plans a plain write that is queued behind a transaction. */
export function planWrite(key: string, value: string | undefined, beforeWrite?: () => void): Plan {
  return {
    keys: [key],
    reads: [],
    decide() {
      beforeWrite?.();
      return { writes: new Map([[key, value]]), results: [] };
    },
  };
}

/**
 * Plans a transaction, which returns its original response if it was already applied. It waits for
 * the metadata entry to commit, because a later leader without that entry would change the versions
 * of the transaction's writes.
 */
export function planTransaction(transaction: Transaction, parts: PlanParts): Plan {
  const { conditions, operations, once } = transaction;
  const record = once === undefined ? [] : recordKeysOf(once);
  return {
    keys: [...[...conditions, ...operations].map(({ key }) => key), ...record],
    reads: [...keysRead(transaction), ...record, METADATA_KEY],
    decide() {
      const { replica } = parts;
      const [recordKey] = record;
      if (recordKey !== undefined) {
        const again = answerAgain(findRecord(replica, record), transaction);
        if (again !== undefined) {
          return again;
        }
      }
      checkUnchanged(conditions, replica);
      const clockMs = parts.clockMs();
      const evaluation = evaluate(transaction, (key) => replica.get(key), clockMs);
      if (once === undefined || recordKey === undefined) {
        return completed(evaluation, parts);
      }
      checkRoom(replica);
      const { writes, results } = evaluation;
      const { fingerprint } = once;
      const wrote = writes.size > 0;
      const text = recordOf({ fingerprint, results, wrote, required: parts.required() }, clockMs);
      const remembered = new Map([...writes, [recordKey, text]]);
      return completed({ writes: remembered, results, ...(!wrote && { unseen: true }) }, parts);
    },
  };
}

/**
 * Plans `POST /settle`, which determines a request's final outcome. If there is no record of the
 * request, it is recorded as void, so that it can never be applied.
 */
export function planSettling(
  request: InDoubtRequest,
  parts: PlanParts,
): Plan & { outcome(): Settled } {
  const key = recordKeyOf(request.idempotencyKey);
  const keys = recordKeysOf(request);
  let outcome: Settled = { outcome: "unknown" };
  return {
    keys,
    reads: [...keys, METADATA_KEY],
    outcome: () => outcome,
    decide() {
      const { replica } = parts;
      const entry = findRecord(replica, keys);
      const record = readRecord(entry);
      const nothing: Evaluation = { writes: new Map(), results: [] };
      if (record !== undefined) {
        outcome =
          "void" in record
            ? { outcome: "void" }
            : { outcome: "applied", version: versionOf(entry, record) };
        return nothing;
      }
      const clockMs = parts.clockMs();
      if (mayBeForgotten(request, metadataOf(replica.get(METADATA_KEY)).forgottenMs, clockMs)) {
        return nothing;
      }
      checkRoom(replica);
      outcome = { outcome: "void" };
      return completed(
        { writes: new Map([[key, recordOf({ void: true }, clockMs)]]), results: [] },
        parts,
      );
    },
  };
}

/** Returns the keys that may hold the request's record. A new record uses the first. */
function recordKeysOf({ idempotencyKey, alias }: RequestId): string[] {
  return (alias === undefined ? [idempotencyKey] : [idempotencyKey, alias]).map(recordKeyOf);
}

/**
 * Earlier releases may have left a record under each spelling. The record of an applied request
 * wins.
 */
function findRecord(replica: Replica, keys: readonly string[]): Entry | undefined {
  const found = keys.map((key) => replica.get(key)).filter((entry) => entry?.value !== undefined);
  if (found.length < 2) {
    return found[0];
  }
  return found.find((entry) => !("void" in (readRecord(entry) ?? {}))) ?? found[0];
}

/**
 * A request's record may have been evicted if it was sent before the newest evicted request was
 * applied. If no record was ever evicted, its age is irrelevant. The group clock stops while no
 * node runs, so the request may even appear older than the clock.
 */
function mayBeForgotten({ ageMs }: InDoubtRequest, forgottenMs: number, clockMs: number): boolean {
  if (forgottenMs === 0) {
    return false;
  }
  if (ageMs === undefined) {
    return true;
  }
  return ageMs >= REMEMBERED_MS || clockMs - ageMs <= forgottenMs;
}

/**
 * Throws `condition_failed` if a key has changed, or if a relevant tombstone may have been dropped.
 */
function checkUnchanged(conditions: readonly Condition[], replica: Replica): void {
  let removed: ReadonlyMap<string, number> | undefined;
  for (const { key, unchangedSince } of conditions) {
    if (unchangedSince === undefined) {
      continue;
    }
    if (removed === undefined) {
      const { newest } = replica;
      const after = conditions.reduce(
        (least, each) => Math.min(least, each.unchangedSince ?? least),
        newest,
      );
      removed = new Map(replica.removed(after, newest).map((each) => [each.key, each.sequence]));
    }
    const removedAt =
      INJECTED_BUG === "removal-unseen" ? 0 : (removed.get(key) ?? replica.forgotten);
    const changedAt = replica.get(key)?.sequence ?? removedAt;
    if (changedAt > unchangedSince) {
      throw refusal("condition_failed", "The key may have changed; read it and try again.", {
        key,
      });
    }
  }
}

function checkRoom(replica: Replica): void {
  if (replica.internalKeys >= REMEMBERED_MAX) {
    throw overloaded(
      `${REMEMBERED_MAX} requests with an Idempotency-Key arrived within a minute`,
      "the number of partitions",
    );
  }
}

/**
 * Adds the metadata entry, which a group has from its first transaction on. It marks data that
 * older builds cannot handle: sealed values, and the versions that must survive an election for
 * preconditions to work.
 */
function completed(evaluation: Evaluation, parts: PlanParts): Evaluation {
  const { writes } = evaluation;
  const { replica } = parts;
  if (writes.size === 0) {
    return evaluation;
  }
  parts.checkUpgraded();
  const known = replica.get(METADATA_KEY);
  const clockMs = Math.max(1, parts.clockMs());
  const { clockMs: storedMs, forgottenMs } = metadataOf(known);
  // Replicate this leader's clock along with the expiry times; the next leader's may differ or be
  // stale.
  const isStored = known?.value !== undefined && known.sequence > parts.begunAt;
  if (isStored && clockMs - storedMs < CLOCK_OLD_MS) {
    return evaluation;
  }
  const metadata = metadataToValue({ clockMs, forgottenMs });
  return { ...evaluation, writes: new Map([...writes, [METADATA_KEY, metadata]]) };
}
