/** Reads a collection from a replica's entries, without the engine, and judges its form. */

import type { ReadSource } from "#core/contracts/interfaces/proposer.ts";
import { MemberOrder } from "#core/engine/collections/member-order.ts";
import {
  GROUP_TAG,
  parentOf,
  parseRecord,
  RECORDS,
} from "#core/entries/collections/group-records.ts";
import { chunkOf, chunkSize, membersIn } from "#core/entries/collections/member-chunks.ts";
import { type CollectionMember, prefixOf } from "#core/entries/collections/member-entry.ts";
import {
  MEMBER_BYTES,
  type Metadata,
  parseMetadata,
  TTL_TAG,
} from "#core/entries/collections/metadata.ts";
import { nameOfId, parseHistory, splitId } from "#core/entries/collections/stream-entry.ts";
import { CHUNK_BYTES, chunkKey, withChunksJoined } from "#core/entries/formats/chunks.ts";
import { hasMetadata } from "#core/entries/formats/value.ts";

export type Replica = ReadSource["replica"];
type Members = readonly CollectionMember[];

export interface Stored {
  readonly key: string;
  readonly type: string;
  readonly metadata: Metadata;
  /** In order. Those of a large string are its chunks. */
  readonly members: Members;
  /** A stream's group records. */
  readonly records: Members;
  /** The entries that hold its members, without the records. */
  readonly entries: Members;
  /** Equal only for equal contents under the same key. */
  readonly text: string;
}

/** The collection or string in chunks under this key, even if it has expired. */
export function readStored(replica: Replica, key: string): Stored | undefined {
  const entry = replica.get(key);
  if (entry?.value === undefined || !hasMetadata(entry.type)) return undefined;
  const type = entry.type as string;
  const metadata = parseMetadata(entry.value);
  const { id, size, extra, isPacked, ends } = metadata;
  const stored = (start: string) => {
    const order = new MemberOrder(replica.collections, prefixOf(id) + start);
    return Array.from({ length: order.size }, (_, rank) => order.at(rank));
  };
  const entries = stored("");
  if (type === "chunks") {
    const text = textOfString(key, withChunksJoined(entry, replica).value);
    const members = Array.from({ length: size }, (_, at) => {
      return { name: `${at}`, value: replica.get(chunkKey(id, at))?.value ?? "" };
    });
    return { key, type, metadata, members, records: [], entries, text };
  }
  const [head, tail] = [chunkOf(isPacked ? extra : ends?.head).all(), chunkOf(ends?.tail).all()];
  const members = [...head, ...entries.flatMap(membersIn), ...tail];
  const records = type === "stream" ? stored(GROUP_TAG) : [];
  const items = [...members, ...records].map((it) =>
    type === "list" ? it.value : [it.name, it.value].concat(`${it.expiresAtMs ?? ""}` || []),
  );
  const text = `${key}, a ${type} of ${size}, has ${JSON.stringify(items)}`;
  return { key, type, metadata, members, records, entries, text };
}

export function textOfString(key: string, value = ""): string {
  return `${key}, a string, has the checksum ${Bun.hash.crc32(value)}`;
}

/** Says what is wrong with one of the collections of a replica, if it is not well formed. */
export function findMalformed(stored: Stored, all: readonly Stored[]): string | undefined {
  const { type, metadata, members } = stored;
  const twin = all.find((other) => other !== stored && other.metadata.id === metadata.id);
  if (twin !== undefined) return `shares its members with ${twin.key}`;
  if (type === "chunks") return hasItsChunks(stored) ? undefined : "lacks chunks, or has too many";
  const isOrdered = type === "list" || type === "stream";
  if (
    isOrdered &&
    members.some(({ name }, at) => at > 0 && name <= (members[at - 1]?.name ?? ""))
  ) {
    return "has positions or IDs that do not rise";
  }
  if (!matchesMetadata(stored)) return "does not match its metadata";
  if (!marksTtls(stored)) return "has a field whose TTL its metadata does not announce";
  if (type === "stream") return findInStream(stored);
  return members.length === 0 ? "is empty" : undefined;
}

function marksTtls({ metadata: { isPacked, earliestMs, extra }, members }: Stored): boolean {
  const times = members.flatMap(({ expiresAtMs }) => expiresAtMs ?? []);
  if (isPacked) return (earliestMs ?? Infinity) === Math.min(...times);
  return times.length === 0 || extra === TTL_TAG;
}

/** A string whose name or TTL has changed may be in one chunk of any size. */
function hasItsChunks({ metadata: { size, bytes }, members, entries }: Stored): boolean {
  const chunkBytes = size === 1 ? bytes : CHUNK_BYTES;
  const isWhole = ({ value }: CollectionMember, at: number) =>
    value.length === Math.min(chunkBytes, bytes - at * chunkBytes);
  return entries.length === size && size * chunkBytes >= bytes && members.every(isWhole);
}

function matchesMetadata({ metadata, members, records, entries }: Stored): boolean {
  const { size, bytes, isPacked, ends } = metadata;
  const all = [...members, ...records];
  const found = all.reduce((sum, { name, value }) => sum + name.length + value.length, 0);
  const inEntries = entries.reduce((sum, { name }) => sum + (chunkSize(name) || 1), 0);
  return (
    members.length === size &&
    found + records.length * MEMBER_BYTES === bytes &&
    entries.length === (isPacked ? 0 : (ends?.entries ?? size)) &&
    (ends === undefined || ends.headSize + inEntries + ends.tailSize === size)
  );
}

/** No client of the simulator moves a group beyond the end of its stream. */
function findInStream({ metadata, members, records }: Stored): string | undefined {
  const { lastId, maxDeletedId, entriesAdded } = parseHistory(metadata.extra, metadata.size);
  const last = nameOfId(lastId);
  if ((members.at(-1)?.name ?? "") > last || nameOfId(maxDeletedId) > last) {
    return "has had an entry above its last ID";
  }
  if (entriesAdded < members.length) return "has more entries than were ever added";
  if (!agree(records)) return "has group records that disagree";
  const delivered = primaryOf(records)
    .map(parseRecord)
    .flatMap((it) => ("lastId" in it ? it.lastId : "id" in it ? it.id : []));
  const isAhead = delivered.some((id) => nameOfId(splitId(id)) > last);
  return isAhead ? "has a group that is ahead of its last ID" : undefined;
}

/** The records without those that are derived from the pending ones. */
export function primaryOf(records: Members): Members {
  return records.filter(({ name }) => !name.startsWith(RECORDS.derived));
}

/** Whether each record has its group and consumer, and the derived ones match the pending ones. */
export function agree(records: Members): boolean {
  const names = records.map(({ name }) => name);
  const derived = names.filter((name) => name.startsWith(RECORDS.derived));
  const primary = primaryOf(records);
  const expected = primary
    .map(parseRecord)
    .flatMap((it) =>
      "id" in it ? RECORDS.owned(it.group, it.consumer) + nameOfId(splitId(it.id)) : [],
    );
  const hasParents = primary.every((record) => names.includes(parentOf(record) ?? record.name));
  return hasParents && expected.sort().join() === derived.join();
}
