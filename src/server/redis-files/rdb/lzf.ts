/** LZF, which Redis compresses strings with: literal bytes, and copies of earlier output. */

/** The best ratio that LZF can reach: three bytes encode a copy of 264. */
export const LZF_RATIO_MAX = 88;

/** Returns undefined unless the input yields exactly `size` bytes. */
export function decompress(input: Buffer, size: number): Buffer | undefined {
  const output = Buffer.allocUnsafe(size);
  let to = 0;
  for (let at = 0; at < input.length;) {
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

const LITERALS_MAX = 32;
/** The bytes that are compared at once. The format allows copies of three, but they gain little. */
const WORD = 4;
const SHORT_RUN = 2 * WORD;
const COPY = { longest: 264, farthest: 8_192 };
const HASH_BITS = 14;
/** The search's stride grows by one after `2 ** shift` misses, so random bytes cost little. */
const STRIDE = { shift: 4, missesMax: 960 };
/** Strings below this size seldom shrink, so their stride grows twice as fast. */
const SHORT_BYTES = 256;

/** The last position of each word's hash. Matches are verified, so the table is never reset. */
const lastSeen = new Int32Array(1 << HASH_BITS);

/**
 * Compresses the strings within one buffer. It works on each string in pieces, so that the caller
 * can pause in between.
 */
export class Compressor {
  /** The size of the current string's output so far. */
  size = 0;
  readonly #input: DataView;
  #output = new DataView(new ArrayBuffer(0));
  #start = 0;
  #end = 0;

  constructor({ buffer, byteOffset, length }: Buffer) {
    this.#input = new DataView(buffer, byteOffset, length);
  }

  /** The current string's compressed bytes. They are valid until the next `begin`. */
  get bytes(): Uint8Array {
    return new Uint8Array(this.#output.buffer, 0, this.size);
  }

  begin(start: number, end: number): void {
    const bytesMax = end - start + Math.ceil((end - start) / LITERALS_MAX);
    if (this.#output.byteLength < bytesMax) {
      this.#output = new DataView(Buffer.allocUnsafeSlow(bytesMax).buffer);
    }
    this.#start = start;
    this.#end = end;
    this.size = 0;
  }

  /**
   * Compresses the string's next piece, whose size must be a multiple of 32 unless it is the last.
   * If the output ends up no smaller than the string, only `size` is valid, not `bytes`.
   */
  add(from: number, to: number): void {
    const input = this.#input;
    const start = this.#start;
    const shift = this.#end - start < SHORT_BYTES ? STRIDE.shift - 1 : STRIDE.shift;
    let done = from;
    let misses = 0;
    for (let at = from; at + WORD <= to;) {
      const word = input.getInt32(at, true);
      const hash = hashOf(word);
      const distance = at - (lastSeen[hash] as number);
      lastSeen[hash] = at;
      // The processor can predict none of the conditions for a match, so one branch tests them all.
      // `outOfReach` has all bits set if any of the three differences is negative, and else none.
      const outOfReach =
        ((distance - 1) | (at - distance - start) | (COPY.farthest - distance)) >> 31;
      const candidate = input.getInt32(at - (distance & ~outOfReach), true);
      if (((candidate ^ word) | outOfReach) !== 0) {
        at += 1 + (misses >> shift);
        if (misses < STRIDE.missesMax) misses++;
        continue;
      }
      const end = endOfMatch(input, at + WORD, distance, Math.min(to, at + COPY.longest));
      if (misses >> shift > 0) {
        // Extend the match backward, because a stride may have skipped its start.
        const first = Math.max(done, start + distance, end - COPY.longest);
        while (at > first && input.getUint8(at - 1) === input.getUint8(at - 1 - distance)) at--;
      }
      if (done < at) this.#writeLiterals(done, at);
      this.#writeCopy(end - at, distance);
      if (end + WORD <= to) lastSeen[hashOf(input.getInt32(end - 1, true))] = end - 1;
      at = end;
      done = end;
      misses = 0;
    }
    const isInVain = to === this.#end && this.size + to - done >= to - start;
    if (isInVain) this.size += to - done;
    else if (done < to) this.#writeLiterals(done, to);
  }

  /** The range must not be empty. */
  #writeLiterals(from: number, to: number): void {
    const input = this.#input;
    const output = this.#output;
    let { size } = this;
    if (to - from <= SHORT_RUN && from + SHORT_RUN <= this.#end) {
      // Most runs are short. Copying two words, whatever the length, saves them a loop.
      output.setUint8(size, to - from - 1);
      output.setInt32(size + 1, input.getInt32(from, true), true);
      output.setInt32(size + 1 + WORD, input.getInt32(from + WORD, true), true);
      this.size = size + 1 + to - from;
      return;
    }
    for (let at = from; at < to;) {
      const end = Math.min(to, at + LITERALS_MAX);
      output.setUint8(size++, end - at - 1);
      for (; at + WORD <= end; at += WORD, size += WORD)
        output.setInt32(size, input.getInt32(at, true), true);
      while (at < end) output.setUint8(size++, input.getUint8(at++));
    }
    this.size = size;
  }

  #writeCopy(length: number, distance: number): void {
    const output = this.#output;
    let { size } = this;
    output.setUint8(size++, (Math.min(length - 2, 7) << 5) | ((distance - 1) >> 8));
    if (length >= 9) output.setUint8(size++, length - 9);
    output.setUint8(size++, distance - 1);
    this.size = size;
  }
}

/** Returns the first offset whose byte differs from the one `distance` before it, or `limit`. */
function endOfMatch(input: DataView, from: number, distance: number, limit: number): number {
  let at = from;
  for (; at + WORD <= limit; at += WORD) {
    const difference = input.getInt32(at) ^ input.getInt32(at - distance);
    // The words are big-endian, so every eight leading zeros are one equal byte.
    if (difference !== 0) return at + (Math.clz32(difference) >> 3);
  }
  while (at < limit && input.getUint8(at) === input.getUint8(at - distance)) at++;
  return at;
}

/** Fibonacci hashing. */
function hashOf(word: number): number {
  return Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS);
}
