/** Divides the members of a collection into parts. */
import { type CollectionType, hasIds } from "#base/keyspace/collection-types.ts";
import { GROUP_TAG } from "#core/entries/collections/group-records.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import type { RedisRecord } from "./records.ts";

/** The limits of one part. A part is written atomically, so a large one would block the node. */
export const PART_MAX = { members: 2_000, bytes: 256 * 1024 };

interface Part<Member, End> {
  /** The total size exceeds `PART_MAX.bytes` only if the part has a single member. */
  readonly members: Member[];
  readonly isFirst: boolean;
  readonly isLast: boolean;
  /** The return value of the source iterator. It is set only in the last part. */
  readonly end: End | undefined;
}

/** Yields the members in at least one part. An undefined item in `source` ends a part early. */
export function* inParts<Member, End>(
  source: Iterable<Member | undefined, End>,
  bytesOf: (member: Member) => number,
): Generator<Part<Member, End>> {
  const iterator = source[Symbol.iterator]();
  let members: Member[] = [];
  let bytes = 0;
  let isFirst = true;
  for (;;) {
    const { done, value } = iterator.next();
    if (done) return yield { members, isFirst, isLast: true, end: value };
    const size = value === undefined ? 0 : bytesOf(value);
    const isFull = members.length === PART_MAX.members || bytes + size > PART_MAX.bytes;
    if (value === undefined || (isFull && members.length > 0)) {
      yield { members, isFirst, isLast: false, end: undefined };
      [members, bytes, isFirst] = [[], 0, false];
    }
    if (value !== undefined) members.push(value);
    bytes += size;
  }
}

export function memberBytes({ name, value }: { name: string; value: string }): number {
  return name.length + value.length;
}

/**
 * The total size of the record's key, names and values. It excludes overhead, so it is the same for
 * Redis and kvnode.
 */
export function contentBytes(record: RedisRecord): number {
  if (record.kind === "string") return record.key.length + record.value.length;
  if (record.kind !== "members") return 0;
  return record.members.reduce((sum, member) => sum + memberBytes(member), record.key.length);
}

/** A member's size for the value size limit. A stream's consumer group records are exempt. */
export function valueBytesOf(type: CollectionType, { name, value }: CollectionMember): number {
  return hasIds(type) && name.startsWith(GROUP_TAG) ? 0 : Math.max(name.length, value.length);
}
