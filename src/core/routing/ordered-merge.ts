/** Merges sorted sequences lazily, comparing only the items that are consumed. */
import { compareKeys } from "../entries/keys/key-order.ts";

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
  const head = heap[from] as Head<T>;
  for (let at = from, child = 2 * at + 1; child < heap.length; at = child, child = 2 * at + 1) {
    const right = heap[child + 1];
    if (right !== undefined && isBefore(right, heap[child] as Head<T>)) child += 1;
    const least = heap[child] as Head<T>;
    if (!isBefore(least, head)) return;
    heap[at] = least;
    heap[child] = head;
  }
}

function isBefore(one: Head<Keyed>, other: Head<Keyed>): boolean {
  return compareKeys(one.item.key, other.item.key) < 0;
}
