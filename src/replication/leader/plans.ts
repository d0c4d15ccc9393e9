/**
 * What a leader does with a transaction: its own writes, and beside them what the group remembers
 * (the request's idempotency key, and that the group holds more than older builds can keep).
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

/** A stored clock that is older is stored anew with the next write that needs it. */
const CLOCK_OLD_MS = 1_000;

export interface PlanParts {
  /** The last sequence that others have used: what stands above it this leader has written. */
  readonly begunAt: number;
  readonly replica: Replica;
  /** The group's time in ms. */
  readonly clockMs: () => number;
  /** How many followers have to confirm a write. */
  readonly required: () => number;
  /** Throws `upgrade_first` while some member can't keep what is new. */
  checkUpgraded(): void;
}

/** A plain write that waits behind a transaction. */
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
 * Decides a transaction, or gives the first answer again where it was carried out before. It rests
 * on the group's facts: a leader that lacked them would give what it has written other versions.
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
 * Finds out what became of a request, for good: where nothing is remembered, the group remembers
 * from now on that it is void.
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

/** Where the request's record may be; a new one goes to the first. */
function recordKeysOf({ idempotencyKey, alias }: RequestId): string[] {
  return (alias === undefined ? [idempotencyKey] : [idempotencyKey, alias]).map(recordKeyOf);
}

/** Earlier releases may have left a record under each spelling; one of an applied request wins. */
function findRecord(replica: Replica, keys: readonly string[]): Entry | undefined {
  const found = keys.map((key) => replica.get(key)).filter((entry) => entry?.value !== undefined);
  if (found.length < 2) {
    return found[0];
  }
  return found.find((entry) => !("void" in (readRecord(entry) ?? {}))) ?? found[0];
}

/**
 * A request that was sent before the newest forgotten one was carried out may be forgotten too.
 * Where none ever was, its age says nothing: the group's clock may be younger than the request, as
 * it stands still while nobody runs.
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

/** Throws `condition_failed`, also where a removal that could matter is forgotten. */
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
      throw refusal("condition_failed", "The key may have changed; read it and decide anew.", {
        key,
      });
    }
  }
}

function checkRoom(replica: Replica): void {
  if (replica.internalKeys >= REMEMBERED_MAX) {
    throw overloaded(
      `${REMEMBERED_MAX} requests with an Idempotency-Key came within a minute`,
      "the number of partitions",
    );
  }
}

/**
 * With the group's facts, from its first transaction on. Older builds can't keep what such a group
 * holds: more than plain entries, and at the next takeover the versions that conditions name.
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
  // What ends by this leader's clock comes with it: the next one may know another or an old one.
  const isStored = known?.value !== undefined && known.sequence > parts.begunAt;
  if (isStored && clockMs - storedMs < CLOCK_OLD_MS) {
    return evaluation;
  }
  const metadata = metadataToValue({ clockMs, forgottenMs });
  return { ...evaluation, writes: new Map([...writes, [METADATA_KEY, metadata]]) };
}
