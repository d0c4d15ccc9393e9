/**
 * The members of a small hash, set or sorted set, in one byte string within its metadata. Each is
 * its name and its value, both preceded by their length. A length takes one byte below 128, and
 * otherwise two. A sorted set is in order; the others are in order of insertion.
 *
 * Commands work on the string itself. At this size, walking it is quicker than building an index.
 */
import { type CollectionMember, INLINE_LENGTH } from "./member-entry.ts";

/** Every change replicates the whole string, so beyond this, separate entries are cheaper. */
export const PACKED_MAX = { members: 64, bytes: 2_048 };

const LONG = 0x80;

export class PackedMembers {
  text: string;
  size: number;
  bytes: number;
  readonly #isScored: boolean;
  /** The member that was parsed last: its rank, its start, and the bounds of its two parts. */
  #rank = -1;
  #start = 0;
  #nameStart = 0;
  #nameEnd = 0;
  #valueStart = 0;
  #end = 0;

  /** Only changes need more than the text. */
  constructor(text: string, size = 0, bytes = 0, isScored = false) {
    this.text = text;
    this.size = size;
    this.bytes = bytes;
    this.#isScored = isScored;
  }

  get(name: string): string | undefined {
    const { text } = this;
    for (this.#rewind(); this.#next(); ) {
      const start = this.#nameStart;
      if (this.#nameEnd - start !== name.length) continue;
      // Names often differ only at their end.
      let at = name.length - 1;
      while (at >= 0 && text.charCodeAt(start + at) === name.charCodeAt(at)) at--;
      if (at < 0) return text.slice(this.#valueStart, this.#end);
    }
    return undefined;
  }

  /** Returns whether the member is new, or undefined if it does not fit. */
  set(name: string, value: string): boolean | undefined {
    const old = this.get(name);
    if (!this.#grow(name, value, old)) return undefined;
    if (this.#isScored) {
      this.#splice("");
      this.rank(value + name);
      this.#end = this.#start;
    }
    this.#splice(lengthOf(name) + name + lengthOf(value) + value);
    return old === undefined;
  }

  /** Like `set`, for a member that is known to be new. Not for sorted sets. */
  append(name: string, value: string): boolean {
    const fits = this.#grow(name, value, undefined);
    if (fits) this.text += lengthOf(name) + name + lengthOf(value) + value;
    return fits;
  }

  delete(name: string): boolean {
    const old = this.get(name);
    if (old === undefined) return false;
    this.#splice("");
    this.size -= 1;
    this.bytes -= name.length + old.length;
    return true;
  }

  /** In a sorted set, how many members sort before this score and name. */
  rank(position: string): number {
    for (this.#rewind(); this.#next() && this.#isBefore(position); );
    return this.#rank;
  }

  at(rank: number): CollectionMember {
    if (rank < this.#rank) this.#rewind();
    while (this.#rank < rank) this.#next();
    const name = this.text.slice(this.#nameStart, this.#nameEnd);
    return { name, value: this.text.slice(this.#valueStart, this.#end) };
  }

  all(): CollectionMember[] {
    const members: CollectionMember[] = [];
    for (this.#rewind(); this.#next(); ) members.push(this.at(this.#rank));
    return members;
  }

  /** Counts a member that replaces `old`, unless that would exceed a limit. */
  #grow(name: string, value: string, old: string | undefined): boolean {
    const size = this.size + (old === undefined ? 1 : 0);
    const bytes = this.bytes + value.length + (old === undefined ? name.length : -old.length);
    const isLong = name.length > INLINE_LENGTH;
    if (isLong || size > PACKED_MAX.members || bytes > PACKED_MAX.bytes) return false;
    this.size = size;
    this.bytes = bytes;
    return true;
  }

  #isBefore(position: string): boolean {
    const { text } = this;
    const length = this.#end - this.#valueStart;
    for (let at = 0; at < length; at++) {
      const order = text.charCodeAt(this.#valueStart + at) - position.charCodeAt(at);
      // It is NaN if the position has ended.
      if (order !== 0) return order < 0;
    }
    return text.slice(this.#nameStart, this.#nameEnd) < position.slice(length);
  }

  #splice(member: string): void {
    this.text = this.text.slice(0, this.#start) + member + this.text.slice(this.#end);
    this.#rewind();
  }

  #rewind(): void {
    this.#rank = -1;
    this.#end = 0;
  }

  /** Parses the next member. After the last one, it returns false and stands at the end. */
  #next(): boolean {
    const { text } = this;
    let at = this.#end;
    this.#rank += 1;
    this.#start = at;
    // The test also ends a walk through a malformed string, which makes `at` NaN.
    if (!(at < text.length)) return false;
    let length = text.charCodeAt(at++);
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

function lengthOf({ length }: string): string {
  return length < LONG
    ? String.fromCharCode(length)
    : String.fromCharCode(LONG + (length >> 8), length & 0xff);
}
