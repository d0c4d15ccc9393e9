/**
 * Deletes keys and fields that have expired by the group clock, and replicates that clock while any
 * has a TTL. Only the leader does this, using ordinary writes. A key whose newest value is
 * uncommitted is skipped, because its deletion must not depend on a write that may be lost.
 */

import type { Cancel } from "#base/clock.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import { idOfMember, isMemberKey } from "../entries/collections/member-entry.ts";
import type { Write } from "../entries/formats/entry.ts";
import { STEADY_GAIN, STEP_ENTRIES } from "../entries/quota.ts";
import type { BatchParts } from "./batch.ts";
import { RecordExpiry } from "./once/record-expiry.ts";
import { PacedWrites } from "./paced-writes.ts";
import type { Request } from "./request.ts";
import { Hash } from "./types/hashes.ts";

/**
 * While keys are expiring, a sweep for them starts every `everyMs`. Sweeps continue for `lastMs`
 * after the last expired key.
 */
const SWEEPS = { everyMs: 75, lastMs: 1_000 };
/** A tick starts the sweeps if a key expires within this time, so no key waits for a later tick. */
const LOOKS_AHEAD_MS = 500;
/**
 * How many expired keys a sweep may skip because they can't be deleted yet. The keys behind them
 * wait for the next sweep.
 */
const SKIPPED_MAX = 2_000;
/**
 * Multipliers for the number of expired fields that one portion of work removes. If the fields are
 * in many hashes, fewer are removed, because changing a hash costs more than deleting a key. If
 * they are in one hash, more are removed, because a hash can change only once per commit.
 */
const FIELD_PORTIONS = { ofMany: 1 / 2, ofOne: 8 };
/**
 * A packed hash is read and replicated whole, so it counts as one entry for each this many bytes.
 * Otherwise a portion of large ones would block the node, and fill the queues to the followers.
 */
const PACKED_BYTES_PER_ENTRY = 256;

export class Expiry {
  readonly #parts: BatchParts;
  readonly #records: RecordExpiry;
  readonly #submit: (request: Request) => void;
  readonly #writes: PacedWrites;
  /** The keys of the hashes for which a request to remove expired fields is still queued. */
  readonly #waiting = new Set<string>();
  #sweepsUntilMs = Number.NEGATIVE_INFINITY;
  #cancelNext: Cancel | undefined;

  constructor(parts: BatchParts, submit: (request: Request) => void) {
    this.#parts = parts;
    this.#records = new RecordExpiry(parts);
    this.#submit = submit;
    this.#writes = new PacedWrites(parts.leader, {
      gain: STEADY_GAIN,
      portion: (limit) =>
        this.#deleteRecords(limit) + this.#deleteKeys(limit) + this.#deleteFields(limit),
    });
  }

  tick(): void {
    const { leader, clock } = this.#parts;
    const { replica } = leader;
    if (!replica.hasExpiringKeys || replica.isLoading || leader.refusal !== undefined) return;
    const clockMs = leader.clockMs();
    // Store the clock only if keys or fields have TTLs. Retry records expire too, but a stale clock
    // merely keeps them longer, which is no reason for an idle group to write.
    const hasTtls = replica.expiringKeys > 0 || replica.hasExpiringFields;
    if (hasTtls && clock.isDue(clockMs)) leader.propose([clock.store()], undefined);
    const soonMs = clockMs + LOOKS_AHEAD_MS;
    const soon = [...replica.expiredKeys(soonMs, 1), ...replica.expiredFields(soonMs, 1)];
    if (soon.length > 0) this.#keepSweeping();
    if (soon.length + this.#records.due(1).length > 0) this.#writes.wake();
  }

  committed(): void {
    this.#writes.committed();
  }

  stop(): void {
    this.#writes.hasEnded = true;
    this.#cancelNext?.();
  }

  #keepSweeping(): void {
    const { leader } = this.#parts;
    this.#sweepsUntilMs = leader.monotonicMs() + SWEEPS.lastMs;
    this.#cancelNext ??= leader.after(SWEEPS.everyMs, this.#sweep);
  }

  readonly #sweep = (): void => {
    const { leader } = this.#parts;
    const goesOn = leader.monotonicMs() < this.#sweepsUntilMs;
    this.#cancelNext = goesOn ? leader.after(SWEEPS.everyMs, this.#sweep) : undefined;
    this.#writes.wake();
  };

  #deleteRecords(limit: number): number {
    const keys = soonest((count) => this.#records.due(count), this.#isFree, limit);
    if (keys.length > 0) this.#records.delete(keys.map(tombstoneOf));
    return keys.length;
  }

  #deleteKeys(limit: number): number {
    const { leader, events, waiters } = this.#parts;
    const due = (count: number) => leader.replica.expiredKeys(leader.clockMs(), count);
    const tombstones = soonest(due, this.#isFree, limit).map(tombstoneOf);
    if (tombstones.length === 0) return 0;
    events.removing("x expired", tombstones, tombstones.length);
    for (const tombstone of tombstones) leader.propose([tombstone], undefined);
    leader.memory.expired(tombstones.length);
    waiters.written(tombstones);
    this.#keepSweeping();
    return tombstones.length;
  }

  #deleteFields(limit: number): number {
    if (!this.#parts.leader.replica.hasExpiringFields) return 0;
    let hashes = this.#expiredFields(Math.ceil(FIELD_PORTIONS.ofMany * limit));
    if (hashes.size === 0) return 0;
    if (hashes.size === 1) {
      const more = this.#expiredFields(Math.min(FIELD_PORTIONS.ofOne * limit, STEP_ENTRIES));
      hashes = new Map(more.entries().take(1));
    }
    let handled = 0;
    for (const [key, entries] of hashes) {
      handled += entries[0] === key ? this.#weightOfPacked(key) : entries.length;
      this.#removeFields(key, entries);
      if (handled >= limit) break;
    }
    this.#keepSweeping();
    return handled;
  }

  #weightOfPacked(key: string): number {
    const metadata = this.#parts.leader.replica.storedHeader(key)?.value ?? "";
    return 1 + Math.floor(metadata.length / PACKED_BYTES_PER_ENTRY);
  }

  /** Returns the entry keys of up to `limit` expired fields, grouped by the key of their hash. */
  #expiredFields(limit: number): Map<string, string[]> {
    const { leader } = this.#parts;
    const { replica } = leader;
    const hashOf = (key: string) =>
      isMemberKey(key) ? replica.collections.ownerOf(idOfMember(key)) : key;
    const isFree = (key: string) => {
      const hash = hashOf(key);
      // The fields of a deleted hash have no owner, and are left to the cleanup.
      return hash !== undefined && !this.#waiting.has(hash);
    };
    const due = (count: number) => replica.expiredFields(leader.clockMs(), count);
    return Map.groupBy(soonest(due, isFree, limit), (key) => hashOf(key) as string);
  }

  /**
   * Removes a hash's expired fields, with a request that waits in the queue for the hash's key.
   * Expired keys are simply skipped while they are in use, but a busy hash that was always skipped
   * would grow without bound.
   */
  #removeFields(key: string, entries: readonly string[]): void {
    this.#waiting.add(key);
    this.#submit({
      timing: undefined,
      isUpkeep: true,
      mayJoin: true,
      versioned: false,
      keys: () => [key],
      readsOnly: (test) => INJECTED_BUG === "fields-removed-early" || test.passes(key),
      isPlain: () => false,
      evaluate: (view, { replica }) => {
        this.#waiting.delete(key);
        // The hash may have more expired fields.
        this.#writes.wake();
        view.checked.reset(key);
        // Delete a hash that a flush hides. Its expired fields would otherwise stay first in the
        // expiry index, and hold up those of other hashes. If this batch has written the key again,
        // the replica still has the hidden hash, but a delete would remove the new value.
        if (replica.isHidden(key) && view.written(key) === undefined) view.delete(key);
        if (view.live(view.header(key))?.type !== "hash") return;
        view.work.unheld(() => new Hash(view, key).deleteExpired(entries), Infinity);
        if (!view.has(key)) view.events?.add("g del", key);
      },
      resolve() {},
      // The next sweep finds the fields again.
      reject: () => void this.#waiting.delete(key),
    });
  }

  readonly #isFree = (key: string): boolean => {
    const { leader, queues } = this.#parts;
    return leader.isCommitted(leader.replica.sequenceOf(key)) && !queues.has(key);
  };
}

/**
 * Returns up to `limit` expired keys that pass `isFree`. It asks `due` for more keys only if too
 * few of the first ones pass.
 */
function soonest(
  due: (count: number) => readonly string[],
  isFree: (key: string) => boolean,
  limit: number,
): string[] {
  const countMax = limit + SKIPPED_MAX;
  for (let count = limit; ; count = Math.min(8 * count, countMax)) {
    const keys = due(count);
    const free = keys.filter(isFree);
    const isLast = keys.length < count || count === countMax;
    if (isLast || free.length >= limit / 2) return free.slice(0, limit);
  }
}

function tombstoneOf(key: string): Write {
  return { key, value: undefined };
}
