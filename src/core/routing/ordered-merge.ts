/** Merges sorted sequences lazily, comparing only the items that are consumed. */
import { compareKeys } from "../entries/key-order.ts";

interface Keyed {
  readonly key: string;
}

interface Head<T> {
  item: T;
  readonly rest: Iterator<T>;
}

/** Yields the items of all sources in key order. Each source must be in key order. */
export function mergeOrdered<T extends Keyed>(sources: readonly Iterable<T>[]): Iterable<T> {
  return sources.length === 1 ? (sources[0] as Iterable<T>) : mergeSeveral(sources);
}

function* mergeSeveral<T extends Keyed>(sources: readonly Iterable<T>[]): Generator<T> {
  const heap: Head<T>[] = [];
  for (const source of sources) {
    const rest = source[Symbol.iterator]();
    const first = rest.next();
    if (!first.done) {
      heap.push({ item: first.value, rest });
    }
  }
  for (let at = (heap.length >> 1) - 1; at >= 0; at--) {
    sink(heap, at);
  }
  for (let head = heap[0]; head !== undefined; head = heap[0]) {
    yield head.item;
    const next = head.rest.next();
    if (next.done) {
      const last = heap.pop() as Head<T>;
      if (heap.length > 0) {
        heap[0] = last;
      }
    } else {
      head.item = next.value;
    }
    sink(heap, 0);
  }
}

/** Sifts the head at this index down until the heap is in order. */
function sink<T extends Keyed>(heap: Head<T>[], from: number): void {
  let at = from;
  for (;;) {
    const least = leastOf(heap, at);
    if (least === at) {
      return;
    }
    const head = heap[at] as Head<T>;
    heap[at] = heap[least] as Head<T>;
    heap[least] = head;
    at = least;
  }
}

/** The index of the smallest item among this node and its two children. */
function leastOf<T extends Keyed>(heap: readonly Head<T>[], at: number): number {
  let least = at;
  for (let child = 2 * at + 1; child <= 2 * at + 2 && child < heap.length; child++) {
    if (compareKeys((heap[child] as Head<T>).item.key, (heap[least] as Head<T>).item.key) < 0) {
      least = child;
    }
  }
  return least;
}
