/** Deletes the keys that a flush mark hides, and then the mark; see DESIGN.md. */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import { FLUSH_KEY } from "../../entries/flush-marks.ts";
import type { Write } from "../../entries/formats/entry.ts";
import type { KeyRange } from "../../entries/key-walk.ts";
import type { Waiters } from "../blocking/waiters.ts";
import { PacedWrites } from "../paced-writes.ts";

/** A portion also ends at this size of its keys and values, which watchers make the node decode. */
const PORTION_BYTES_MAX = 8 * 1024 * 1024;

export class FlushSweep {
  readonly #leader: Proposer;
  readonly #waiters: Waiters;
  readonly #writes: PacedWrites;
  /** The sequence number of the mark. Undefined if there is none. */
  #mark: number | undefined;
  /** What is left to walk, from the last range to the first. */
  #ranges: KeyRange[] = [];
  /** The leader's sequence number after the latest portion. */
  #sweptAt = 0;
  /** Set once the sweep is committed, and the mark stays only for the members that lack it. */
  #awaitsMembers = false;
  /** Whether a single node has yet to try dropping this mark's keys at once. */
  #mayDrop = false;

  constructor(leader: Proposer, waiters: Waiters) {
    this.#leader = leader;
    this.#waiters = waiters;
    this.#writes = new PacedWrites(leader, { portion: (limit) => this.#portion(limit) });
    this.#begin();
  }

  /** Whether requests must wait, because an election could still bring the hidden keys back. */
  get isMarkUncommitted(): boolean {
    if (this.#mark === undefined || INJECTED_BUG === "flush-uncommitted") return false;
    return !this.#leader.isCommitted(this.#mark);
  }

  /** Whether it may find more hidden keys. */
  get hasKeysLeft(): boolean {
    return this.#mark !== undefined && this.#ranges.length > 0;
  }

  /** Whether a flush that does not reply early must still wait. */
  get isRunning(): boolean {
    return this.#mark !== undefined && !this.#awaitsMembers;
  }

  /** Whether a flush of whole databases may reply once its mark is committed. */
  get allowsEarlyReply(): boolean {
    return this.#leader.releases === "current";
  }

  /** Called right after a mark was proposed. */
  marked(): void {
    this.#begin();
  }

  /** Called after each commit. No batch may be open, because this may replace the store. */
  committed(): void {
    if (!this.isRunning) return;
    if (this.#mayDrop) this.#dropIfAlone();
    this.wake();
  }

  /** Called periodically. */
  wake(): void {
    if (this.#mark !== undefined) this.#writes.wake();
  }

  stop(): void {
    this.#writes.hasEnded = true;
    this.#mark = undefined;
  }

  /** Starts over with the replica's mark, which this leader has proposed or inherited. */
  #begin(): void {
    const { replica } = this.#leader;
    if (replica.flushMarks === undefined) return;
    this.#mark = replica.sequenceOf(FLUSH_KEY);
    this.#ranges = replica.flushMarks.prefixes.map((prefix) => ({ prefix, after: null }));
    this.#awaitsMembers = false;
    this.#mayDrop = true;
  }

  /** The sweep goes on afterward, and deletes the mark as usual. */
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
    if (this.#mark === undefined || this.isMarkUncommitted) return 0;
    if (this.#ranges.length > 0) {
      if (leader.replica.reclaimBytesMax < 0) return 0;
      const tombstones = this.#nextTombstones(limit);
      if (tombstones.length > 0) leader.propose(tombstones, undefined);
      this.#waiters.written(tombstones);
      this.#sweptAt = leader.sequence;
      return limit;
    }
    if (leader.commitWatermark >= this.#sweptAt || INJECTED_BUG === "flush-ended-early") {
      this.#reduceMark();
    }
    return 0;
  }

  /** Deletes the mark, or all of it that no member needs. */
  #reduceMark(): void {
    const leader = this.#leader;
    const marks = leader.replica.flushMarks;
    const value = this.#mayMemberNeedMark() ? marks?.withoutParts() : undefined;
    this.#awaitsMembers = value !== undefined;
    if (this.#awaitsMembers && !marks?.hasParts) return;
    leader.propose([{ key: FLUSH_KEY, value }], undefined);
    if (!this.#awaitsMembers) this.#mark = undefined;
  }

  /** A member that lacks a part of the sweep could get the mark's deletion first. */
  #mayMemberNeedMark(): boolean {
    const leader = this.#leader;
    if (INJECTED_BUG === "flush-ended-early") return false;
    if (INJECTED_BUG === "flush-ended-at-quorum") return false;
    // The backups of release 0.9 wait for the end of the mark.
    return !leader.isHeldByAll(this.#sweptAt) && leader.releases !== "earlier";
  }

  /** Passes the next `limit` keys. */
  #nextTombstones(limit: number): Write[] {
    const { replica } = this.#leader;
    const { flushMarks } = replica;
    const tombstones: Write[] = [];
    let [passed, bytes] = [0, 0];
    for (let range = this.#ranges.pop(); range !== undefined; range = this.#ranges.pop()) {
      for (const entry of replica.walkStored({ ...range, values: false })) {
        const { key, value = "", valueBytes = value.length } = entry;
        if (flushMarks?.hides(entry)) {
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
