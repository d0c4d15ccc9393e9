/**
 * The members of a small collection or of a chunk, in one byte string. Each member is stored as its
 * name and its value, both preceded by their length. A length takes one byte below 128, and
 * otherwise two. The members of a hash or set are in order of insertion unless a command moves
 * them, and those of other types in their collection's order. A field with a TTL begins with the
 * byte TIMED and its expiry time.
 *
 * Commands work on the string itself. At this size, searching it is quicker than building an index.
 */
import { type CollectionMember, type End, INLINE_LENGTH } from "./member-entry.ts";
import { fromDigits, TIME_DIGITS, toDigits } from "./metadata.ts";

/**
 * The limits of a packed collection. They are low because every change replicates the whole string.
 * See ../../engine/collections/DESIGN.md.
 */
export const PACKED_MAX = {
  /** The most members of a hash or set. */
  members: 512,
  sortedMembers: 128,
  listMembers: 64,
  /** The most bytes of names and values. Expiry times do not count. */
  bytes: 2_048,
  /** The same, for a write to a hash, set or sorted set that Redis would keep compact. */
  compactBytes: 6_144,
};

/** The longest name or value that Redis keeps in a compact encoding by default. */
export const COMPACT_LENGTH_MAX = 64;

/** Up to this many members are compared in turn, which is quicker than preparing a search. */
const WALKED_MAX = 16;

/** A rank above all others. Unlike Infinity, it lets the runtime keep ranks as integers. */
const AFTER_LAST = 2 ** 30;

const LONG = 0x80;
/** The byte that marks a member with an expiry time. No encoded length begins with this byte. */
const TIMED = 0xff;
/** What an expiry time adds to a member. */
export const TIME_BYTES = 1 + TIME_DIGITS;

export type PackedOrder = "insertion" | "score" | "name";

export class PackedMembers {
  text: string;
  size: number;
  bytes: number;
  /**
   * The names that `add` has put at each end. They are cached because reading them from `text`
   * would make the runtime flatten the concatenated string, which copies it.
   */
  firstName: string | undefined;
  lastName: string | undefined;
  readonly #order: PackedOrder;
  /**
   * The member that was parsed last: its rank, its start in `text`, and the bounds of its name and
   * value.
   */
  #rank = -1;
  #start = 0;
  #nameStart = 0;
  #nameEnd = 0;
  #valueStart = 0;
  #end = 0;

  /** For reading, `text` is enough. The other arguments are needed only to change the members. */
  constructor(text: string, size = 0, bytes = 0, order: PackedOrder = "insertion") {
    this.text = text;
    this.size = size;
    this.bytes = bytes;
    this.#order = order;
  }

  /**
   * Whether `size` and `bytes` can describe `text`, judged without parsing it. Each member adds two
   * lengths of one or two bytes, and perhaps a time. A chunk does not count its `bytes`.
   */
  get hasPlausibleCounts(): boolean {
    const overhead = this.text.length - this.bytes;
    return this.bytes >= 0 && overhead >= 2 * this.size && overhead <= (4 + TIME_BYTES) * this.size;
  }

  get(name: string): string | undefined {
    return this.#find(name) ? this.text.slice(this.#valueStart, this.#end) : undefined;
  }

  header(name: string): CollectionMember | undefined {
    return this.#find(name) ? this.at(this.#rank) : undefined;
  }

  /** Parses up to this member. If it is absent, stops at the end, where `set` adds a new one. */
  #find(name: string): boolean {
    const { text } = this;
    // Many commands read a member and then change it.
    if (this.#rank >= 0 && this.#start < text.length && this.#isNamed(name)) return true;
    // Programs tend to name a hash's fields in the order in which they have added them.
    if (this.#next() && this.#isNamed(name)) return true;
    if (this.size <= WALKED_MAX || text === "") {
      for (this.#rewind(); this.#next();) if (this.#isNamed(name)) return true;
      return false;
    }
    const sought = lengthOf(name) + name;
    for (let at = text.indexOf(sought); at >= 0; at = text.indexOf(sought, at + 1)) {
      // The match may be part of another name or of a value. Only parsing up to it can tell.
      if (at < this.#start) this.#rewind();
      while (this.#end <= at) this.#next();
      const end = at + sought.length;
      if (this.#nameEnd === end && this.#nameStart === end - name.length) return true;
    }
    this.#rank = AFTER_LAST;
    this.#start = text.length;
    this.#end = text.length;
    return false;
  }

  #isNamed(name: string): boolean {
    const { text } = this;
    const start = this.#nameStart;
    if (this.#nameEnd - start !== name.length) return false;
    // Compare from the end, because names tend to share their start.
    let at = name.length - 1;
    while (at >= 0 && text.charCodeAt(start + at) === name.charCodeAt(at)) at -= 1;
    return at < 0;
  }

  /** Adds or replaces a member. Returns whether it is new, or undefined if it does not fit. */
  set(name: string, value: string, expiresAtMs?: number): boolean | undefined {
    const oldBytes = this.#find(name) ? this.#end - this.#valueStart : undefined;
    if (!this.#grow(name, value, oldBytes)) return undefined;
    if (this.#order !== "insertion") {
      this.#splice("");
      this.rank(this.#order === "score" ? value + name : name);
      this.#end = this.#start;
    }
    this.#splice(textOf(name, value, expiresAtMs));
    return oldBytes === undefined;
  }

  /**
   * Like `set` for the names and values that alternate from `start` on, in a hash without TTLs. It
   * copies the text only once, and so stops at a name that it has passed, or at a pair that does
   * not fit. Returns the position of that pair.
   */
  setInOrder(pairs: readonly string[], start: number): number {
    const { text } = this;
    const added: string[] = [];
    let changed = "";
    let copied = 0;
    let at = start;
    for (; at < pairs.length; at += 2) {
      const name = pairs[at] as string;
      const value = pairs[at + 1] as string;
      const oldBytes = this.#find(name) ? this.#end - this.#valueStart : undefined;
      const isPassed = oldBytes === undefined ? added.includes(name) : this.#start < copied;
      if (isPassed || !this.#grow(name, value, oldBytes)) break;
      if (oldBytes === undefined) {
        added.push(name);
        changed += text.slice(copied) + textOf(name, value, undefined);
      } else changed += text.slice(copied, this.#nameEnd) + lengthOf(value) + value;
      copied = this.#end;
    }
    this.text = changed + text.slice(copied);
    this.#rewind();
    return at;
  }

  /** Like `set`, for a new member that belongs at this end. */
  add(end: End, name: string, value: string): boolean {
    if (!this.#grow(name, value, undefined)) return false;
    const start = `${lengthOf(name)}${name}${lengthOf(value)}`;
    this.text = end === "first" ? `${start}${value}${this.text}` : `${this.text}${start}${value}`;
    if (end === "first") this.firstName = name;
    else this.lastName = name;
    this.#rewind();
    return true;
  }

  /**
   * Gives a member this expiry time, and moves it to just before the first member that expires at
   * the same time or later. Without a time, the member moves to the end.
   */
  move(name: string, expiresAtMs: number | undefined): void {
    const value = this.get(name);
    if (value === undefined) return;
    this.#splice("");
    if (expiresAtMs === undefined) this.#start = this.text.length;
    else while (this.#next() && (this.#expiresAtMs() ?? Infinity) < expiresAtMs);
    this.#end = this.#start;
    this.#splice(textOf(name, value, expiresAtMs));
  }

  /** Sorts the members by name. */
  sort(compare: (one: string, other: string) => number): void {
    const members = this.all().sort((one, other) => compare(one.name, other.name));
    this.#start = 0;
    this.#splice(packedText(members));
  }

  delete(name: string): boolean {
    return this.take(name) !== undefined;
  }

  /** Removes a member, and returns its value. */
  take(name: string): string | undefined {
    const old = this.get(name);
    if (old === undefined) return undefined;
    this.#splice("");
    this.size -= 1;
    this.bytes -= name.length + old.length;
    return old;
  }

  /**
   * Returns how many members sort before `position`. That is a name, or in a sorted set a score
   * followed by a name.
   */
  rank(position: string): number {
    for (this.#rewind(); this.#next() && this.#isBefore(position););
    return this.#rank;
  }

  at(rank: number): CollectionMember {
    if (rank < this.#rank) this.#rewind();
    while (this.#rank < rank) this.#next();
    const name = this.text.slice(this.#nameStart, this.#nameEnd);
    const value = this.text.slice(this.#valueStart, this.#end);
    const expiresAtMs = this.#expiresAtMs();
    return expiresAtMs === undefined ? { name, value } : { name, value, expiresAtMs };
  }

  /**
   * Returns the earliest expiry time, given that none is before `atLeastMs`. The search ends at a
   * member with that time, which is usually the first.
   */
  earliestMs(atLeastMs = 0): number | undefined {
    let earliestMs = Infinity;
    for (this.#rewind(); earliestMs > atLeastMs && this.#next();) {
      earliestMs = Math.min(earliestMs, this.#expiresAtMs() ?? Infinity);
    }
    return earliestMs < Infinity ? earliestMs : undefined;
  }

  #expiresAtMs(): number | undefined {
    const at = this.#start + 1;
    if (this.#nameStart < at + TIME_DIGITS) return undefined;
    return fromDigits(this.text, at, at + TIME_DIGITS);
  }

  /**
   * A quick test: true means that no member has this value. False proves nothing, because the bytes
   * may occur elsewhere in the string.
   */
  lacks(value: string): boolean {
    return !this.text.includes(lengthOf(value) + value);
  }

  /** Computes `bytes`, which a chunk does not keep. */
  countBytes(): number {
    let bytes = 0;
    for (this.#rewind(); this.#next();) {
      bytes += this.#nameEnd - this.#nameStart + this.#end - this.#valueStart;
    }
    return bytes;
  }

  all(): CollectionMember[] {
    const members: CollectionMember[] = [];
    for (this.#rewind(); this.#next();) members.push(this.at(this.#rank));
    return members;
  }

  /**
   * Updates `size` and `bytes` for a member that is added, or replaces a value of `oldBytes`.
   * Returns false, and changes nothing, if that would exceed a limit.
   */
  #grow(name: string, value: string, oldBytes: number | undefined): boolean {
    const size = this.size + (oldBytes === undefined ? 1 : 0);
    const bytes = this.bytes + value.length + (oldBytes === undefined ? name.length : -oldBytes);
    const order = this.#order;
    if (size > packedSizeMax(order) || bytes > packedBytesMax(order, name, value)) return false;
    this.size = size;
    this.bytes = bytes;
    return true;
  }

  #isBefore(position: string): boolean {
    const { text } = this;
    const length = this.#order === "score" ? this.#end - this.#valueStart : 0;
    for (let at = 0; at < length; at++) {
      const order = text.charCodeAt(this.#valueStart + at) - position.charCodeAt(at);
      // `order` is NaN if `position` is shorter than a score, and the member is then not before it.
      if (order !== 0) return order < 0;
    }
    return text.slice(this.#nameStart, this.#nameEnd) < position.slice(length);
  }

  #splice(member: string): void {
    this.firstName = undefined;
    this.lastName = undefined;
    this.text = this.text.slice(0, this.#start) + member + this.text.slice(this.#end);
    this.#rewind();
  }

  #rewind(): void {
    this.#rank = -1;
    this.#end = 0;
  }

  /**
   * Parses the next member. After the last one, it returns false and stays at the end of `text`.
   */
  #next(): boolean {
    const { text } = this;
    let at = this.#end;
    this.#rank += 1;
    this.#start = at;
    // The negated test also stops the parsing of a malformed string, which makes `at` NaN.
    if (!(at < text.length)) return false;
    let length = text.charCodeAt(at++);
    if (length === TIMED) {
      at += TIME_DIGITS;
      length = text.charCodeAt(at++);
    }
    if (length >= LONG) length = ((length - LONG) << 8) + text.charCodeAt(at++);
    this.#nameStart = at;
    at += length;
    this.#nameEnd = at;
    length = text.charCodeAt(at++);
    if (length >= LONG) length = ((length - LONG) << 8) + text.charCodeAt(at++);
    this.#valueStart = at;
    this.#end = at + length;
    return true;
  }
}

export function packedSizeMax(order: PackedOrder): number {
  if (order === "name") return PACKED_MAX.listMembers;
  return order === "score" ? PACKED_MAX.sortedMembers : PACKED_MAX.members;
}

/** How many bytes may be packed after a write of this member. */
export function packedBytesMax(order: PackedOrder, name: string, value: string): number {
  if (name.length > INLINE_LENGTH) return 0;
  const isCompact = order !== "name" && Math.max(name.length, value.length) <= COMPACT_LENGTH_MAX;
  return isCompact ? PACKED_MAX.compactBytes : PACKED_MAX.bytes;
}

/** Packs these members in their order, whatever the limits. */
export function packedText(members: readonly CollectionMember[]): string {
  return members.map(({ name, value, expiresAtMs }) => textOf(name, value, expiresAtMs)).join("");
}

function textOf(name: string, value: string, expiresAtMs: number | undefined): string {
  const text = lengthOf(name) + name + lengthOf(value) + value;
  if (expiresAtMs === undefined) return text;
  return String.fromCharCode(TIMED) + toDigits(expiresAtMs, TIME_DIGITS) + text;
}

function lengthOf({ length }: string): string {
  return length < LONG
    ? String.fromCharCode(length)
    : String.fromCharCode(LONG + (length >> 8), length & 0xff);
}
