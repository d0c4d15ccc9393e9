/** Compares what a key holds in two states. */
import { hasPositions } from "#base/keyspace/collection-types.ts";
import { HISTORY_FIELDS } from "#core/entries/collections/stream-history.ts";
import { bytesOf, fromJson } from "#core/entries/formats/value.ts";
import {
  type BackupEntry,
  type Ending,
  type EndingMember,
  hasLinesInOrder,
} from "../transfer/backup-format.ts";
import type { SortedBackup } from "../transfer/sorted-backup.ts";

/** A key that exists, with the state that has its members. */
export interface Held {
  readonly entry: BackupEntry;
  readonly state: Pick<SortedBackup, "members" | "fieldsByExpiry" | "count">;
}

/** The leader converts expiries to Unix times with two clocks, so one expiry can vary a little. */
export const JITTER_MS = 50;

export function expiryOf({ unixMs }: Ending): number {
  return unixMs ?? Number.POSITIVE_INFINITY;
}

export function isSameExpiry(one: Ending, other: Ending, withinMs = JITTER_MS): boolean {
  const [oneMs, otherMs] = [expiryOf(one), expiryOf(other)];
  return oneMs === otherMs || Math.abs(oneMs - otherMs) <= withinMs;
}

/** When the key disappears: at its own expiry, or with the last field of a hash. */
export function lifeEndOf(held: Held): number {
  if (held.entry.collection?.type !== "hash") return expiryOf(held.entry);
  let lastMs = 0;
  for (const field of membersOf(held)) {
    lastMs = Math.max(lastMs, expiryOf(field));
    if (lastMs === Number.POSITIVE_INFINITY) break;
  }
  return Math.min(lastMs, expiryOf(held.entry));
}

/** The members that have not expired by `nowMs`, in an order that depends only on them. */
export function membersOf(
  { entry, state }: Held,
  nowMs = -1,
): IteratorObject<EndingMember, undefined> {
  const id = entry.collection?.id as string;
  const all = state.members(id);
  const sorted = hasLinesInOrder(id) ? [...all].sort((a, b) => (a.name < b.name ? -1 : 1)) : all;
  return Iterator.from(sorted).filter((member) => expiryOf(member) > nowMs);
}

/** How alike two keys are. With "value", they differ only in their TTLs, or those of fields. */
export type Likeness = "same" | "value" | "different";

export function compare(one: Held | undefined, other: Held | undefined, nowMs: number): Likeness {
  if (one === undefined || other === undefined) return one === other ? "same" : "different";
  const [a, b] = [one.entry, other.entry];
  const best = isSameExpiry(a, b) ? "same" : "value";
  if (a.collection === undefined) return isSameString(a, b) ? best : "different";
  if (HISTORY_FIELDS.some((it) => a.collection?.[it] !== b.collection?.[it])) return "different";
  const start = compareStart(one, other, nowMs);
  if (start === undefined || start.hasMore) return "different";
  return start.hasSameTtls ? best : "value";
}

function isSameString(one: BackupEntry, other: BackupEntry): boolean {
  if (one.value === undefined || other.value === undefined) return false;
  if (one.raw === other.raw) return one.value === other.value;
  const bytesIn = (entry: BackupEntry) => bytesOf(fromJson({ ...entry, value: entry.value ?? "" }));
  return bytesIn(one) === bytesIn(other);
}

/** Returns undefined unless the members of `part` are the first ones of the collection `whole`. */
export function compareStart(whole: Held, part: Held, nowMs: number) {
  const type = whole.entry.collection?.type;
  if (type === undefined || type !== part.entry.collection?.type) return undefined;
  using members = membersOf(whole, nowMs);
  let [size, hasSameTtls] = [0, true];
  for (const member of membersOf(part, nowMs)) {
    const { value: own } = members.next();
    // The positions of a list's elements depend on how it was built.
    if (own?.value !== member.value || (own.name !== member.name && !hasPositions(type))) return;
    hasSameTtls &&= isSameExpiry(own, member);
    size += 1;
  }
  return isComplete(part) ? { size, hasSameTtls, hasMore: !members.next().done } : undefined;
}

/** A collection that was renamed from a key outside the window's keys has unknown members. */
function isComplete({ entry: { collection }, state }: Held): boolean {
  return collection === undefined || state.count(collection.id, -1).size === collection.size;
}

/**
 * Whether a hash has only had the TTLs of fields changed, or has lost fields to expiry. Both give
 * it a new version, unlike a change of a key's own TTL.
 */
export function hasOnlyAged(before: Held, after: Held, nowMs: number): boolean {
  if ([before, after].some(({ entry }) => entry.collection?.type !== "hash")) return false;
  using fields = membersOf(after);
  let { value: field } = fields.next();
  let hasAged = false;
  for (const old of membersOf(before)) {
    if (field?.name === old.name) {
      if (field.value !== old.value) return false;
      hasAged ||= !isSameExpiry(old, field);
      field = fields.next().value;
    } else if (expiryOf(old) > nowMs + JITTER_MS) return false;
    else hasAged = true;
  }
  return hasAged && field === undefined;
}
