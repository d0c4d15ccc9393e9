/**
 * The keys as one request sees them: its own writes, over those of the earlier requests in its
 * batch, over the replica. Commands are synchronous functions over this view. Nothing that they
 * write takes effect until the whole request has succeeded.
 */
import type { Proposer } from "../api/proposer.ts";
import { utf8Length } from "../base/utf8.ts";
import { type Entry, versionOf, type Write } from "../entries/entry.ts";
import type { PresentValue } from "../entries/value.ts";
import type { Version } from "../entries/version.ts";
import { ByKey } from "./by-key.ts";

/** Shorter JSON texts, such as counters, count one byte per character, which saves a scan. */
const MEASURED_ABOVE = 24;

/** A key that exists. It has no client version yet if this batch wrote its value. */
export interface Item extends Write {
  readonly value: string;
}

export type Source = Pick<Proposer, "replica" | "partitioned" | "clockMs" | "downtime">;

export class View {
  readonly #source: Source;
  readonly #earlier: ByKey<Write> | undefined;
  readonly #writes = new ByKey<Write>();
  /** Entries that were read from the replica, so that a large value is decoded only once. */
  #read: ByKey<Entry> | undefined;
  #clockMs: number | undefined;
  /** The bytes of the values that were read or written, which is a measure of the work done. */
  touchedBytes = 0;
  /** How many digits of decimal numbers were added. */
  addedDigits = 0;
  /** How many of the following operations are skipped. */
  skipped = 0;

  /** `earlier` holds the writes of the earlier requests in the batch. */
  constructor(source: Source, earlier?: ByKey<Write>) {
    this.#source = source;
    this.#earlier = earlier;
  }

  /** The last write to each key. */
  get writes(): ByKey<Write> {
    return this.#writes;
  }

  /** The group clock, which stands still during a request. */
  get clockMs(): number {
    this.#clockMs ??= this.#source.clockMs();
    return this.#clockMs;
  }

  /** Returns undefined if the key does not exist or has expired. */
  get(key: string): Item | undefined {
    return this.live(this.#written(key) ?? this.#committed(key));
  }

  /**
   * What is stored for the key, even if that is a tombstone or has expired. The value may be
   * replaced by an empty one, because decoding thousands of large ones would block the node.
   */
  outline(key: string): Write | undefined {
    return this.#written(key) ?? this.#asRead(this.#source.replica.outline(key));
  }

  /** Returns undefined for a tombstone or a key that has expired. */
  live(stored: Write | undefined): Item | undefined {
    if (stored?.value === undefined) return undefined;
    const { expiresAtMs } = stored;
    return expiresAtMs !== undefined && expiresAtMs <= this.clockMs ? undefined : (stored as Item);
  }

  /** Sets the key's value. It gets the batch's version, unless it keeps `clientVersion`. */
  put(
    key: string,
    { value, type }: PresentValue,
    expiresAtMs?: number,
    clientVersion?: Version,
  ): Item {
    const item = { key, value, type, expiresAtMs, clientVersion };
    this.#writes.set(item);
    this.touch(item);
    return item;
  }

  /** Counts a value that was read or written. */
  touch({ value, type }: PresentValue): void {
    const isMeasured = type === undefined && value.length > MEASURED_ABOVE;
    this.touchedBytes += isMeasured ? utf8Length(value) : value.length;
  }

  delete(key: string): void {
    this.#writes.set({ key, value: undefined });
  }

  /** The expiry time for this TTL; undefined for none. */
  expiryOf(ttlMs: number | null | undefined): number | undefined {
    return typeof ttlMs === "number" ? Math.ceil(this.clockMs + ttlMs) : undefined;
  }

  #written(key: string): Write | undefined {
    return this.#writes.get(key) ?? this.#earlier?.get(key);
  }

  #committed(key: string): Write | undefined {
    const known = this.#read?.get(key);
    if (known !== undefined) return known;
    const read = this.#asRead(this.#source.replica.get(key));
    if (read === undefined) return undefined;
    this.#read ??= new ByKey();
    this.#read.set(read);
    return read;
  }

  #asRead(entry: Entry | undefined): Entry | undefined {
    if (entry === undefined || isHidden(entry, this.#source)) return undefined;
    const { key, value, type, expiresAtMs, epoch, sequence } = entry;
    if (expiresAtMs !== undefined) this.#source.downtime.checkExpiry(expiresAtMs);
    return { key, value, type, expiresAtMs, clientVersion: versionOf(entry), epoch, sequence };
  }
}

/** An entry that was injected into one replica of a partition is not part of the cluster's data. */
export function isHidden({ epoch }: Entry, { partitioned }: Source): boolean {
  return partitioned && epoch === 0;
}
