import { madeProgress } from "#base/work/progress.ts";

/** Up to this many items are searched in order, which is faster than creating a `Map`. */
const SEARCHED_MAX = 8;

/** Items with distinct keys, in order of first insertion. Most requests have just one. */
export class ByKey<Item extends { readonly key: string }> {
  readonly items: Item[] = [];
  #positions: Map<string, number> | undefined;
  /** The items from index `from` on were added by `append`, and are not in `#positions` yet. */
  #appended: { readonly prefix: string; readonly from: number } | undefined;

  get(key: string): Item | undefined {
    const position = this.#positionOf(key);
    return position < 0 ? undefined : this.items[position];
  }

  /** Adds the item, or replaces the one with its key. Returns true if it was added. */
  set(item: Item): boolean {
    const { items } = this;
    const position = this.#positionOf(item.key);
    if (position >= 0) {
      items[position] = item;
      return false;
    }
    this.#positions?.set(item.key, items.length);
    if (items.push(item) === SEARCHED_MAX + 1) {
      this.#positions = new Map();
      for (let at = 0; at < items.length; at++) this.#positions.set((items[at] as Item).key, at);
    }
    return true;
  }

  /** Like `set`, for one of many new keys with this prefix, which are seldom looked up again. */
  append(item: Item, prefix: string): void {
    if (this.#positions === undefined) {
      this.set(item);
      return;
    }
    if (this.#appended?.prefix !== prefix) {
      this.#indexAppended(this.#positions);
      this.#appended = { prefix, from: this.items.length };
    }
    this.items.push(item);
  }

  #indexAppended(positions: Map<string, number>): void {
    const { items } = this;
    for (let at = this.#appended?.from ?? items.length; at < items.length; at++) {
      positions.set((items[at] as Item).key, at);
      madeProgress();
    }
    this.#appended = undefined;
  }

  #positionOf(key: string): number {
    const positions = this.#positions;
    if (positions !== undefined) {
      if (this.#appended && key.startsWith(this.#appended.prefix)) this.#indexAppended(positions);
      return positions.get(key) ?? -1;
    }
    const { items } = this;
    // A command mostly looks for what it has just written.
    for (let at = items.length - 1; at >= 0; at--) {
      if ((items[at] as Item).key === key) return at;
    }
    return -1;
  }
}
