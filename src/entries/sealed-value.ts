/**
 * Values that carry more than JSON text: when they end, which version clients know them by, and
 * whether they are raw bytes. Such a value is *sealed*: a head stands before its text, behind a
 * character with which no JSON text begins. So it passes through replicas, frames, logs and files
 * as any other text, and a plain value costs nothing.
 *
 *   U+0001 · the head as JSON · a line feed · the value as JSON text
 */
import type { Entry } from "./entry.ts";
import type { Version } from "./version.ts";

const SEAL = "\u0001";
/** The first unit, and the first byte, of a sealed value. */
export const SEAL_UNIT = 1;

/** What stands before a value. */
export interface Head {
  /** The version under which clients know the value; absent: that of its entry. */
  readonly version?: Version;
  /** When it ends, by the group's clock (see GroupClock), in ms. */
  readonly expiresAtMs?: number;
  /** The value is bytes; its text is their base64 as a JSON string. */
  readonly raw?: true;
}

/** The names in the JSON text, which are part of the file format and the protocol. */
interface StoredHead {
  readonly version: Version | undefined;
  readonly endsMs: number | undefined;
  readonly raw: true | undefined;
}

/** An entry as clients see it: its value without the head, under the version that they know. */
export interface ShownEntry extends Entry, Omit<Head, "version"> {}

/** The text of a value with this head; the plain value where the head says nothing. */
export function seal(value: string, { version, expiresAtMs, raw }: Head): string {
  if (version === undefined && expiresAtMs === undefined && raw === undefined) {
    return value;
  }
  const known = version && { epoch: version.epoch, sequence: version.sequence };
  const stored: StoredHead = { version: known, endsMs: expiresAtMs, raw };
  return `${SEAL}${JSON.stringify(stored)}\n${value}`;
}

/** An entry as a reader gets it. */
export interface ReadEntry extends Entry {
  /** The value is bytes; its text is their base64 as a JSON string. */
  readonly raw?: true;
  /** How long it will stand, in ms; absent: without an end. */
  readonly ttlMs?: number;
}

/**
 * The entry as a reader gets it at this time of the group; the same object where its value is
 * plain, undefined where its time is over.
 */
export function readAt(entry: Entry | undefined, clockMs: () => number): ReadEntry | undefined {
  if (entry === undefined || !isSealed(entry.value)) {
    return entry;
  }
  const { expiresAtMs, ...shown } = unseal(entry);
  if (expiresAtMs === undefined) {
    return shown;
  }
  const ttlMs = Math.ceil(expiresAtMs - clockMs());
  return ttlMs <= 0 ? undefined : { ...shown, ttlMs };
}

/** As `readAt`, of a change that is told: one whose time is over stands until it is removed. */
export function readEntry(entry: Entry, clockMs: () => number): ReadEntry {
  const { expiresAtMs, ...shown } = unseal(entry);
  return expiresAtMs === undefined
    ? shown
    : { ...shown, ttlMs: Math.max(0, Math.ceil(expiresAtMs - clockMs())) };
}

/** As `readAt`, of those whose time is not over. */
export function* readAll(
  entries: Iterable<Entry>,
  clockMs: () => number,
): Generator<ReadEntry & { readonly value: string }> {
  for (const entry of entries) {
    const read = readAt(entry, clockMs);
    if (read?.value !== undefined) {
      yield read as ReadEntry & { readonly value: string };
    }
  }
}

/**
 * The value of an entry that is to get another version, under which clients still find the old one.
 */
export function keepVersion(entry: Entry): string | undefined {
  const { value, epoch, sequence, ...head } = unseal(entry);
  return value === undefined ? undefined : seal(value, { ...head, version: { epoch, sequence } });
}

/** Whether the value has a head. */
export function isSealed(value: string | undefined): boolean {
  return value?.charCodeAt(0) === SEAL_UNIT;
}

/** The entry as clients see it; the same object where its value is plain. */
export function unseal(entry: Entry): ShownEntry {
  const { key, value, epoch, sequence } = entry;
  if (value === undefined || value.charCodeAt(0) !== SEAL_UNIT) {
    return entry;
  }
  const end = value.indexOf("\n");
  const { version, endsMs, raw } = JSON.parse(value.slice(1, end)) as StoredHead;
  return {
    key,
    value: value.slice(end + 1),
    epoch,
    sequence,
    ...version,
    ...(endsMs !== undefined && { expiresAtMs: endsMs }),
    ...(raw && { raw }),
  };
}
