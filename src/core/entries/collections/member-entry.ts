/**
 * How a member of a collection is stored as an entry. Names and values are byte strings. Such a
 * string is also a valid key, in which each byte above 127 takes two bytes of UTF-8.
 *
 * | type | name | value | the key after the collection's prefix | ordered by |
 * |---|---|---|---|---|
 * | hash | field | its value | name hash, name | key |
 * | set | member | empty | name hash, name | key |
 * | zset | member | score, 8 sortable bytes | name hash, name | score, then name |
 * | list | position | element | name | key |
 * | stream | ID | fields | name | key |
 *
 * The *name hash* serves as the cursor of HSCAN and similar commands, so
 * a cursor is valid at every node. A *long* name is truncated in the key and followed by its
 * digest. The rest of that name is stored in the value.
 */

import { sha256Text } from "#base/encoding/hash.ts";
import { DESCRIPTORS, type Descriptor } from "#base/keyspace/collection-types.ts";
import { INTERNAL_PREFIX } from "../keys/internal-keys.ts";
import { GROUP_TAG } from "./group-records.ts";
import { hasStableNameHashes, ID_LENGTH, toDigits } from "./metadata.ts";

export interface CollectionMember {
  readonly name: string;
  readonly value: string;
  /**
   * When a hash field with a TTL expires, by the group clock. In a hash that is not packed, this is
   * the expiry time of the field's own entry.
   */
  readonly expiresAtMs?: number | undefined;
}

/** Adds the expiry time, if there is one. */
export function expiring(member: MemberHeader, expiresAtMs: number | undefined): MemberHeader {
  return expiresAtMs === undefined ? member : { ...member, expiresAtMs };
}

export type End = "first" | "last";

export interface MemberHeader extends CollectionMember {
  /** The size of the value, if a read has left it out. */
  readonly valueBytes?: number | undefined;
}

export const KIND_AT = INTERNAL_PREFIX.length;
/**
 * The type code of a sorted set, found at KIND_AT in its members' keys. No type has a higher code.
 */
export const SCORED_KIND = DESCRIPTORS.zset.code.charCodeAt(0);
export const PREFIX_LENGTH = KIND_AT + ID_LENGTH;
export const NAME_HASH_LENGTH = 5;
/** The number of possible name hashes. A member's name hash is part of its key. */
export const NAME_HASHES = 2 ** 30;
/** The longest member name that fits in a key. The rest of a longer name is stored in the value. */
export const INLINE_LENGTH = 128;
export const SCORE_LENGTH = 8;
export const DIGEST_LENGTH = 27;
const NAME_AT = PREFIX_LENGTH + NAME_HASH_LENGTH;

const BY_KIND: Descriptor[] = [];
for (const each of Object.values(DESCRIPTORS)) BY_KIND[each.code.charCodeAt(0)] = each;

/** Returns the common prefix of the keys of this collection's members. */
export function prefixOf(id: string): string {
  return INTERNAL_PREFIX + id;
}

/**
 * Whether this character after the internal prefix marks the key of a collection member. Members
 * have an uppercase letter there, and all other internal keys a lowercase one.
 */
export function isMemberKind(code: number): boolean {
  return code >= 0x41 && code <= 0x5a;
}

export function isMemberKey(key: string): boolean {
  return (
    key.charCodeAt(0) === 0 &&
    key.length >= PREFIX_LENGTH &&
    isMemberKind(key.charCodeAt(KIND_AT)) &&
    key.startsWith(INTERNAL_PREFIX)
  );
}

export function idOfMember(key: string): string {
  return key.slice(KIND_AT, PREFIX_LENGTH);
}

export function memberKey(prefix: string, name: string): string {
  if (isPositional(prefix)) return prefix + name;
  return prefix + toDigits(nameHashOf(prefix, name), NAME_HASH_LENGTH) + shortName(name);
}

/**
 * Returns the name as a key holds it: a long name is truncated and followed by its digest. This
 * form identifies a deleted member, whose tombstone has no value with the rest of the name.
 */
export function shortName(name: string): string {
  if (name.length <= INLINE_LENGTH) return name;
  return name.slice(0, INLINE_LENGTH) + sha256Text(name).slice(0, DIGEST_LENGTH);
}

export function shortNameIn(key: string): string {
  return key.slice(isPositional(key) ? PREFIX_LENGTH : NAME_AT);
}

export function storedValue(prefix: string, { name, value }: CollectionMember): string {
  if (name.length <= INLINE_LENGTH || isPositional(prefix)) return value;
  const rest = name.slice(INLINE_LENGTH);
  return hasValueLength(prefix) ? `${value.length}:${value}${rest}` : value + rest;
}

export function memberOf(key: string, stored: string): CollectionMember {
  if (isPositional(key)) return { name: key.slice(PREFIX_LENGTH), value: stored };
  if (key.length <= NAME_AT + INLINE_LENGTH) return { name: key.slice(NAME_AT), value: stored };
  const start = hasValueLength(key) ? stored.indexOf(":") + 1 : 0;
  const length = start > 0 ? Number(stored.slice(0, start - 1)) : isScored(key) ? SCORE_LENGTH : 0;
  const name = key.slice(NAME_AT, NAME_AT + INLINE_LENGTH) + stored.slice(start + length);
  return { name, value: stored.slice(start, start + length) };
}

/**
 * Whether the key alone gives the member's name and its place in the order, so that the value need
 * not be read.
 */
export function isNamedByKey(key: string): boolean {
  return !isScored(key) && key.length <= NAME_AT + INLINE_LENGTH;
}

export function valueLengthOf({ value, valueBytes = 0 }: MemberHeader): number {
  return value.length + valueBytes;
}

/** Returns a member's sort key: a string that orders it among the members of all collections. */
export function sortKeyOf(key: string, { name, value }: CollectionMember): string {
  return isScored(key) ? key.slice(0, PREFIX_LENGTH) + value + name : key;
}

export function isScored(key: string): boolean {
  return key.charCodeAt(KIND_AT) === SCORED_KIND;
}

export function isGroupRecord(key: string): boolean {
  return key[PREFIX_LENGTH] === GROUP_TAG && key[KIND_AT] === DESCRIPTORS.stream.code;
}

function isPositional(key: string): boolean {
  const form = BY_KIND[key.charCodeAt(KIND_AT)]?.name.form;
  return form === "position" || form === "id";
}

/**
 * Whether the member's value varies in length, as in a hash. If the rest of a long name is stored
 * behind such a value, the value is preceded by its length.
 */
function hasValueLength(key: string): boolean {
  return BY_KIND[key.charCodeAt(KIND_AT)]?.value !== undefined && !isScored(key);
}

/**
 * Returns the member's name hash. In a collection from before feature level 8,
 * the hash also covers the ID. The hash is FNV-1a (Fowler, Noll, Vo; public domain). It is part of
 * stored keys, so it must never change.
 */
export function nameHashOf(prefix: string, name: string): number {
  let hash = 0x811c9dc5;
  const hashedEnd = hasStableNameHashes(prefix, KIND_AT) ? KIND_AT : PREFIX_LENGTH;
  for (let at = KIND_AT; at < hashedEnd; at++) {
    hash = Math.imul(hash ^ prefix.charCodeAt(at), 0x01000193);
  }
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return Math.imul(hash ^ (hash >>> 15), 0x85ebca6b) >>> 2;
}
