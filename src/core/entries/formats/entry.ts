/**
 * The effect of one write on one key. The leader creates an entry once, and it is immutable: the
 * same object goes to the leader's replica, the storage batch and the outgoing frame.
 */
import type { ReceivedBytes, StringOrBytes } from "#base/encoding/received-bytes.ts";
import type { Value, ValueType } from "./value.ts";
import type { Version } from "./version.ts";

/** An entry before the leader has given it a version. Without a value, it is a tombstone. */
export interface Write extends Omit<Value, "value"> {
  /** As in Value, except that a large `string` or `bytes` may still be as it was received. */
  readonly value: StringOrBytes | undefined;
  /** The client's key, after the prefix of its database (databases.ts). */
  readonly key: string;
  /** When the value expires, in milliseconds on the group clock (see GroupClock). */
  readonly expiresAtMs?: number | undefined;
  /**
   * The version that clients see, if it is not the entry's own. A value keeps its version when its
   * TTL changes, and when an election renumbers its entry.
   */
  readonly clientVersion?: Version | undefined;
}

/** A write whose value is a string, as that of every write that is read. */
export interface DecodedWrite extends Write {
  readonly value: string | undefined;
}

export interface Entry extends DecodedWrite, Version {}

/**
 * A leader's new entry whose value is still in the buffers of its request. `value` decodes it, so
 * the path of a write uses the functions of packed-entry.ts instead.
 *
 * The entry is a reader of those buffers until it has been sent and stored. Whatever holds a new
 * entry for longer must call `keep`, or hold the result of `unpacked`.
 */
export class ReceivedEntry implements Entry {
  readonly key: string;
  readonly type: ValueType | undefined;
  readonly expiresAtMs: number | undefined;
  readonly clientVersion: Version | undefined;
  readonly epoch: number;
  readonly sequence: number;
  readonly write: Write;
  readonly received: ReceivedBytes;

  constructor(write: Write, received: ReceivedBytes, { epoch, sequence }: Version) {
    this.key = write.key;
    this.type = write.type;
    this.expiresAtMs = write.expiresAtMs;
    this.clientVersion = write.clientVersion;
    this.epoch = epoch;
    this.sequence = sequence;
    this.write = write;
    this.received = received;
    received.retain();
  }

  get value(): string {
    return this.received.toString();
  }
}

/** Called once for a leader's new entries, when they have been sent and stored. */
export function release(entries: readonly Entry[] = []): void {
  for (const entry of entries) if (entry instanceof ReceivedEntry) entry.received.release();
}

/** Makes a new entry valid for as long as it is referenced. */
export function keep(entry: Entry): void {
  if (entry instanceof ReceivedEntry) entry.received.retain();
}

/** Gives a write its version. Plain entries have one shape, which keeps property access fast. */
export function toEntry(write: Write, epoch: number, sequence: number): Entry {
  const { key, value, type, expiresAtMs, clientVersion } = write;
  if (typeof value === "object") return new ReceivedEntry(write, value, { epoch, sequence });
  return { key, value, type, expiresAtMs, clientVersion, epoch, sequence };
}

/** The version that clients see. */
export function versionOf({ clientVersion, epoch, sequence }: Entry): Version {
  return clientVersion ?? { epoch, sequence };
}

/**
 * A write or entry whose value may have been left out to save time. `value` is then the empty
 * string.
 */
export interface EntryHeader extends DecodedWrite {
  /** The size of the stored value, if it was left out. */
  readonly valueBytes?: number | undefined;
}

/** An entry from a walk in key order. */
export interface WalkedEntry extends Entry, EntryHeader {
  /**
   * Set if the walk has skipped a run of keys that a flush hides. It is the length of that run,
   * whose last key is this entry's.
   */
  readonly passed?: number;
}
