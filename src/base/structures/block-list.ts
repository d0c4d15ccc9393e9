/** A list that inserts and removes anywhere without moving all later items, as `splice` would. */

const BLOCK_MAX = 2_048;

export class BlockList<T> {
  length = 0;
  readonly #blocks: T[][] = [[]];
  /** The index of each block's first item. No block is empty, unless it is the only one. */
  readonly #starts = [0];

  at(index: number): T | undefined {
    const block = this.#blockOf(index);
    return this.#blocks[block]?.[index - (this.#starts[block] as number)];
  }

  /**
   * Returns for how many leading items the test holds, by binary search. The test must hold up to
   * some item, and fail from there on.
   */
  countWhile(holds: (item: T, index: number) => boolean): number {
    let low = 0;
    let high = this.length;
    // Test the first and then the last item before the middle, because most searches end there.
    if (high === 0 || !holds(this.at(0) as T, 0)) return 0;
    for (let middle = high - 1; low < high; middle = (low + high) >> 1) {
      if (holds(this.at(middle) as T, middle)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  insert(index: number, item: T): void {
    const block = this.#blockOf(index);
    const items = this.#blocks[block] as T[];
    const start = this.#starts[block] as number;
    if (index === this.length) items.push(item);
    else items.splice(index - start, 0, item);
    this.#resize(block, 1);
    if (items.length < BLOCK_MAX) return;
    this.#blocks.splice(block + 1, 0, items.splice(BLOCK_MAX / 2));
    this.#starts.splice(block + 1, 0, start + BLOCK_MAX / 2);
  }

  remove(index: number): void {
    const block = this.#blockOf(index);
    const items = this.#blocks[block] as T[];
    items.splice(index - (this.#starts[block] as number), 1);
    this.#resize(block, -1);
    if (items.length > 0 || this.length === 0) return;
    this.#blocks.splice(block, 1);
    this.#starts.splice(block, 1);
  }

  #blockOf(index: number): number {
    const starts = this.#starts;
    let low = 0;
    for (let high = starts.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if ((starts[middle] as number) <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #resize(block: number, change: number): void {
    const starts = this.#starts;
    this.length += change;
    for (let at = block + 1; at < starts.length; at++) starts[at] = (starts[at] as number) + change;
  }
}
