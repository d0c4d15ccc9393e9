/** Decides which writes of an old state a newer one lacks, and formats them. This file is pure. */

import { keyFields } from "#base/encoding/binary-keys.ts";
import { formatUntil } from "#base/text/until.ts";
import { RECORDS } from "../../entries/collections/group-records.ts";
import { chunkOf, membersIn } from "../../entries/collections/member-chunks.ts";
import type { CollectionMember } from "../../entries/collections/member-entry.ts";
import {
  idOfMember,
  isMemberKey,
  prefixOf,
  sortKeyOf,
} from "../../entries/collections/member-entry.ts";
import { isRecord, memberToJson } from "../../entries/collections/member-json.ts";
import { type Ends, parseMetadata, typeOfId } from "../../entries/collections/metadata.ts";
import { PackedMembers } from "../../entries/collections/packed-members.ts";
import { typeFields } from "../../entries/collections/stream-history.ts";
import { FLUSH_KEY, Flushes } from "../../entries/flush-entry.ts";
import { withChunksJoined } from "../../entries/formats/chunks.ts";
import { type Entry, versionOf } from "../../entries/formats/entry.ts";
import { isCollection, toJson } from "../../entries/formats/value.ts";
import { compareVersions } from "../../entries/formats/version.ts";
import { clientKey, databaseOf } from "../../entries/keys/databases.ts";
import { isInternal, isLibraryKey, LIBRARY_PREFIX } from "../../entries/keys/internal-keys.ts";
import type { Replica } from "../../entries/replica.ts";
import { AFTER_ALL } from "../../entries/store/collection-index.ts";
import type { Fork } from "./history.ts";

/** Returns the newer state's entry for a key that the old state wrote after the fork. */
export type Lookup = (key: string) => Entry | undefined;

/**
 * Returns the entry of the old state to save if the newer state lacks this write, or undefined. For
 * a collection member, the result is the collection's own entry, so that the whole collection is
 * saved. Its metadata may be equal in both states although the members differ.
 */
export function toSave(
  entry: Entry,
  { old, fork, lookup }: { old: { replica: Replica }; fork: Fork; lookup: Lookup | undefined },
): Entry | undefined {
  if (!isMissing(entry, fork, lookup)) return undefined;
  if (!isMemberKey(entry.key)) return entry;
  const owner = old.replica.collections.ownerOf(idOfMember(entry.key));
  return owner === undefined ? undefined : old.replica.get(owner);
}

/**
 * A large flush is acknowledged before its keys are deleted. If the old state has the flush entry
 * of one with above < sequence ≤ upTo, returns a function that gives the delete of each entry it
 * hides.
 */
export function lostFlushIn(old: { replica: Replica; epoch: number }, above: number, upTo: number) {
  const flushEntry = old.replica.getStored(FLUSH_KEY);
  if (flushEntry === undefined || !old.replica.hasHiddenKeys || flushEntry.epoch > old.epoch)
    return undefined;
  const { epoch, sequence } = flushEntry;
  if (sequence <= above || sequence > upTo) return undefined;
  const flushes = Flushes.of(flushEntry);
  return (entry: Entry): Entry | undefined =>
    flushes?.hides(entry) ? { key: entry.key, value: undefined, epoch, sequence } : undefined;
}

/**
 * Whether the newer state may lack this client write, which is above `fork.shared`. The history
 * can't answer that for writes up to `fork.last`, because the replicas that the election merged may
 * have been missing some of them.
 */
function isMissing(entry: Entry, fork: Fork, lookup: Lookup | undefined): boolean {
  if (isInternal(entry.key) && !isMemberKey(entry.key) && !isLibraryKey(entry.key)) return false;
  if (lookup === undefined) return true;
  const theirs = lookup(entry.key);
  if (theirs === undefined) return entry.value !== undefined;
  const isSame =
    theirs.value === entry.value &&
    theirs.type === entry.type &&
    theirs.expiresAtMs === entry.expiresAtMs;
  const isOlder = compareVersions(versionOf(theirs), versionOf(entry)) < 0;
  return !isSame && (isOlder || entry.sequence > fork.last);
}

/**
 * Yields, in parts, the line that restores this entry with `kvnode import`. An expired entry counts
 * as deleted. `replica` supplies the members of a collection and the chunks of a string. `originMs`
 * is the Unix time at which the group clock read 0.
 */
export function* lineOf(
  entry: Entry,
  replica: Replica,
  { clockMs, originMs }: { clockMs: number; originMs: number },
): Generator<string> {
  if (isLibraryKey(entry.key)) return yield libraryLineOf(entry);
  const database = databaseOf(entry.key);
  const db = database === 0 ? "" : `,"db":${database}`;
  const key = JSON.stringify(keyFields(clientKey(entry.key))).slice(1, -1) + db;
  const until = (atMs?: number) => atMs && formatUntil(originMs + atMs);
  const ttl = entry.expiresAtMs ? `,"ttl":"${until(entry.expiresAtMs)}"` : "";
  const hasExpired = (entry.expiresAtMs ?? Number.POSITIVE_INFINITY) <= clockMs;
  if (entry.value === undefined || hasExpired) yield `{${key},"deleted":true}\n`;
  else if (isCollection(entry.type)) {
    const { id, extra, isPacked, ends } = parseMetadata(entry.value);
    yield `{${key},${typeFields(entry.type, entry.value)}${ttl},"members":[`;
    let separator = "";
    for (const member of isPacked ? new PackedMembers(extra).all() : membersOf(id, replica, ends)) {
      const json = { ...memberToJson(entry.type, member), ttl: until(member.expiresAtMs) };
      yield separator + JSON.stringify(json);
      separator = ",";
    }
    yield "]}\n";
  } else {
    const { value, raw } = toJson(withChunksJoined(entry, replica));
    // Keep the value on one line. In JSON text a line break is only white space, so this is safe.
    yield `{${key},"${raw ? "base64" : "value"}":${value.replace(/[\r\n]+/g, " ")}${ttl}}\n`;
  }
}

/**
 * Returns the import line for a function library. The source code is written as text if possible,
 * so that the operator can review it. A library is stored under several keys, but only the one with
 * its source needs a line: importing the source recreates the others.
 */
function libraryLineOf({ key, value: source }: Entry): string {
  const name = `"functionLibrary":"${key.slice(LIBRARY_PREFIX.length)}"`;
  if (source === undefined) return `{${name},"deleted":true}\n`;
  const { value, raw } = toJson({ value: source, type: "string" });
  return `{${name},"${raw ? "base64" : "source"}":${value}}\n`;
}

/**
 * Yields a collection's members. The position is looked up again for each member, because the
 * replica may change between two yields.
 */
function* membersOf(id: string, replica: Replica, ends?: Ends): Generator<CollectionMember> {
  yield* chunkOf(ends?.head).all();
  const tail = chunkOf(ends?.tail).all();
  const prefix = prefixOf(id);
  const type = typeOfId(id);
  for (let from = prefix; ;) {
    const { collections } = replica;
    const rank = collections.rank(from);
    if (rank >= collections.rank(prefix + AFTER_ALL)) return yield* tail;
    const member = collections.memberAt(rank);
    const sortKey = sortKeyOf(collections.keyAt(rank), member);
    if (isRecord(type, member) && member.name.startsWith(RECORDS.derived)) {
      from = prefix + RECORDS.derived + AFTER_ALL;
      continue;
    }
    if (isRecord(type, member)) yield* tail.splice(0);
    yield* membersIn(member);
    from = `${sortKey}\0`;
  }
}
