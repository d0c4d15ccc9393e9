/**
 * Deletes the members of collections that no key refers to anymore. Whatever removes a collection
 * (`DEL`, `SET`, expiry, eviction) writes only its key, and needs to know nothing about members.
 *
 * A collection is cleaned up only once everything that the leader had written when it found it
 * without a key is committed. Otherwise an election could bring the key back without its members.
 * Nothing records the work that is left: a new leader checks every ID once.
 */

import type { Cancel } from "#base/clock.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import type { Operation } from "../../contracts/requests/operations.ts";
import { kindOf } from "../../contracts/requests/transaction.ts";
import { prefixOf } from "../../entries/collections/member-entry.ts";
import type { Write } from "../../entries/formats/entry.ts";
import { DEBT_GAIN, Quota, STEP_ENTRIES } from "../../entries/quota.ts";
import { AFTER_ALL } from "../../entries/store/collection-index.ts";

/** How many IDs one step checks, and how many members it deletes. Each takes about 10 ms. */
const CHECKED_AT_ONCE = 2_000;
const DELETED_AT_ONCE = 2_000;
const NEXT_AFTER_MS = 2;
/** A step starts early once the replica has grown by this much, which may all be orphans. */
const EARLY_ABOVE_BYTES = 512 * 1024;
/** Beyond this many suspects, all IDs are checked again instead. */
const SUSPECTS_MAX = 50_000;
/** The quota for a request with more writes than this would make a step too long. */
const LARGE_WRITES = 4_000;
/** Large writers wait above the first debt. Above the second, waiting has not been enough. */
const DEBT = { holding: STEP_ENTRIES, max: 8 * STEP_ENTRIES };

export class Cleanup {
  readonly #leader: Proposer;
  readonly #quotas = { checked: new Quota(), deleted: new Quota() };
  /** IDs that may have lost their key. */
  #suspects: string[] = [];
  /** Where the check of all IDs continues, and whether another must follow it. */
  #sweepFrom: string | undefined = "";
  #sweepsAgain = false;
  /** IDs that had members but no key when the leader's newest write was `#awaited`. */
  #orphans: string[] = [];
  #awaited = 0;
  /** The sequence number of the last deletion that went beyond its quota. */
  #lastExtra = 0;
  /** The deletions that are owed for large requests, and the kinds of those requests. */
  #debt = 0;
  readonly #debtors = new Set<string>();
  /** All values that have counted toward the debt, and so do not count toward the quota. */
  #exempt = 0;
  /** The replica's size at the last step. */
  #bytes = 0;
  #cancelNext: Cancel | undefined;

  constructor(leader: Proposer) {
    this.#leader = leader;
    leader.replica.collections.onReleased = this.suspect;
  }

  readonly suspect = (id: string): void => {
    if (this.#leader.replica.bytes > this.#bytes + EARLY_ABOVE_BYTES) this.#stepSoon();
    if (this.#suspects.push(id) <= SUSPECTS_MAX) return;
    this.#suspects = [];
    this.#sweepsAgain = true;
  };

  /** Records the writes of a request that may be large. */
  written(operations: readonly Operation[], writes: readonly Write[]): void {
    if (writes.length <= LARGE_WRITES || this.#debt > DEBT.max) return;
    const values = writes.reduce((sum, { value }) => sum + Number(value !== undefined), 0);
    if (values <= LARGE_WRITES) return;
    this.#exempt += values;
    this.#debt += DEBT_GAIN * values;
    this.#debtors.add(kindOf(operations));
  }

  /** Whether the request must wait for deletions. Their commits make the engine ask again. */
  holdsBack(operations: readonly Operation[]): boolean {
    const isBehind = this.#debt > DEBT.holding && this.#orphans.length > 0;
    return isBehind && this.#debtors.has(kindOf(operations));
  }

  /** Called periodically. It continues by itself while there is work. */
  step(): void {
    const leader = this.#leader;
    if (this.#orphans.length === 0) this.#findOrphans();
    const isSettled = leader.commitWatermark >= this.#awaited || INJECTED_BUG === "cleaned-early";
    // A step that waits takes its quota too, or a slow commit would be followed by a long turn.
    const owed = this.#quotas.deleted.take({ stored: leader.replica.stored - this.#exempt });
    if (this.#orphans.length > 0) {
      if (leader.refusal !== undefined) return;
      if (isSettled) this.#deleteOwed(owed);
    }
    this.#bytes = leader.replica.bytes;
    const isDone = this.#sweepFrom === undefined && !this.#sweepsAgain;
    if (isDone && this.#orphans.length + this.#suspects.length === 0) {
      this.#repay(this.#debt);
      return;
    }
    this.#quotas.deleted.carryOver();
    this.#stepSoon();
  }

  #stepSoon(): void {
    this.#cancelNext ??= this.#leader.after(NEXT_AFTER_MS, () => {
      this.#cancelNext = undefined;
      this.step();
    });
  }

  stop(): void {
    this.#cancelNext?.();
    const { collections } = this.#leader.replica;
    if (collections.onReleased === this.suspect) collections.onReleased = undefined;
  }

  #findOrphans(): void {
    const { replica } = this.#leader;
    const { collections } = replica;
    const limit = Math.max(CHECKED_AT_ONCE, this.#quotas.checked.take(replica));
    const ids = this.#suspects.splice(-limit);
    if (this.#sweepFrom === undefined && this.#sweepsAgain) {
      [this.#sweepFrom, this.#sweepsAgain] = ["", false];
    }
    // New IDs sort last, so this check ends only if it runs faster than clients create them.
    let left = Math.max(CHECKED_AT_ONCE, limit - ids.length);
    for (; this.#sweepFrom !== undefined && left > 0; left--) {
      const id = collections.firstId(this.#sweepFrom);
      this.#sweepFrom = id && id + AFTER_ALL;
      if (id !== undefined) ids.push(id);
    }
    this.#orphans = [...new Set(ids)].filter(
      (id) => collections.firstId(id) === id && !collections.isOwned(id),
    );
    this.#awaited = this.#leader.sequence;
  }

  /** Clients do not wait for earlier deletions to commit, so only work beyond the quota does. */
  #deleteOwed(owed: number): void {
    const leader = this.#leader;
    const usual = this.#debt > 0 ? LARGE_WRITES : Math.max(0, DELETED_AT_ONCE - owed);
    const extra = leader.commitWatermark >= this.#lastExtra ? usual : 0;
    // Each batch must fit in a frame.
    for (let left = owed + extra; left > 0 && leader.refusal === undefined; left -= STEP_ENTRIES) {
      this.#deleteMembers(Math.min(left, STEP_ENTRIES));
    }
    if (extra > 0) this.#lastExtra = leader.sequence;
    this.#repay(extra);
  }

  #repay(deletions: number): void {
    this.#debt = Math.max(0, this.#debt - deletions);
    if (this.#debt === 0) this.#debtors.clear();
  }

  #deleteMembers(limit: number): void {
    const { collections } = this.#leader.replica;
    const tombstones: Write[] = [];
    while (this.#orphans.length > 0 && tombstones.length < limit) {
      const prefix = prefixOf(this.#orphans.at(-1) as string);
      const end = collections.rank(prefix + AFTER_ALL);
      let rank = collections.rank(prefix);
      for (; rank < end && tombstones.length < limit; rank++) {
        tombstones.push({ key: collections.keyAt(rank), value: undefined });
      }
      if (rank === end) this.#orphans.pop();
    }
    if (tombstones.length > 0) this.#leader.propose(tombstones, undefined);
  }
}
