/**
 * Sorted groups of operations, each of which can report its first operation that is still open,
 * meaning not yet linearized.
 */

export interface GroupedOperation {
  readonly index: number;
  /** The group's number, from 0. */
  readonly group: number;
  /** The sort key within the group, smallest first. */
  readonly rank: number;
}

/** One linked list per group, as in open-entries.ts. */
export class FirstOpen {
  readonly #groups: number;
  /** The groups' sentinel nodes come first, followed by the operations. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  constructor(operations: readonly GroupedOperation[], sizes: { groups: number; indexes: number }) {
    this.#groups = sizes.groups;
    this.#next = new Int32Array(sizes.groups + sizes.indexes).map((_, entry) => entry);
    this.#previous = this.#next.slice();
    const sorted = [...operations].sort((one, other) => one.rank - other.rank);
    for (const { index, group } of sorted) {
      const entry = this.#entryOf(index);
      this.#link(this.#previous[group] as number, entry);
      this.#link(entry, group);
    }
  }

  /** The index of the group's first open operation, or undefined. */
  of(group: number): number | undefined {
    const entry = this.#next[group] as number;
    return entry === group ? undefined : entry - this.#groups;
  }

  /** Marks the operation as linearized. An operation in no group is ignored. */
  take(index: number): void {
    const entry = this.#entryOf(index);
    this.#link(this.#previous[entry] as number, this.#next[entry] as number);
  }

  /** Undoes a `take`. Calls must come in reverse order. */
  putBack(index: number): void {
    const entry = this.#entryOf(index);
    this.#next[this.#previous[entry] as number] = entry;
    this.#previous[this.#next[entry] as number] = entry;
  }

  #entryOf(index: number): number {
    return this.#groups + index;
  }

  #link(from: number, to: number): void {
    this.#next[from] = to;
    this.#previous[to] = from;
  }
}
