/**
 * Deletes old idempotency records and retry records. Each kind of record has a *cutoff*: a
 * time up to which records may have been deleted, so that their absence proves nothing. The
 * deletions and the raised cutoffs are written in one atomic batch.
 */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import type { Entry, Write } from "../../entries/formats/entry.ts";
import type { StoredClock } from "../stored-clock.ts";
import type { Receipts } from "./receipts.ts";
import { isRecordKey } from "./request-record.ts";
import {
  REMEMBERED_MAX,
  REMEMBERED_MS,
  REMEMBERED_MS_MIN,
  recordedMs,
  requestClockMs,
} from "./retention.ts";
import { isRetryKey, raiseRetryCutoff } from "./retry-record.ts";

/** Above this fraction of REMEMBERED_MAX, records are deleted early. */
const FULL = 0.75;

interface Parts {
  readonly leader: Proposer;
  readonly clock: StoredClock;
  readonly receipts: Receipts;
  /** `staysTight` says whether memory would be tight even after deleted data is reclaimed. */
  readonly guard: { readonly staysTight: boolean };
}

export class RecordExpiry {
  readonly #parts: Parts;
  readonly #startedAtMs: number;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#startedAtMs = parts.leader.monotonicMs();
  }

  /** Returns the keys of expired records. They expire early if memory is tight or they are many. */
  due(limit: number): readonly string[] {
    const { leader, guard } = this.#parts;
    const isFull = guard.staysTight || leader.replica.internalKeys > FULL * REMEMBERED_MAX;
    const earlyMs = isFull ? REMEMBERED_MS - REMEMBERED_MS_MIN : 0;
    const nowMs = requestClockMs(leader);
    const keys = leader.replica.expiredInternalKeys(nowMs + earlyMs, limit);
    // A new leader keeps all retry records for a while. That gives other nodes time to retry
    // their forwarded requests, however long the group had no leader.
    const isNew = leader.monotonicMs() - this.#startedAtMs < REMEMBERED_MS_MIN;
    return isNew ? keys.filter((key) => !isRetryKey(key)) : keys;
  }

  delete(tombstones: readonly Write[]): void {
    const { leader, clock, receipts } = this.#parts;
    const newestMs = (isOfKind: (key: string) => boolean) =>
      tombstones
        .filter(({ key }) => isOfKind(key))
        .reduce((ms, { key }) => Math.max(ms, recordedMs(leader.replica.header(key) as Entry)), 0);
    receipts.written(tombstones);
    // Store the clock together with the cutoffs. Otherwise a later leader's clock could be behind a
    // cutoff, and that leader would assume that even a new request's record may have been deleted.
    const cutoffs = [clock.store(newestMs(isRecordKey))];
    const retriesMs = newestMs(isRetryKey);
    if (retriesMs > 0) cutoffs.push(raiseRetryCutoff(retriesMs, leader.replica));
    if (INJECTED_BUG === "cutoff-apart") leader.propose(cutoffs.splice(0), undefined);
    leader.propose([...cutoffs, ...tombstones], undefined);
  }
}
