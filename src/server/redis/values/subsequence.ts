/**
 * The longest common subsequence of two byte strings. The usual table has the subsequence's length
 * for each pair of prefixes. Along a row, that length grows by at most 1, so one bit per cell is
 * enough, and an addition computes eight cells at once.
 */

import { madeProgress, STEP_BYTES } from "#base/work/progress.ts";

/** Consecutive bytes of the subsequence, and where they start in each string. */
export interface LcsMatch {
  readonly starts: readonly [number, number];
  readonly length: number;
}

/** Returns the runs of the subsequence, last one first. Ties are broken as Redis breaks them. */
export function commonRuns(one: string, other: string): LcsMatch[] {
  const width = Math.ceil(other.length / 8);
  const table = tableOf(one, other, width);
  const runs: LcsMatch[] = [];
  for (let row = one.length - 1, column = other.length - 1; row >= 0 && column >= 0;) {
    const end = row;
    for (; row >= 0 && one.charCodeAt(row) === other.charCodeAt(column); row--) column -= 1;
    if (row < end) runs.push({ starts: [row + 1, column + 1], length: end - row });
    else if ((table[row * width + (column >> 3)] as number) & (1 << (column & 7))) column -= 1;
    else row -= 1;
  }
  return runs;
}

/**
 * Builds the table of subsequence lengths. It has a row of `width` bytes for each byte of `one`,
 * and each row has a bit for each byte of `other`. A bit is 0 where the length grows by one.
 */
function tableOf(one: string, other: string, width: number): Uint8Array {
  // For each byte value in `one`, a bit mask of the positions at which `other` has that value.
  const masks = new Array<Uint8Array | undefined>(256).fill(undefined);
  for (let row = 0; row < one.length; row++) masks[one.charCodeAt(row)] ??= new Uint8Array(width);
  for (let column = 0; column < other.length; column++) {
    const mask = masks[other.charCodeAt(column)];
    if (mask) mask[column >> 3] = (mask[column >> 3] as number) | (1 << (column & 7));
  }
  const table = new Uint8Array(one.length * width);
  for (let row = 0, at = 0; row < one.length; row++) {
    const mask = masks[one.charCodeAt(row)] as Uint8Array;
    for (let byte = 0, sum = 0; byte < width; byte++, at++) {
      const above = row === 0 ? 0xff : (table[at - width] as number);
      const matched = above & (mask[byte] as number);
      sum = above + matched + (sum >> 8);
      table[at] = sum | (above - matched);
      if (at % STEP_BYTES === 0) madeProgress();
    }
  }
  return table;
}
