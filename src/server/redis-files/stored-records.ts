/** Reads a key of a replica as RedisRecords. record-operations.ts is the opposite. */
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { type CollectionType, hasIds, hasPositions } from "#base/keyspace/collection-types.ts";
import { SORTED_NAMES_MAX } from "#core/engine/types/member-order.ts";
import { GROUP_TAG, RECORDS } from "#core/entries/collections/group-records.ts";
import { chunkOf, membersIn } from "#core/entries/collections/member-chunks.ts";
import { type CollectionMember, prefixOf } from "#core/entries/collections/member-entry.ts";
import { type Metadata, parseMetadata } from "#core/entries/collections/metadata.ts";
import { PACKED_MAX } from "#core/entries/collections/packed-members.ts";
import {
  nameOfId,
  parseHistory,
  type StreamHistory,
} from "#core/entries/collections/stream-entry.ts";
import { withChunksJoined } from "#core/entries/formats/chunks.ts";
import type { DecodedWrite, Write } from "#core/entries/formats/entry.ts";
import { bytesOf, isCollection } from "#core/entries/formats/value.ts";
import { clientKey, databaseOf } from "#core/entries/keys/databases.ts";
import type { Replica } from "#core/entries/replica.ts";
import { AFTER_ALL } from "#core/entries/store/collection-index.ts";
import { inParts, memberBytes, PART_MAX } from "./parts.ts";
import type { MembersRecord, StringRecord } from "./records.ts";

/** A replica or a moment of it. `membersBetween` yields undefined to end the current part early. */
type Source =
  | Pick<Replica, "get" | "collections">
  | (Pick<Replica, "get"> & {
      membersBetween(from: string, to: string): Iterable<CollectionMember | undefined>;
    });

/**
 * Yields the records of a client's key. `entry` must include the value, as from `Replica.walk`.
 * `originMs` is the Unix time at which the group clock read 0. Expired keys and fields are
 * included. Other keys may change between two parts, but this key must not.
 */
export function* storedRecords(
  replica: Source,
  entry: DecodedWrite,
  originMs: number,
): Generator<StringRecord | MembersRecord> {
  const db = databaseOf(entry.key);
  const key = bytesOfKey(clientKey(entry.key));
  const { type } = entry;
  const expiresAtMs = unixMsOf(entry, originMs);
  if (!isCollection(type)) {
    const value = bytesOf(withChunksJoined(entry, replica));
    yield { kind: "string", db, key, expiresAtMs, value };
    return;
  }
  const metadata = parseMetadata(entry.value as string);
  const isNamed = !hasPositions(type);
  const memberOf = (stored: CollectionMember): CollectionMember => {
    const { name, value } = stored;
    if (stored.expiresAtMs === undefined) return isNamed ? stored : { name: "", value };
    return { name, value, expiresAtMs: unixMsOf(stored, originMs) };
  };
  for (const part of inParts(membersOf(replica, metadata, type), memberBytes)) {
    const { isFirst, isLast } = part;
    const members = part.members.map(memberOf);
    const history = isLast && hasIds(type) ? historyOf(metadata) : undefined;
    yield { kind: "members", db, key, expiresAtMs, type, members, isFirst, isLast, history };
  }
}

export function unixMsOf({ expiresAtMs }: Pick<Write, "expiresAtMs">, originMs: number) {
  return expiresAtMs === undefined ? undefined : Math.round(originMs + expiresAtMs);
}

function historyOf({ extra, size }: Metadata): MembersRecord["history"] {
  return loadedHistoryOf(parseHistory(extra, size));
}

export function loadedHistoryOf({ lastId, entriesAdded, maxDeletedId }: StreamHistory) {
  return { lastId: nameOfId(lastId), entriesAdded, maxDeletedId: nameOfId(maxDeletedId) };
}

function membersOf(replica: Source, metadata: Metadata, type: CollectionType) {
  if (metadata.isPacked) return chunkOf(metadata.extra).all();
  const members = unpacked(replica, metadata, hasIds(type));
  // Commands list a small unpacked hash or set sorted by name. A load packs it in file order, so
  // sort it here to keep that order.
  const isSmall = metadata.size <= SORTED_NAMES_MAX && metadata.bytes <= PACKED_MAX.compactBytes;
  return isSmall && (type === "hash" || type === "set") ? byName(members) : members;
}

function* byName(members: Iterable<CollectionMember | undefined>) {
  const all: CollectionMember[] = [];
  for (const member of members) {
    if (member === undefined) yield;
    else all.push(member);
  }
  yield* all.sort((one, other) => (one.name < other.name ? -1 : 1));
}

function* unpacked(replica: Source, { id, ends }: Metadata, isStream: boolean) {
  const within = (start: string, end = AFTER_ALL) =>
    "membersBetween" in replica
      ? replica.membersBetween(prefixOf(id) + start, prefixOf(id) + start + end)
      : entriesOf(replica, prefixOf(id) + start, end);
  yield* chunkOf(ends?.head).all();
  for (const entry of within("", isStream ? GROUP_TAG : AFTER_ALL)) {
    yield* entry ? membersIn(entry) : [undefined];
  }
  yield* chunkOf(ends?.tail).all();
  for (const record of isStream ? within(RECORDS.groups) : []) {
    yield record;
    if (record === undefined) continue;
    const group = record.name.slice(RECORDS.groups.length);
    // Keep only the time from each consumer's value. The value may also have a "never active" flag,
    // which a load can't restore.
    for (const consumer of within(RECORDS.consumers(group))) {
      yield consumer && { name: consumer.name, value: String(Number(consumer.value)) };
    }
    yield* within(RECORDS.pending(group));
  }
}

/**
 * Yields the members in a key range, page by page. Each page looks up its ranks again, because
 * changes to other collections shift them.
 */
function* entriesOf(replica: Pick<Replica, "collections">, prefix: string, end: string) {
  for (let done = 0, hasMore = true; hasMore;) {
    const { collections } = replica;
    const page: CollectionMember[] = [];
    const start = collections.rank(prefix) + done;
    const left = collections.rank(prefix + end) - start;
    const count = Math.min(left, PART_MAX.members);
    for (let bytes = 0; page.length < count && bytes < PART_MAX.bytes;) {
      const member = collections.memberAt(start + page.length);
      bytes += memberBytes(member);
      page.push(member);
    }
    hasMore = page.length < left;
    done += page.length;
    yield* page;
  }
}
