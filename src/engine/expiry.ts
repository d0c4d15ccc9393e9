/**
 * Deletes keys that have expired by the group clock, and replicates that clock while any key has a
 * TTL. Only the leader does this, using ordinary writes. A key whose newest value is uncommitted is
 * skipped, because its deletion must not depend on a write that may be lost.
 */

import { INJECTED_BUG } from "../api/injected-bug.ts";
import type { Cancel } from "../base/clock.ts";
import type { Write } from "../entries/entry.ts";
import { Quota, STEP_ENTRIES } from "../entries/quota.ts";
import type { BatchParts } from "./batch.ts";
import {
  isRecordKey,
  REMEMBERED_MAX,
  REMEMBERED_MS,
  REMEMBERED_MS_MIN,
  recordedMs,
  requestClockMs,
} from "./once/request-record.ts";
import { isSlotKey, slotCutoffFor } from "./once/slot-record.ts";

/** How many keys one sweep deletes unless clients write more, which takes about 20 ms. */
const REMOVED_AT_ONCE = 2_000;
/** Delay before the next sweep if more keys have expired. */
const NEXT_AFTER_MS = 20;
/** Above this fraction of REMEMBERED_MAX, request records are evicted early. */
const FULL = 0.75;

export class Expiry {
  readonly #parts: BatchParts;
  readonly #startedAtMs: number;
  readonly #quota = new Quota();
  #cancelNext: Cancel | undefined;

  constructor(parts: BatchParts) {
    this.#parts = parts;
    this.#startedAtMs = parts.leader.monotonicMs();
  }

  /** Called periodically. */
  sweep(): void {
    const { leader, clock } = this.#parts;
    const { replica } = leader;
    if (!replica.hasExpiringKeys || leader.refusal !== undefined) {
      return;
    }
    const clockMs = leader.clockMs();
    const forgetUpTo = this.#forgetUpTo(requestClockMs(clockMs, leader.downtime));
    const limit = Math.max(REMOVED_AT_ONCE, this.#quota.take(replica));
    // Records share a batch. Each takes a request, and far fewer than this run between two sweeps.
    const recordsMax = Math.min(limit, STEP_ENTRIES);
    const internal = this.#tombstonesFor(replica.expiredInternalKeys(forgetUpTo, recordsMax));
    const records = internal.filter(({ key }) => !isSlotKey(key));
    const slots = this.#forgetSlots(internal.filter(({ key }) => isSlotKey(key)));
    const keys = this.#tombstonesFor(replica.expiredKeys(clockMs, limit));
    // An old clock only makes records live longer, so they let an idle group stay idle.
    const needsClock = replica.expiringKeys > 0 && clock.isDue(clockMs);
    if (INJECTED_BUG === "cutoff-apart" && records.length > 0) {
      leader.propose([clock.store(this.#forgottenMs(records))], undefined);
      leader.propose(records, undefined);
    } else if (records.length > 0 || needsClock) {
      // One batch: without its cutoff, a missing record would be read as "never applied".
      leader.propose([clock.store(this.#forgottenMs(records)), ...records], undefined);
    }
    for (const tombstone of keys) {
      leader.propose([tombstone], undefined);
    }
    leader.memory.expired(keys.length);
    this.#parts.events.removed("x expired", keys);
    this.#parts.waiters.written(keys);
    if (records.length + slots + keys.length >= REMOVED_AT_ONCE) {
      this.#quota.carryOver();
      this.#cancelNext ??= leader.after(NEXT_AFTER_MS, () => {
        this.#cancelNext = undefined;
        this.sweep();
      });
    }
  }

  stop(): void {
    this.#cancelNext?.();
  }

  /** A new leader first lets the nodes repeat their requests, however long there was no leader. */
  #forgetSlots(tombstones: readonly Write[]): number {
    const { leader } = this.#parts;
    const isNew = leader.monotonicMs() - this.#startedAtMs < REMEMBERED_MS_MIN;
    if (tombstones.length === 0 || isNew) return 0;
    this.#parts.receipts.written(tombstones);
    const cutoff = slotCutoffFor(tombstones, leader.replica);
    // A later leader whose clock was behind the cutoff would take every new record for expired.
    leader.propose([this.#parts.clock.store(), cutoff, ...tombstones], undefined);
    return tombstones.length;
  }

  /**
   * Returns the expiry time up to which request records are deleted. It is in the future if there
   * are too many, or if memory is full.
   */
  #forgetUpTo(clockMs: number): number {
    const { replica, memory } = this.#parts.leader;
    const isFull = memory.tight || replica.internalKeys > FULL * REMEMBERED_MAX;
    return isFull ? clockMs + REMEMBERED_MS - REMEMBERED_MS_MIN : clockMs;
  }

  /** Returns when the newest of these requests was applied, or 0 if there is none. */
  #forgottenMs(records: readonly Write[]): number {
    const { replica } = this.#parts.leader;
    return records.reduce((newest, { key }) => {
      const entry = isRecordKey(key) ? replica.get(key) : undefined;
      return entry === undefined ? newest : Math.max(newest, recordedMs(entry));
    }, 0);
  }

  #tombstonesFor(keys: readonly string[]): Write[] {
    const { leader, queues } = this.#parts;
    return keys
      .filter((key) => leader.isCommitted(leader.replica.sequenceOf(key)) && !queues.has(key))
      .map((key) => ({ key, value: undefined }));
  }
}
