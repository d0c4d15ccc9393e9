/**
 * The calls and returns of the open (not yet linearized) operations in time order, as Lowe's doubly
 * linked list. Removing an operation and putting it back take constant time.
 *
 * Any operation that is called before the first return in the list may be linearized next, because
 * no open operation ended before it began.
 */

/** The sentinel at both ends of the list. */
const HEAD = 0;

/** Operations are identified by their index. */
export class OpenEntries {
  readonly #count: number;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #hasReturn: readonly boolean[];

  /** Takes each operation's times. One that ends at Infinity has no return and is optional. */
  constructor(starts: readonly number[], ends: readonly number[]) {
    this.#count = starts.length;
    this.#next = new Int32Array(2 * starts.length + 1);
    this.#previous = new Int32Array(2 * starts.length + 1);
    this.#hasReturn = ends.map((end) => end !== Number.POSITIVE_INFINITY);
    const calls = starts.map((at, index) => ({ entry: this.#callOf(index), at }));
    const returns = ends
      .map((at, index) => ({ entry: this.#returnOf(index), at }))
      .filter((_, index) => this.#hasReturn[index]);
    // The sort is stable, so calls precede returns at the same time. Operations that touch count as
    // concurrent, so that a coarse clock causes no false violations.
    const entries = [...calls, ...returns].sort((one, other) => one.at - other.at);
    let last = HEAD;
    for (const { entry } of entries) {
      this.#link(last, entry);
      last = entry;
    }
    this.#link(last, HEAD);
  }

  /** The first candidate to be linearized next, or undefined. */
  first(): number | undefined {
    return this.#callAt(this.#next[HEAD] as number);
  }

  /** The candidate after this one, or undefined. */
  after(index: number): number | undefined {
    return this.#callAt(this.#next[this.#callOf(index)] as number);
  }

  /** Marks the operation as linearized. */
  take(index: number): void {
    this.#unlink(this.#callOf(index));
    if (this.#hasReturn[index]) this.#unlink(this.#returnOf(index));
  }

  /** Undoes a `take`. Calls must come in reverse order. */
  putBack(index: number): void {
    if (this.#hasReturn[index]) this.#relink(this.#returnOf(index));
    this.#relink(this.#callOf(index));
  }

  #callAt(entry: number): number | undefined {
    return entry === HEAD || this.#isReturn(entry) ? undefined : entry - 1;
  }

  #callOf(index: number): number {
    return index + 1;
  }

  #returnOf(index: number): number {
    return this.#count + index + 1;
  }

  #isReturn(entry: number): boolean {
    return entry > this.#count;
  }

  #link(from: number, to: number): void {
    this.#next[from] = to;
    this.#previous[to] = from;
  }

  #unlink(entry: number): void {
    this.#link(this.#previous[entry] as number, this.#next[entry] as number);
  }

  #relink(entry: number): void {
    this.#next[this.#previous[entry] as number] = entry;
    this.#previous[this.#next[entry] as number] = entry;
  }
}
