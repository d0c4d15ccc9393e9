import { countWhile } from "#base/structures/arrays.ts";

/**
 * A set of names in 8 bytes for each. A Bloom filter would be smaller, but each of its false
 * positives would hide a missing key.
 */
export class KeyHashes {
  readonly #sorted: BigUint64Array;

  private constructor(sorted: BigUint64Array) {
    this.#sorted = sorted;
  }

  /** `expected` is an estimate of the number of names. */
  static async of(pages: AsyncIterable<readonly string[]>, expected: number) {
    let hashes = new BigUint64Array(expected);
    let size = 0;
    for await (const names of pages) {
      if (size + names.length > hashes.length) {
        const larger = new BigUint64Array(Math.ceil(1.25 * (size + names.length)));
        larger.set(hashes);
        hashes = larger;
      }
      for (const name of names) hashes[size++] = Bun.hash.wyhash(name);
    }
    return new KeyHashes(hashes.subarray(0, size).sort());
  }

  has(name: string): boolean {
    const hash = Bun.hash.wyhash(name);
    const sorted = this.#sorted;
    return sorted[countWhile(sorted.length, (at) => (sorted[at] as bigint) < hash)] === hash;
  }
}
