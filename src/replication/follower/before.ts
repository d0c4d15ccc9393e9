/**
 * What a replica held at a moment, while catch-up changes it. Readers are shown that until all of
 * the catch-up is here: its pages are of a time at which some keys of a batch were written anew
 * already, so in between a reader would see half of that batch.
 *
 * Only what has changed since is kept, so it costs memory as a new leader's state does that is
 * still being built (incoming.ts).
 */
import type { Entry } from "../../entries/entry.ts";
import { compareKeys } from "../../entries/key-order.ts";
import type { ListOptions, Replica } from "../../entries/replica.ts";

/** What readers ask of a replica. */
export type Shown = Pick<Replica, "get" | "list"> & Partial<Pick<Replica, "peek">>;

export class Before implements Shown {
  /** Everything up to here is shown. */
  readonly watermark: number;
  readonly #replica: Replica;
  /** What stood at the keys that have changed; where nothing did, a tombstone of nobody's. */
  readonly #changed: Replica;
  #differs = false;

  /** `changed` is an empty replica. */
  constructor(replica: Replica, changed: Replica, watermark: number) {
    this.#replica = replica;
    this.#changed = changed;
    this.watermark = watermark;
  }

  /** Something has changed since. */
  get differs(): boolean {
    return this.#differs;
  }

  /** Something else is about to stand at this key. */
  keep(key: string): void {
    this.#differs = true;
    if (this.#changed.get(key) === undefined) {
      const nothing = { key, value: undefined, epoch: 0, sequence: 0 };
      this.#changed.apply(this.#replica.get(key) ?? nothing);
    }
  }

  /** An entry was made by hand, and is to be seen at once. */
  putByHand(entry: Entry): void {
    if (this.#changed.get(entry.key) !== undefined) {
      this.#changed.apply(entry);
    }
  }

  get(key: string): Entry | undefined {
    const entry = this.#changed.get(key) ?? this.#replica.get(key);
    return entry?.epoch === 0 && entry.value === undefined ? undefined : entry;
  }

  list({ limit, ...range }: ListOptions): Entry[] {
    const changed = this.#changed.ordered(range);
    let next = changed.next();
    const page: Entry[] = [];
    for (const entry of this.#replica.ordered(range)) {
      while (!next.done && compareKeys(next.value.key, entry.key) <= 0 && page.length < limit) {
        page.push(next.value);
        next = changed.next();
      }
      if (page.length === limit) {
        return page;
      }
      if (this.#changed.get(entry.key) === undefined) {
        page.push(entry);
      }
    }
    for (; !next.done && page.length < limit; next = changed.next()) {
      page.push(next.value);
    }
    return page;
  }
}
