/**
 * Removes what has ended, by the group's clock, and stores that clock while something is to end.
 * Only the leader does so, by ordinary writes. A key whose newest value is not committed waits:
 * its removal must not rest on a write that may vanish.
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

/** How often the group's clock is stored: after a takeover keys may end so much late. */
const CLOCK_EVERY_MS = 1_000;
/** How many keys are removed at once, in some 20 ms. */
const REMOVED_AT_ONCE = 2_000;
/** When the next ones follow. */
const NEXT_AFTER_MS = 20;
/** Above this share of REMEMBERED_MAX requests are forgotten early. */
const FULL = 0.75;

export interface ExpiryParts extends SendingParts {
  /** The group's time in ms. */
  clockMs(): number;
  /** Writes are accepted now. */
  open(): boolean;
  /** Some transaction holds this key. */
  holds(key: string): boolean;
}

export class Expiry {
  readonly #parts: ExpiryParts;
  #storedMs = Number.NEGATIVE_INFINITY;
  #more = false;

  constructor(parts: ExpiryParts) {
    this.#parts = parts;
  }

  /** Called now and then. */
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
      // First: who lacks a record must know that it may be forgotten.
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

  /** Requests that were to be forgotten by this time go now; sooner where memory is short. */
  #forgetUpTo(clockMs: number): number {
    const { replica } = this.#parts.leadership;
    const isFull = replica.internalKeys > FULL * REMEMBERED_MAX;
    return isFull ? clockMs + REMEMBERED_MS - REMEMBERED_MS_MIN : clockMs;
  }

  /** When the newest of these requests was carried out; 0: there is none. */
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
