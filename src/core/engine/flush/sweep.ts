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

  /** Called right after a mark for these prefixes was proposed. */
  marked(prefixes: readonly string[]): void {
    const { replica, sequence } = this.#leader;
    for (const prefix of prefixes) replica.countsSinceFlush.begin(prefix, sequence);
    this.#begin();
  }

  /** Called after each commit, and periodically. */
  wake(): void {
    if (this.#mark !== undefined) this.#writes.wake();
  }

  stop(): void {
    this.#writes.hasEnded = true;
    this.#end();
  }

  /** Starts over with the replica's mark, which this leader has proposed or inherited. */
  #begin(): void {
    const { replica } = this.#leader;
    if (replica.flushMarks === undefined) return;
    this.#mark = replica.sequenceOf(FLUSH_KEY);
    this.#ranges = replica.flushMarks.prefixes.map((prefix) => ({ prefix, after: null }));
  }

  #end(): void {
    this.#mark = undefined;
    this.#leader.replica.countsSinceFlush.end();
  }

  #portion(limit: number): number {
    const leader = this.#leader;
    if (this.#mark === undefined || this.isMarkUncommitted) return 0;
    if (this.#ranges.length > 0) {
      const tombstones = this.#nextTombstones(limit);
      if (tombstones.length > 0) leader.propose(tombstones, undefined);
      this.#waiters.written(tombstones);
      this.#sweptAt = leader.sequence;
      return limit;
    }
    if (leader.commitWatermark >= this.#sweptAt || INJECTED_BUG === "flush-ended-early") {
      leader.propose([{ key: FLUSH_KEY, value: undefined }], undefined);
      this.#end();
    }
    return 0;
  }

  /** Passes the next `limit` keys. */
  #nextTombstones(limit: number): Write[] {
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
        if (++passed < limit && bytes < PORTION_BYTES_MAX) continue;
        this.#ranges.push({ ...range, after: key });
        return tombstones;
      }
    }
    return tombstones;
  }
}
