/**
 * Computes a digest incrementally while writes continue, by walking the records in number order.
 *
 * A write to a record that the walk has passed removes the old entry from the digest and adds the
 * new one. Other records are picked up when the walk reaches them. So the result describes the
 * moment when the walk ends, whatever was written in the meantime.
 */
import { isMemberKey } from "./collections/member-entry.ts";
import { Digest } from "./digest.ts";
import type { Entry } from "./entry.ts";
import { isInternal } from "./internal-keys.ts";

export class DigestWalk {
  readonly digest = new Digest();
  /** The number of the last record visited. */
  #number = 0;

  /** Visits the next record. */
  take(number: number, entry: Entry): void {
    this.#number = number;
    this.#count(entry, "add");
  }

  /** Call this before an entry is removed from a record. */
  entryRemoved(number: number, entry: Entry): void {
    if (number <= this.#number) {
      this.#count(entry, "remove");
    }
  }

  /** Call this after an entry is stored in a record. */
  entryAdded(number: number, entry: Entry): void {
    if (number <= this.#number) {
      this.#count(entry, "add");
    }
  }

  #count(entry: Entry, how: "add" | "remove"): void {
    if (isCounted(entry)) {
      this.digest[how](entry);
    }
  }
}

/** Excludes tombstones, which nodes drop at different times, and a group's own keys. */
function isCounted({ key, value }: Entry): boolean {
  return value !== undefined && (!isInternal(key) || isMemberKey(key));
}
