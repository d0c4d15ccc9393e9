/**
 * The background part of a large flush. The flush writes only a *flush entry*, which hides its
 * keys. The sweep deletes those keys, and then the flush entry. See DESIGN.md.
 */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import { FLUSH_KEY } from "../../entries/flush-entry.ts";
import type { Write } from "../../entries/formats/entry.ts";
import type { KeyRange } from "../../entries/key-walk.ts";
import type { Waiters } from "../blocking/waiters.ts";
import { PacedWrites } from "../paced-writes.ts";

/**
 * The most bytes of keys and values that one portion deletes. With watchers, the node must decode
 * each deleted value.
 */
const PORTION_BYTES_MAX = 8 * 1024 * 1024;

export class FlushSweep {
  readonly #leader: Proposer;
  readonly #waiters: Waiters;
  readonly #writes: PacedWrites;
  /** The sequence number of the flush entry. Undefined if there is none. */
  #entrySequence: number | undefined;
  /** The key ranges that are left to sweep. The last one is swept first. */
  #ranges: KeyRange[] = [];
  /** The leader's sequence number after the latest portion. */
  #sweptAt = 0;
  /**
   * Whether the sweep's deletions are committed, and the flush entry is kept only until every
   * member has stored those deletions.
   */
  #awaitsMembers = false;
  /** Whether `#dropIfAlone` has yet to be tried for the current flush entry. */
  #mayDrop = false;

  constructor(leader: Proposer, waiters: Waiters) {
    this.#leader = leader;
    this.#waiters = waiters;
    this.#writes = new PacedWrites(leader, { portion: (limit) => this.#portion(limit) });
    this.#begin();
  }

  /** Whether requests must wait, because an election could still bring the hidden keys back. */
  get isFlushUncommitted(): boolean {
    if (this.#entrySequence === undefined || INJECTED_BUG === "flush-uncommitted") return false;
    return !this.#leader.isCommitted(this.#entrySequence);
  }

  /** Whether the sweep may find more hidden keys. */
  get hasKeysLeft(): boolean {
    return this.#entrySequence !== undefined && this.#ranges.length > 0;
  }

  /** Whether the sweep is not fully committed yet. A flush that awaits the sweep polls this. */
  get isRunning(): boolean {
    return this.#entrySequence !== undefined && !this.#awaitsMembers;
  }

  /**
   * Whether a flush of whole databases may reply once its flush entry is committed. In a partition
   * it may not, because a primary deletes the flush entry before every copy has the sweep.
   */
  get allowsEarlyReply(): boolean {
    return this.#leader.partition === undefined;
  }

  /** Called right after a flush entry was proposed. */
  proposed(): void {
    this.#begin();
  }

  /** Called after each commit. No batch may be open, because this may replace the store. */
  committed(): void {
    if (!this.isRunning) return;
    if (this.#mayDrop) this.#dropIfAlone();
    this.tick();
  }

  tick(): void {
    if (this.#entrySequence !== undefined) this.#writes.wake();
  }

  readonly #ordered = (): void => this.tick();

  stop(): void {
    this.#writes.hasEnded = true;
    this.#entrySequence = undefined;
  }

  /** Starts over with the replica's flush entry, which this leader has proposed or inherited. */
  #begin(): void {
    const { replica } = this.#leader;
    if (replica.flushes === undefined) return;
    this.#entrySequence = replica.sequenceOf(FLUSH_KEY);
    this.#ranges = replica.flushes.prefixes.map((prefix) => ({ prefix, after: null }));
    this.#awaitsMembers = false;
    this.#mayDrop = true;
  }

  /**
   * On a single node, drops all flushed keys at once, without tombstones. The sweep still runs
   * afterward, and deletes the flush entry as usual.
   */
  #dropIfAlone(): void {
    const leader = this.#leader;
    const { replica } = leader;
    if (!leader.isSingle || leader.commitWatermark < leader.sequence || replica.isBeingRead) return;
    this.#mayDrop = false;
    const awaited = this.#waiters.awaitedKeys.filter((key) => replica.sequenceOf(key) > 0);
    if (!leader.dropFlushed()) return;
    const gone = awaited.filter((key) => replica.sequenceOf(key) === 0);
    this.#waiters.written(gone.map((key) => ({ key, value: undefined })));
  }

  #portion(limit: number): number {
    const leader = this.#leader;
    if (this.#entrySequence === undefined || this.isFlushUncommitted) return 0;
    if (this.#ranges.length > 0) {
      if (leader.replica.reclaimBytesMax < 0) return 0;
      if (!leader.replica.indexes.hasKeyOrder) {
        leader.replica.indexes.whenBuilt("keyOrder", leader.pacer, this.#ordered);
        return 0;
      }
      const tombstones = this.#nextTombstones(limit);
      if (tombstones.length > 0) leader.propose(tombstones, undefined);
      this.#waiters.written(tombstones);
      this.#sweptAt = leader.sequence;
      return limit;
    }
    if (leader.commitWatermark >= this.#sweptAt || INJECTED_BUG === "flush-ended-early") {
      this.#reduceEntry();
    }
    return 0;
  }

  /**
   * Deletes the flush entry. If a lagging member may still need it, it is rewritten instead, to
   * cover only the flushes of whole databases.
   */
  #reduceEntry(): void {
    const leader = this.#leader;
    const flushes = leader.replica.flushes;
    const value = this.#mayMemberNeedEntry() ? flushes?.withoutParts() : undefined;
    this.#awaitsMembers = value !== undefined;
    if (this.#awaitsMembers && !flushes?.hasParts) return;
    leader.propose([{ key: FLUSH_KEY, value }], undefined);
    if (!this.#awaitsMembers) this.#entrySequence = undefined;
  }

  /**
   * Whether a member may lack some of the sweep's tombstones. If that member got the flush entry's
   * deletion first, it would show the flushed keys again.
   */
  #mayMemberNeedEntry(): boolean {
    if (INJECTED_BUG === "flush-ended-early") return false;
    if (INJECTED_BUG === "flush-ended-at-quorum") return false;
    return this.allowsEarlyReply && !this.#leader.isHeldByAll(this.#sweptAt);
  }

  /** Walks over the next `limit` keys, and returns tombstones for the hidden ones. */
  #nextTombstones(limit: number): Write[] {
    const { replica } = this.#leader;
    const { flushes } = replica;
    const tombstones: Write[] = [];
    let passed = 0;
    let bytes = 0;
    for (let range = this.#ranges.pop(); range !== undefined; range = this.#ranges.pop()) {
      for (const entry of replica.walkStored({ ...range, values: false })) {
        const { key, value = "", valueBytes = value.length } = entry;
        if (flushes?.hides(entry)) {
          tombstones.push({ key, value: undefined });
          bytes += key.length + valueBytes;
        }
        if (++passed < limit && bytes < PORTION_BYTES_MAX) continue;
        this.#ranges.push({ ...range, after: key });
        return tombstones;
      }
    }
    return tombstones;
  }
}
