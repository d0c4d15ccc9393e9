/**
 * Record numbers in key order, so that a listing costs only as much as its page. Only new keys and
 * the start of a page need a search; updating an existing key does not touch the index.
 */
import type { WalkedEntry } from "../entry.ts";
import type { KeyProbe } from "./key-probe.ts";
import { RankedIndex } from "./ranked-index.ts";
import type { Records } from "./records.ts";

export class KeyIndex {
  readonly #records: Records;
  readonly #probe: KeyProbe;
  readonly #numbers: RankedIndex;
  /** Counts additions and removals, so that iterators notice changes. */
  #changes = 0;

  /** All searches are for the key that the probe holds. */
  constructor(records: Records, probe: KeyProbe) {
    this.#records = records;
    this.#probe = probe;
    this.#numbers = new RankedIndex((number, from) => records.compareKey(number, probe, from));
  }

  /** Adds the record with the probe's key, which must be new. */
  add(number: number): void {
    this.#changes += 1;
    this.#numbers.add(number);
  }

  /** Removes the record with the probe's key. */
  remove(number: number): void {
    this.#changes += 1;
    this.#numbers.remove(number);
  }

  /** Call this after the record with the probe's key has got another number. */
  renumber(from: number, to: number): void {
    this.#numbers.renumber(from, to);
  }

  /**
   * Yields the entries with keys ≥ `first` in order, including tombstones. The index may change
   * during the iteration, and each key is still greater than the previous one.
   */
  *from(first: string, values: boolean): Generator<WalkedEntry> {
    this.#probe.set(first);
    let slices = this.#numbers.slices(false);
    for (let next = slices.next(); next.done !== true; next = slices.next()) {
      const numbers = next.value;
      for (let at = 0; at < numbers.length; at++) {
        const number = numbers[at] as number;
        const entry = values ? this.#records.entry(number) : this.#records.withoutValue(number);
        const changes = this.#changes;
        yield entry;
        if (changes === this.#changes) continue;
        this.#probe.set(entry.key);
        slices = this.#numbers.slices(true);
        break;
      }
    }
  }

  /** The numbers of the first `count` records with keys ≥ the probe, or > if `isAfter` is set. */
  numbersFrom(isAfter: boolean, count: number): Int32Array {
    const numbers = new Int32Array(count);
    let filled = 0;
    for (const slice of this.#numbers.slices(isAfter)) {
      const taken = slice.subarray(0, count - filled);
      numbers.set(taken, filled);
      filled += taken.length;
      if (filled === count) break;
    }
    return numbers.subarray(0, filled);
  }
}
