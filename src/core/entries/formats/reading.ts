/**
 * Entries as clients read them: with the version that clients know, and with the remaining TTL
 * instead of the expiry time.
 */
import { chunkSize } from "../collections/member-chunks.ts";
import { formatMetadata, parseMetadata } from "../collections/metadata.ts";
import { PackedMembers, packedText } from "../collections/packed-members.ts";
import { isInternal } from "../keys/internal-keys.ts";
import { type Entry, versionOf, type WalkedEntry } from "./entry.ts";
import { isCollection, type Value } from "./value.ts";
import type { Version } from "./version.ts";

export interface ReadEntry extends Value, Version, Pick<WalkedEntry, "passed"> {
  readonly key: string;
  /** The remaining TTL in milliseconds. Absent if the key does not expire. */
  readonly ttlMs?: number | undefined;
  /**
   * The Unix time from which the entry's TTLs count. Set in a watch or backup, if the node leads,
   * or has restarted and can't tell that time from its wall clock.
   */
  readonly readAtMs?: number | undefined;
  /** The size of the stored value, if a listing left it out. */
  readonly valueBytes?: number | undefined;
  /**
   * Set if this is the first time that a backup receives the collection members in this entry. The
   * backup then has no earlier copy of them to discard.
   */
  readonly isInitial?: true;
}

/**
 * Sets `isInitial` on the entries that may hold several members: the chunks of lists and streams,
 * and the metadata of collections, which contains their first and last chunk.
 */
export function asInitial(entry: ReadEntry): ReadEntry {
  const hasPart = isCollection(entry.type) || chunkSize(entry.key) > 0;
  return hasPart ? { ...entry, isInitial: true } : entry;
}

/** Reads an entry at the current group time. Returns undefined if it has expired. */
export function readAt(entry: Entry | undefined, clockMs: () => number): ReadEntry | undefined {
  const read = entry && readEntry(entry, clockMs);
  return read?.ttlMs === 0 ? undefined : read;
}

/** Like `readAt`, for watch events: an expired entry stays visible until it is deleted. */
export function readEntry(entry: WalkedEntry, clockMs: () => number): ReadEntry {
  const { expiresAtMs } = entry;
  if (expiresAtMs === undefined && entry.clientVersion === undefined) {
    return entry;
  }
  const { key, value, type, valueBytes } = entry;
  const { epoch, sequence } = versionOf(entry);
  const ttlMs =
    expiresAtMs === undefined ? undefined : Math.max(0, Math.ceil(expiresAtMs - clockMs()));
  return valueBytes === undefined
    ? { key, value, type, epoch, sequence, ttlMs }
    : { key, value, valueBytes, epoch, sequence, ttlMs };
}

/**
 * Like `readEntry`, for an entry that may go into a backup. A backup's reader has no group clock,
 * so the expiry times of a packed hash's fields become the milliseconds that are left, as in
 * `ttlMs`. `originMs` returns the Unix time at which the group clock read 0.
 */
export function readChange(
  entry: WalkedEntry,
  clockMs: () => number,
  originMs?: () => number | undefined,
): ReadEntry {
  const metadata = entry.type === "hash" ? parseMetadata(entry.value as string) : undefined;
  if ((entry.expiresAtMs ?? metadata?.earliestMs) === undefined) return readEntry(entry, clockMs);
  const nowMs = Math.floor(clockMs());
  const zeroMs = originMs?.();
  const { key, value, type, epoch, sequence, ttlMs } = readEntry(entry, () => nowMs);
  const readAtMs = zeroMs === undefined ? undefined : zeroMs + nowMs;
  const read = { key, value, type, epoch, sequence, ttlMs, readAtMs };
  if (metadata?.earliestMs === undefined) return read;
  const leftMs = (expiresAtMs?: number) => expiresAtMs && Math.max(0, expiresAtMs - nowMs);
  const fields = new PackedMembers(metadata.extra)
    .all()
    .map(({ name, value, expiresAtMs }) => ({ name, value, expiresAtMs: leftMs(expiresAtMs) }));
  const left = { extra: packedText(fields), earliestMs: leftMs(metadata.earliestMs) };
  return { ...read, value: formatMetadata({ ...metadata, ...left }) };
}

/**
 * Applies `readAt` to each entry. Internal and expired entries are yielded without a value, so that
 * the caller can pause within a long run of them.
 */
export function* readAll(entries: Iterable<Entry>, clockMs: () => number): Generator<ReadEntry> {
  for (const entry of entries) {
    const { key, epoch, sequence } = entry;
    const read = isInternal(key) ? undefined : readAt(entry, clockMs);
    yield read ?? { key, value: undefined, epoch, sequence };
  }
}
