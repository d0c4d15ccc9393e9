/** LZF, which Redis compresses strings with: literal bytes, and copies of earlier output. */

/** Three bytes can stand for a copy of 264. */
export const LZF_RATIO_MAX = 88;

/** Returns undefined unless the input yields exactly `size` bytes. */
export function decompress(input: Buffer, size: number): Buffer | undefined {
  const output = Buffer.allocUnsafe(size);
  let to = 0;
  for (let at = 0; at < input.length; ) {
    const control = input[at++] as number;
    if (control < 32) {
      const end = at + control + 1;
      if (end > input.length || to + control >= size) return undefined;
      while (at < end) output[to++] = input[at++] as number;
      continue;
    }
    let length = (control >> 5) + 2;
    if (length === 9) length += input[at++] ?? 0;
    let from = to - ((control & 0x1f) << 8) - (input[at++] ?? 0) - 1;
    if (at > input.length || from < 0 || to + length > size) return undefined;
    // Byte by byte, because a copy may overlap its own output.
    for (; length > 0; length--) output[to++] = output[from++] as number;
  }
  return to === size ? output : undefined;
}
