/**
 * Callbacks ordered by time, then by insertion, in a binary heap. Callbacks for the current time
 * use a plain list instead, because most are for the end of the current turn.
 */

export interface Due {
  readonly atMs: number;
  readonly run: () => void;
  /** A repeating callback, which does not prevent the clock from being idle. */
  readonly repeating: boolean;
  /** It has run or was canceled, so the queue skips it. */
  done: boolean;
}

interface Placed {
  readonly due: Due;
  readonly order: number;
}

export class DueQueue {
  #order = 0;
  readonly #heap: Placed[] = [];
  /** The time of the last callback taken. A new one for that time runs after all existing ones. */
  #nowMs = Number.NEGATIVE_INFINITY;
  #turn: Due[] = [];
  #taken = 0;

  add(due: Due): void {
    if (due.atMs === this.#nowMs) {
      this.#turn.push(due);
    } else {
      this.#push({ due, order: this.#order++ });
    }
  }

  /** Removes and returns the next callback, if it is due by `endMs`. */
  take(endMs: number): Due | undefined {
    for (;;) {
      const top = this.#heap[0]?.due;
      const inTurn = this.#turn[this.#taken];
      // What is due now in the heap was added before any in the turn's list.
      if (inTurn !== undefined && (top === undefined || top.atMs > inTurn.atMs)) {
        if (inTurn.atMs > endMs) {
          return undefined;
        }
        this.#taken += 1;
        if (!inTurn.done) {
          return inTurn;
        }
        continue;
      }
      if (top === undefined || top.atMs > endMs) {
        return undefined;
      }
      this.#pop();
      if (!top.done) {
        this.#startTurn(top.atMs);
        return top;
      }
    }
  }

  #startTurn(atMs: number): void {
    if (atMs !== this.#nowMs) {
      this.#nowMs = atMs;
      this.#turn = [];
      this.#taken = 0;
    }
  }

  #push(placed: Placed): void {
    const heap = this.#heap;
    let hole = heap.length;
    heap.push(placed);
    while (hole > 0) {
      const parent = (hole - 1) >> 1;
      const above = heap[parent] as Placed;
      if (isBefore(above, placed)) {
        break;
      }
      heap[hole] = above;
      hole = parent;
    }
    heap[hole] = placed;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Placed;
    const size = heap.length;
    if (size === 0) {
      return;
    }
    let hole = 0;
    for (;;) {
      let child = 2 * hole + 1;
      if (child >= size) {
        break;
      }
      if (child + 1 < size && isBefore(heap[child + 1] as Placed, heap[child] as Placed)) {
        child += 1;
      }
      const below = heap[child] as Placed;
      if (isBefore(last, below)) {
        break;
      }
      heap[hole] = below;
      hole = child;
    }
    heap[hole] = last;
  }
}

function isBefore(one: Placed, other: Placed): boolean {
  return (
    one.due.atMs - other.due.atMs < 0 ||
    (one.due.atMs === other.due.atMs && one.order < other.order)
  );
}
