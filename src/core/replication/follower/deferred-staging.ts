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
import { COST_MS } from "./staging-costs.ts";

export class DeferredStaging {
  readonly replica: Replica;
  #workedMs = 0;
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

  /** The unit is the time to stage one byte in a row. */
  get progress(): Storing {
    const { size, bytes } = this.replica;
    const byteMs = { none: 0, rows: COST_MS.rowByte, file: COST_MS.blockFileByte }[this.#medium];
    const totalMs = COST_MS.indexedEntry * size + byteMs * bytes;
    return { done: this.#workedMs / COST_MS.rowByte, total: Math.ceil(totalMs / COST_MS.rowByte) };
  }

  /** Does about `budgetMs` of work, but at least one step. Returns true after the last one. */
  continue(budgetMs: number): boolean {
    const endMs = this.#workedMs + budgetMs;
    while (this.#steps !== undefined && this.#workedMs <= endMs) {
      const step = this.#steps.next();
      if (step.done) return true;
      this.#workedMs += step.value;
    }
    return false;
  }

  /** Indexes and stages the replica in steps, and yields the estimated milliseconds of each. */
  *#staging(changes: UnstoredChanges): Generator<number> {
    for (const block of this.replica.indexing({ withBlocks: this.#medium === "file" })) {
      if (block !== undefined) changes.stageBlock(block);
      yield block === undefined ? COST_MS.indexingStep : COST_MS.blockFileByte * block.length;
    }
    for (const entry of this.#medium === "rows" ? this.replica.sorted() : []) {
      if (entry !== undefined) changes.stage(entry, "rows");
      yield COST_MS.rowByte * (ENTRY_BYTES + (entry === undefined ? 0 : entrySizeOf(entry)));
    }
  }
}
