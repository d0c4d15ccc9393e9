/** Rounding for charts. */

/** The top of an axis: the next of 1, 2, 5, 10, 20 … that is at least `value`. */
export function axisTop(value: number): number {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 5].find((step) => step * power >= value) ?? 10) * power;
}

/** Rounds a coordinate, which keeps SVG paths short. */
export function tenth(number: number): number {
  return Math.round(number * 10) / 10;
}
