/**
 * Completes a large snapshot once its entries are in memory: builds its ordered indexes in bulk,
 * and stages it if there is a disk. Deferring this work is safe, because nothing relies on a
 * snapshot until it has replaced the follower's state.
 *
 * Without a block file, the entries go into database rows in key order. If they were written in
 * order of arrival, each entry would rewrite a different page of the database's index. That takes
 * five times the CPU time and thirty times the I/O.
 */
import type { Storing } from "../../contracts/protocol/replica-state.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { ENTRY_BYTES } from "../../entries/indexed-store.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Medium, UnstoredChanges } from "./changes.ts";

/** The cost of one indexing step, as the bytes that could be staged in rows in the same time. */
export const INDEXING_STEP_BYTES = 16 * 1024;
/** The cost of indexing one entry, in bytes staged in rows. Used only to estimate the time left. */
const INDEXING_ENTRY_BYTES = 48;
/** The cost of writing one byte of a block file, relative to staging one byte in rows. */
export const BLOCK_COST = 1 / 8;

export class DeferredStaging {
  readonly replica: Replica;
  #workedBytes = 0;
  #medium: Medium = "none";
  #steps: Iterator<number> | undefined;

  constructor(replica: Replica) {
    replica.deferIndexes("version");
    this.replica = replica;
  }

  /**
   * Whether staging has not begun, so that it will cover new entries too. After `begin`, the caller
   * must stage new entries as they arrive.
   */
  get collecting(): boolean {
    return this.#steps === undefined;
  }

  begin(medium: Medium, changes: UnstoredChanges): void {
    this.#medium = medium;
    this.#steps = this.#staging(changes);
  }

  get progress(): Storing {
    const { size, bytes } = this.replica;
    const cost = { none: 0, rows: 1, file: BLOCK_COST }[this.#medium];
    const total = Math.ceil(INDEXING_ENTRY_BYTES * size + cost * bytes);
    return { done: this.#workedBytes, total };
  }

  /** Does about `bytesMax` of work, but at least one step. Returns true after the last one. */
  continue(bytesMax: number): boolean {
    const endBytes = this.#workedBytes + bytesMax;
    while (this.#steps !== undefined && this.#workedBytes <= endBytes) {
      const step = this.#steps.next();
      if (step.done) return true;
      this.#workedBytes += step.value;
    }
    return false;
  }

  /** Indexes and stages the replica in steps, and yields the cost of each step. */
  *#staging(changes: UnstoredChanges): Generator<number> {
    for (const block of this.replica.indexing({ withBlocks: this.#medium === "file" })) {
      if (block !== undefined) changes.stageBlock(block);
      yield block === undefined ? INDEXING_STEP_BYTES : BLOCK_COST * block.length;
    }
    for (const entry of this.#medium === "rows" ? this.replica.sorted() : []) {
      if (entry !== undefined) changes.stage(entry, "rows");
      yield ENTRY_BYTES + (entry === undefined ? 0 : entrySizeOf(entry));
    }
  }
}
