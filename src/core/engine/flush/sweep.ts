/** Deletes the keys that a flush mark hides, and then the mark; see DESIGN.md. */
import type { Cancel } from "#base/clock.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import { FLUSH_KEY } from "../../entries/flush-marks.ts";
import type { Write } from "../../entries/formats/entry.ts";
import type { KeyRange } from "../../entries/key-walk.ts";
import type { Waiters } from "../blocking/waiters.ts";

/** A portion takes a few milliseconds. Watchers make the node decode the values that it deletes. */
const PORTION = { deleted: 1_000, passed: 8_000, bytes: 8 * 1024 * 1024 };
/** Several portions share a round trip, which matters on a distant link. */
const UNCOMMITTED_PORTIONS_MAX = 8;

export class FlushSweep {
  readonly #leader: Proposer;
  readonly #waiters: Waiters;
  /** The sequence number of the mark. Undefined if there is none. */
  #mark: number | undefined;
  /** What is left to walk, from the last range to the first. */
  #ranges: KeyRange[] = [];
  /** The leader's sequence number after each portion that may be uncommitted. */
  #uncommitted: number[] = [];
  #cancelNext: Cancel | undefined;

  constructor(leader: Proposer, waiters: Waiters) {
    this.#leader = leader;
    this.#waiters = waiters;
    this.begin();
  }

  /** Whether requests must wait, because an election could still bring the hidden keys back. */
  get isMarkUncommitted(): boolean {
    if (this.#mark === undefined || INJECTED_BUG === "flush-uncommitted") return false;
    return !this.#leader.isCommitted(this.#mark);
  }

  /** Starts over with the replica's mark, which this leader has proposed or inherited. */
  begin(): void {
    const { replica } = this.#leader;
    if (replica.flushMarks === undefined) return;
    this.#mark = replica.sequenceOf(FLUSH_KEY);
    this.#ranges = replica.flushMarks.prefixes.map((prefix) => ({ prefix, after: null }));
  }

  /** Called after each commit, and periodically. */
  wake(): void {
    if (this.#mark !== undefined) this.#cancelNext ??= this.#leader.after(0, this.#step);
  }

  stop(): void {
    this.#mark = undefined;
    this.#cancelNext?.();
  }

  readonly #step = (): void => {
    const leader = this.#leader;
    this.#cancelNext = undefined;
    this.#uncommitted = this.#uncommitted.filter((sequence) => sequence > leader.commitWatermark);
    if (this.isMarkUncommitted || leader.refusal !== undefined) return;
    if (this.#ranges.length > 0) {
      if (this.#uncommitted.length < UNCOMMITTED_PORTIONS_MAX) this.#deletePortion();
    } else if (this.#uncommitted.length === 0 || INJECTED_BUG === "flush-ended-early") {
      this.#mark = undefined;
      leader.propose([{ key: FLUSH_KEY, value: undefined }], undefined);
    }
  };

  #deletePortion(): void {
    const leader = this.#leader;
    const tombstones = this.#nextTombstones();
    if (tombstones.length > 0) {
      leader.propose(tombstones, undefined);
      this.#waiters.written(tombstones);
    }
    this.#uncommitted.push(leader.sequence);
    this.wake();
  }

  #nextTombstones(): Write[] {
    const { replica } = this.#leader;
    const { flushMarks } = replica;
    const tombstones: Write[] = [];
    let [passed, bytes] = [0, 0];
    for (let range = this.#ranges.pop(); range !== undefined; range = this.#ranges.pop()) {
      for (const entry of replica.walk({ ...range, values: false })) {
        const { key, valueBytes = 0 } = entry;
        if (flushMarks?.hides(entry)) {
          tombstones.push({ key, value: undefined });
          bytes += key.length + valueBytes;
        }
        const hasRoom = tombstones.length < PORTION.deleted && bytes < PORTION.bytes;
        if (hasRoom && ++passed < PORTION.passed) continue;
        this.#ranges.push({ ...range, after: key });
        return tombstones;
      }
    }
    return tombstones;
  }
}
