/**
 * Deletes keys that have expired by the group clock, and replicates that clock while any key has a
 * TTL. Only the leader does this, using ordinary writes. A key whose newest value is uncommitted is
 * skipped, because its deletion must not depend on a write that may be lost.
 */
import type { Entry } from "../../entries/entry.ts";
import { METADATA_KEY, metadataOf, metadataToValue } from "../../entries/group-metadata.ts";
import {
  isRecordKey,
  REMEMBERED_MAX,
  REMEMBERED_MS,
  REMEMBERED_MS_MIN,
  recordedMs,
} from "./request-record.ts";
import type { SendingParts } from "./sender.ts";

/** How often the group clock is stored. After an election, keys may expire this much too late. */
const CLOCK_EVERY_MS = 1_000;
/** How many keys one sweep deletes, which takes about 20 ms. */
const REMOVED_AT_ONCE = 2_000;
/** Delay before the next sweep if more keys have expired. */
const NEXT_AFTER_MS = 20;
/** Above this fraction of REMEMBERED_MAX, request records are evicted early. */
const FULL = 0.75;

export interface ExpiryParts extends SendingParts {
  /** The group clock in ms. */
  clockMs(): number;
  /** Whether writes are accepted right now. */
  open(): boolean;
  /** Whether a waiting transaction has locked this key. */
  holds(key: string): boolean;
}

export class Expiry {
  readonly #parts: ExpiryParts;
  #storedMs = Number.NEGATIVE_INFINITY;
  #more = false;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
  }

  /** Called periodically. */
  sweep(): void {
    const { leadership, clock } = this.#parts;
    const { replica } = leadership;
    if (!replica.hasExpiringKeys || !this.#parts.open()) {
      return;
    }
    const clockMs = this.#parts.clockMs();
    const records = replica.expiredInternalKeys(this.#forgetUpTo(clockMs), REMOVED_AT_ONCE);
    const keys = replica.expiredKeys(clockMs, REMOVED_AT_ONCE);
    const removed = [...records, ...keys].filter((key) => this.#mayGo(replica.get(key)));
    const forgottenMs = this.#forgottenMs(records);
    const known = metadataOf(replica.get(METADATA_KEY));
    if (forgottenMs > known.forgottenMs || clockMs - this.#storedMs >= CLOCK_EVERY_MS) {
      // Write the cutoff before deleting records, so that a missing record is not read as "never
      // applied".
      this.#storedMs = clockMs;
      const metadata = { clockMs, forgottenMs: Math.max(forgottenMs, known.forgottenMs) };
      this.#write(METADATA_KEY, metadataToValue(metadata));
    }
    for (const key of removed) {
      this.#write(key, undefined);
    }
    if (removed.length >= REMOVED_AT_ONCE && !this.#more) {
      this.#more = true;
      clock.after(NEXT_AFTER_MS, () => {
        this.#more = false;
        this.sweep();
      });
    }
  }

  /**
   * Returns the expiry time up to which request records are deleted. It is in the future if there
   * are too many.
   */
  #forgetUpTo(clockMs: number): number {
    const { replica } = this.#parts.leadership;
    const isFull = replica.internalKeys > FULL * REMEMBERED_MAX;
    return isFull ? clockMs + REMEMBERED_MS - REMEMBERED_MS_MIN : clockMs;
  }

  /** Returns when the newest of these requests was applied, or 0 if there is none. */
  #forgottenMs(records: readonly string[]): number {
    const { replica } = this.#parts.leadership;
    return records.reduce((newest, key) => {
      const entry = replica.get(key);
      return entry === undefined || !isRecordKey(key)
        ? newest
        : Math.max(newest, recordedMs(entry));
    }, 0);
  }

  #mayGo(entry: Entry | undefined): boolean {
    return (
      entry !== undefined && this.#parts.leader.isCommitted(entry) && !this.#parts.holds(entry.key)
    );
  }

  #write(key: string, value: string | undefined): void {
    const { leader, clock, sender } = this.#parts;
    const nowMs = clock.nowMs();
    sender.send(leader.accept({ key, value, nowMs, waiter: undefined }), nowMs);
  }
}
