/** Order statistics: the distribution of the k-th smallest of several random numbers. */

/**
 * The mean of the k-th smallest of `count` independent numbers, each uniform on [from, to]: from +
 * (to - from) k / (count + 1). For k = 0 there is nothing to wait for, so it returns 0.
 */
export function meanOfKth(
  numbers: { readonly count: number; readonly from: number; readonly to: number },
  k: number,
): number {
  const { count, from, to } = numbers;
  return k === 0 ? 0 : from + ((to - from) * k) / (count + 1);
}
