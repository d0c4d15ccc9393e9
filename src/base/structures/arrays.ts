/**
 * Array operations that work at any length. Spreading an array into a call, as in `Math.max(...a)`
 * or `push(...a)`, passes every item on the stack and throws a RangeError near 700,000 items.
 */

export function pushAll<T>(target: T[], items: Iterable<T>): void {
  for (const item of items) target.push(item);
}

/** The smallest number, or `ceiling` if that is smaller. */
export function minOf(numbers: Iterable<number>, ceiling = Number.POSITIVE_INFINITY): number {
  let min = ceiling;
  for (const number of numbers) min = Math.min(min, number);
  return min;
}

/** The largest number, or `floor` if that is larger. */
export function maxOf(numbers: Iterable<number>, floor = Number.NEGATIVE_INFINITY): number {
  let max = floor;
  for (const number of numbers) max = Math.max(max, number);
  return max;
}

/**
 * Returns for how many leading positions the test holds, by binary search. The test must hold up to
 * some position, and fail from there on.
 */
export function countWhile(length: number, holds: (at: number) => boolean): number {
  let low = 0;
  for (let high = length; low < high;) {
    const middle = (low + high) >> 1;
    if (holds(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
