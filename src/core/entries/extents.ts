/**
 * The *extent* of a collection is the range from its first member's name to its last. If a catch-up
 * page deletes members of a collection, that collection's extent is appended to the page. The
 * follower uses the extent to tell which of those deletes are final. Extents are encoded as entries
 * with a sequence number above the page's range, and are never applied.
 */
import { hasIds, hasPositions } from "#base/keyspace/collection-types.ts";
import { GROUP_TAG } from "./collections/group-records.ts";
import { chunkOf, membersIn } from "./collections/member-chunks.ts";
import { idOfMember, isMemberKey, prefixOf } from "./collections/member-entry.ts";
import { parseMetadata } from "./collections/metadata.ts";
import { areJoinedFields, joinFields, splitFields } from "./collections/stream-entry.ts";
import type { Entry } from "./formats/entry.ts";
import { isCollection } from "./formats/value.ts";
import type { Replica } from "./replica.ts";
import { AFTER_ALL } from "./store/collection-index.ts";

/**
 * The names of a collection's first and last member. Both are empty unless the collection is a list
 * or stream with members.
 */
export type Extent = readonly [first: string, last: string];

/** Returns the page's entries, followed by the extents. */
export function withExtents(entries: readonly Entry[], upTo: number, replica: Replica): Entry[] {
  const removals = entries.filter(({ key, value }) => value === undefined && isMemberKey(key));
  const extents = [...new Set(removals.map(({ key }) => idOfMember(key)))].flatMap((id) => {
    const owner = replica.getStored(replica.collections.ownerOf(id) ?? prefixOf(id));
    if (owner === undefined || !isCollection(owner.type)) return [];
    const end = hasIds(owner.type) ? GROUP_TAG : hasPositions(owner.type) ? AFTER_ALL : undefined;
    const value = joinFields(end === undefined ? [] : extentOf(owner, end, replica));
    const version = { epoch: owner.epoch, sequence: upTo + 1 };
    return [{ key: prefixOf(id), value, type: "bytes" as const, ...version }];
  });
  return [...entries, ...extents];
}

/** Returns the extents at the end of a page, by collection ID. */
export function extentsIn(entries: readonly Entry[], upTo: number): Map<string, Extent> {
  const extents = entries.filter(({ sequence }) => sequence > upTo);
  return new Map(
    extents.map(({ key, value = "" }) => {
      const [first = "", last = ""] = areJoinedFields(value) ? splitFields(value) : [];
      return [idOfMember(key), [first, last]];
    }),
  );
}

/**
 * Returns the extent of the collection whose key has the entry `owner`. `end` must sort after the
 * names of all members.
 */
function extentOf(owner: Entry, end: string, { collections }: Replica): Extent {
  const { id, ends } = parseMetadata(owner.value as string);
  const [low, high] = [collections.rank(prefixOf(id)), collections.rank(prefixOf(id) + end)];
  const outer = low === high ? [] : [low, high - 1].map((rank) => collections.memberAt(rank));
  const members = [chunkOf(ends?.head).all(), ...outer.map(membersIn), chunkOf(ends?.tail).all()];
  return [members.flat()[0]?.name ?? "", members.flat().at(-1)?.name ?? ""];
}
