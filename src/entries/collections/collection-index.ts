/**
 * A replica's collections: all live members in order, and the IDs that keys refer to. Both are
 * derived from the entries, so they are neither stored nor replicated. Tombstones are left out, so
 * a queue does not slow down as jobs pass through it.
 */
import { valueIn, valueStartAt } from "../body.ts";
import type { Entry } from "../entry.ts";
import type { EntryStore } from "../store/entry-store.ts";
import { isCollection } from "../value.ts";
import {
  INLINE_LENGTH,
  idOfMember,
  isScored,
  KIND_AT,
  type Member,
  memberOf,
  PREFIX_LENGTH,
  prefixOf,
  SCORE_LENGTH,
  SLOT_LENGTH,
  sortKeyOf,
} from "./member-entry.ts";
import { ID_LENGTH, KINDS } from "./metadata.ts";
import { RankedIndex } from "./ranked-index.ts";

/** Sorts after every byte. */
export const AFTER_ALL = "\u0100";

const SCORED = KINDS.zset.charCodeAt(0);

export class CollectionIndex {
  /** Called with the ID of a collection whose key has been deleted or replaced. */
  onReleased: ((id: string) => void) | undefined;
  readonly #store: EntryStore;
  readonly #members = new RankedIndex((number, sortKey) => this.#compareMember(number, sortKey));
  /** The metadata entries by ID. During a rename, two have the same. */
  readonly #owners = new RankedIndex((number, id) => this.#compareOwner(number, id));

  constructor(store: EntryStore) {
    this.#store = store;
  }

  /** The number of members in all collections, including those that await cleanup. */
  get members(): number {
    return this.#members.size;
  }

  /** The number of keys that hold a collection. */
  get keys(): number {
    return this.#owners.size;
  }

  /** How many of all members sort before this; see `sortKeyOf`. */
  rank(sortKey: string): number {
    return this.#members.rank(sortKey);
  }

  /** Whether the member with this rank has this sort key. */
  isAt(rank: number, sortKey: string): boolean {
    return rank < this.members && this.#compareMember(this.#members.at(rank), sortKey) === 0;
  }

  keyAt(rank: number): string {
    return this.#store.key(this.#members.at(rank));
  }

  memberAt(rank: number): Member {
    const number = this.#members.at(rank);
    return memberOf(this.#store.key(number), valueIn(this.#store.body(number)) as string);
  }

  /** The lowest ID from this one on that has members. */
  firstId(from: string): string | undefined {
    const number = this.#members.first(prefixOf(from));
    return number === undefined ? undefined : idOfMember(this.#store.key(number));
  }

  /** Whether a key refers to this collection, even one that has expired. */
  isOwned(id: string): boolean {
    const number = this.#owners.first(id);
    return number !== undefined && this.#compareOwner(number, id) === 0;
  }

  /** The key that refers to this collection. */
  ownerOf(id: string): string | undefined {
    return this.isOwned(id) ? this.#store.key(this.#owners.first(id) as number) : undefined;
  }

  /** Whether this entry, which replaces the record, takes the same place in the indexes. */
  keepsPlace(number: number, entry: Entry): boolean {
    const store = this.#store;
    if (store.isCollection(number)) {
      return isCollection(entry.type) && this.#compareOwner(number, entry.value ?? "") === 0;
    }
    const kind = store.memberKind(number);
    return kind !== 0 && kind !== SCORED && !store.isTombstone(number) && entry.type !== undefined;
  }

  /** Call this after any entry is stored. */
  add(number: number): void {
    const store = this.#store;
    if (store.isCollection(number)) this.#owners.add(number, this.#idIn(number));
    else if (this.#isMember(number)) this.#members.add(number, this.#sortKey(number));
  }

  /** Call this before any entry is removed or replaced. */
  remove(number: number): void {
    if (this.#store.isCollection(number)) {
      const id = this.#idIn(number);
      this.#owners.remove(number, id);
      this.onReleased?.(id);
    } else if (this.#isMember(number)) this.#members.remove(number, this.#sortKey(number));
  }

  renumber(from: number, to: number): void {
    if (this.#store.isCollection(to)) this.#owners.renumber(from, to, this.#idIn(to));
    else if (this.#isMember(to)) this.#members.renumber(from, to, this.#sortKey(to));
  }

  #isMember(number: number): boolean {
    return this.#store.memberKind(number) !== 0 && !this.#store.isTombstone(number);
  }

  #idIn(number: number): string {
    return (valueIn(this.#store.body(number)) as string).slice(0, ID_LENGTH);
  }

  #sortKey(number: number): string {
    const key = this.#store.key(number);
    if (!isScored(key)) return key;
    return sortKeyOf(key, memberOf(key, valueIn(this.#store.body(number)) as string));
  }

  #compareOwner(number: number, id: string): number {
    const { bytes, bodyStart } = this.#store.body(number);
    return compareBytes(bytes, valueStartAt(bytes, bodyStart), ID_LENGTH, id, 0);
  }

  /** Reads the record's sort key from its bytes, so that a search creates no strings. */
  #compareMember(number: number, sortKey: string): number {
    const { bytes, bodyStart, bodyEnd } = this.#store.body(number);
    const keyStart = bodyStart - this.#store.keyBytes(number);
    let order = compareBytes(bytes, keyStart + KIND_AT, ID_LENGTH, sortKey, KIND_AT);
    if (order !== 0) return order;
    let from = keyStart + PREFIX_LENGTH;
    let at = PREFIX_LENGTH;
    let end = Number.POSITIVE_INFINITY;
    const restStart = valueStartAt(bytes, bodyStart) + SCORE_LENGTH;
    if (bytes[keyStart + KIND_AT] === SCORED) {
      order = compareBytes(bytes, restStart - SCORE_LENGTH, SCORE_LENGTH, sortKey, at);
      if (order !== 0) return order;
      from += SLOT_LENGTH;
      at += SCORE_LENGTH;
      end = at + INLINE_LENGTH;
    }
    for (; from < bodyStart && at < end; at++) {
      let byte = bytes[from++] as number;
      if (byte > 0x7f) byte = ((byte & 3) << 6) | ((bytes[from++] as number) & 0x3f);
      if (at === sortKey.length) return 1;
      if (byte !== sortKey.charCodeAt(at)) return byte - sortKey.charCodeAt(at);
    }
    const restLength = at === end ? bodyEnd - restStart : 0;
    return (
      compareBytes(bytes, restStart, restLength, sortKey, at) || at + restLength - sortKey.length
    );
  }
}

/** Compares `length` bytes with the same number of characters, or with as many as there are. */
// biome-ignore lint/complexity/useMaxParams: an object for each comparison would slow searches.
function compareBytes(
  bytes: Uint8Array,
  start: number,
  length: number,
  text: string,
  from: number,
) {
  for (let at = 0; at < length; at++) {
    if (from + at === text.length) return 1;
    const difference = (bytes[start + at] as number) - text.charCodeAt(from + at);
    if (difference !== 0) return difference;
  }
  return 0;
}
