/**
 * A scan visits packed members by the name hashes that they would get as separate entries, so that
 * its cursor stays valid if the collection outgrows the packed form. Finding that order costs ten
 * times as much as the rest of a page, so it is cached for the following pages.
 */

import { countWhile } from "#base/structures/arrays.ts";
import { type CollectionMember, nameHashOf } from "../../entries/collections/member-entry.ts";
import type { PackedMembers } from "../../entries/collections/packed-members.ts";

interface Hashed {
  readonly member: CollectionMember;
  readonly nameHash: number;
}

/** Enough for several clients that scan at once. An order takes up to about 80 KiB. */
const CACHED_MAX = 16;
/** By the collection's prefix, oldest first. An order is valid only for the same `text`. */
const orders = new Map<string, { text: string; members: readonly Hashed[] }>();

/** Returns the members from the name hash `cursor` on, in the order of their name hashes. */
export function packedFrom(packed: PackedMembers, prefix: string, cursor: number): Hashed[] {
  const members = byNameHash(packed, prefix);
  return members.slice(
    countWhile(members.length, (at) => (members[at] as Hashed).nameHash < cursor),
  );
}

function byNameHash(packed: PackedMembers, prefix: string): readonly Hashed[] {
  const cached = orders.get(prefix);
  if (cached?.text === packed.text) return cached.members;
  const members = packed
    .all()
    .map((member) => ({ member, nameHash: nameHashOf(prefix, member.name) }))
    .sort((one, other) => one.nameHash - other.nameHash);
  orders.set(prefix, { text: packed.text, members });
  if (orders.size > CACHED_MAX) orders.delete(orders.keys().next().value as string);
  return members;
}
