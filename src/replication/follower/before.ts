/**
 * A view of a replica as it was before catch-up started. Clients read from this view until catch-up
 * is complete. Pages contain only the newest entry of each key, so a client that read between two
 * pages could see half of a batch.
 *
 * Only the keys that have changed are kept, so the memory cost is similar to that of a new leader's
 * state that is still being built (incoming.ts).
 */
import type { Entry } from "../../entries/entry.ts";
import { compareKeys } from "../../entries/key-order.ts";
import type { KeyRange } from "../../entries/key-walk.ts";
import type { Replica } from "../../entries/replica.ts";

/** The part of a replica that reads use. */
export type Shown = Pick<Replica, "get" | "walk"> & Partial<Pick<Replica, "peek">>;

export class Before implements Shown {
  /** The view contains everything up to this sequence number. */
  readonly watermark: number;
  /** Whether the replica has changed since the view was created. */
  differs = false;
  readonly #replica: Replica;
  /**
   * The old entries of the changed keys. A key that did not exist has a tombstone with version 0.0.
   */
  readonly #changed: Replica;

  /** `changed` must be an empty replica. */
  constructor(replica: Replica, changed: Replica, watermark: number) {
    this.#replica = replica;
    this.#changed = changed;
    this.watermark = watermark;
  }

  /** The memory of the old entries; see Replica.bytes. */
  get bytes(): number {
    return this.#changed.bytes;
  }

  /** Saves the key's current entry before it is overwritten. */
  keep(key: string): void {
    this.differs = true;
    if (this.#changed.get(key) === undefined) {
      const nothing = { key, value: undefined, epoch: 0, sequence: 0 };
      this.#changed.apply(this.#replica.get(key) ?? nothing);
    }
  }

  /** Makes a manually inserted entry visible immediately. */
  putManually(entry: Entry): void {
    if (this.#changed.get(entry.key) !== undefined) {
      this.#changed.apply(entry);
    }
  }

  get(key: string): Entry | undefined {
    const entry = this.#changed.get(key) ?? this.#replica.get(key);
    return entry?.epoch === 0 && entry.value === undefined ? undefined : entry;
  }

  *walk(range: KeyRange): Generator<Entry> {
    const changed = this.#changed.walk(range);
    let next = changed.next();
    for (const entry of this.#replica.walk(range)) {
      for (; !next.done && compareKeys(next.value.key, entry.key) < 0; next = changed.next()) {
        yield next.value;
      }
      if (next.done || next.value.key !== entry.key) {
        yield entry;
      }
    }
    for (; !next.done; next = changed.next()) {
      yield next.value;
    }
  }
}
