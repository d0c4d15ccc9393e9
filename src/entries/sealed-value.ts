/**
 * Values with metadata: an expiry time, the version that clients see, or a flag for raw bytes. Such
 * a value is *sealed*: it is prefixed with a header, starting with a character that JSON never
 * starts with. Replicas, frames, logs and files treat it as any other string, and plain values cost
 * nothing extra.
 *
 *   U+0001 · the header as JSON · a line feed · the value as JSON
 */
import type { Entry } from "./entry.ts";
import type { Version } from "./version.ts";

const SEAL = "\u0001";
/** The first UTF-16 unit, and the first byte, of a sealed value. */
export const SEAL_UNIT = 1;

/** The header of a sealed value. */
export interface Head {
  /** The version that clients see. If absent, it is the entry's own. */
  readonly version?: Version;
  /** When the value expires, in milliseconds on the group clock (see GroupClock). */
  readonly expiresAtMs?: number;
  /** Set if the value is raw bytes, stored as a base64 JSON string. */
  readonly raw?: true;
}

/** The field names in the JSON, which are part of the file format and the protocol. */
interface StoredHead {
  readonly version: Version | undefined;
  readonly endsMs: number | undefined;
  readonly raw: true | undefined;
}

/** An entry as clients see it: without the header, and with the client-visible version. */
export interface ShownEntry extends Entry, Omit<Head, "version"> {}

/** Prefixes a value with this header, or returns it unchanged if the header is empty. */
export function seal(value: string, { version, expiresAtMs, raw }: Head): string {
  if (version === undefined && expiresAtMs === undefined && raw === undefined) {
    return value;
  }
  const known = version && { epoch: version.epoch, sequence: version.sequence };
  const stored: StoredHead = { version: known, endsMs: expiresAtMs, raw };
  return `${SEAL}${JSON.stringify(stored)}\n${value}`;
}

/** An entry as returned by a read. */
export interface ReadEntry extends Entry {
  /** Set if the value is raw bytes, stored as a base64 JSON string. */
  readonly raw?: true;
  /** The remaining TTL in milliseconds. Absent if the key does not expire. */
  readonly ttlMs?: number;
}

/**
 * Reads an entry at the current group time. Returns the same object for a plain value, and
 * undefined if it has expired.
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

/** Like `readAt`, for watch events: an expired entry stays visible until it is deleted. */
export function readEntry(entry: Entry, clockMs: () => number): ReadEntry {
  const { expiresAtMs, ...shown } = unseal(entry);
  return expiresAtMs === undefined
    ? shown
    : { ...shown, ttlMs: Math.max(0, Math.ceil(expiresAtMs - clockMs())) };
}

/** Applies `readAt` to each entry, and skips tombstones and expired entries. */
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

/** The value for rewriting an entry under a new version while clients still see the old one. */
export function keepVersion(entry: Entry): string | undefined {
  const { value, epoch, sequence, ...head } = unseal(entry);
  return value === undefined ? undefined : seal(value, { ...head, version: { epoch, sequence } });
}

/** Whether the value has a header. */
export function isSealed(value: string | undefined): boolean {
  return value?.charCodeAt(0) === SEAL_UNIT;
}

/** The entry as clients see it. Returns the same object for a plain value. */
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
