/**
 * A collection's *metadata* is the value of its own key. A small collection has its members packed
 * into the metadata (packed-members.ts). A larger one stores them as separate entries under the ID
 * in the metadata (member-entry.ts). Every command that changes a member rewrites the metadata.
 */
import { createTextBytes } from "#base/encoding/utf8.ts";
import {
  COLLECTION_TYPES,
  type CollectionType,
  DESCRIPTORS,
} from "#base/keyspace/collection-types.ts";
import { formatHistory, type StreamHistory } from "./stream-entry.ts";

const SEQUENCE_DIGITS = 8;
const INDEX_DIGITS = 3;
export const ID_LENGTH = 1 + SEQUENCE_DIGITS + INDEX_DIGITS;

/** What a member takes in memory besides its name and value: its record, key and indexes. */
export const MEMBER_BYTES = 96;

/**
 * The first character of the ID of a large string that is stored in chunks. It sorts before the
 * codes of all collection types.
 */
export const CHUNKS_CODE = "A";

/** The character after the ID in the metadata of a collection whose members are packed into it. */
export const PACKED_TAG = "+".charCodeAt(0);

/** The character after the ID in the metadata of a list or stream that may have chunks. */
const ENDS_TAG = "*".charCodeAt(0);

/**
 * Marks a hash whose fields may have a TTL. In a packed hash, the tag follows PACKED_TAG, and
 * precedes the earliest expiry time. In a large hash, the tag is the metadata's `extra`.
 */
export const TTL_TAG = "!";
/** The number of base-64 digits (`toDigits`) of an expiry time. */
export const TIME_DIGITS = 9;

/** The first and the last chunk of a list or stream, and the number of entries between them. */
export interface Ends {
  readonly entries: number;
  readonly head: string;
  readonly headSize: number;
  readonly tail: string;
  readonly tailSize: number;
  /**
   * The names of the head's first and the tail's last member, if known. These two are not stored.
   */
  readonly firstName?: string | undefined;
  readonly lastName?: string | undefined;
}

/** A stream's history stays decoded from one command to the next, until its batch is proposed. */
export type Extra = string | StreamHistory;

export interface Metadata<Kept extends Extra = string> {
  readonly id: string;
  readonly size: number;
  /** The total size of the members' names and values. */
  readonly bytes: number;
  /** The packed members, or whatever else the type keeps, such as a stream's last ID. */
  readonly extra: Kept;
  readonly isPacked?: boolean;
  readonly ends?: Ends | undefined;
  /** When the first field of a packed hash expires, if any has a TTL. */
  readonly earliestMs?: number | undefined;
}

/**
 * Returns the ID of the `index`th collection that the batch with this sequence number creates. A
 * sequence number is reused only if nothing is left of its batch, so no members of an earlier
 * collection are stored under a new ID.
 *
 * The ID has three base-64 digits for the index. The digits use only half of ASCII, so each digit
 * of the ID can carry one more bit by switching to the other half. Those bits hold the overflow of
 * a large index, which gives a batch 2²⁹ IDs of the same length.
 *
 * The highest bit of the sequence number, which no group reaches, is set for `hasStableNameHashes`.
 */
export function collectionId(
  type: CollectionType | "chunks",
  sequence: number,
  index: number,
): string {
  const code = type === "chunks" ? CHUNKS_CODE : DESCRIPTORS[type].code;
  const digits = toDigits(STABLE_TAG + sequence, SEQUENCE_DIGITS) + toDigits(index, INDEX_DIGITS);
  const excess = Math.floor(index / INDEXES);
  if (excess === 0) return code + digits;
  const moved = Array.from(digits, (digit, at) => {
    const bit = (excess >> (digits.length - 1 - at)) & 1;
    return String.fromCharCode(digit.charCodeAt(0) ^ (bit * BASE));
  });
  return code + moved.join("");
}

/**
 * Whether the name hashes of this collection's members depend only on their names, and not on the
 * ID that starts at `idAt`. That is so if the collection was created at feature level 8 or later.
 */
export function hasStableNameHashes(text: string, idAt = 0): boolean {
  return ((text.charCodeAt(idAt + 1) - FIRST_DIGIT) & STABLE_BIT) !== 0;
}

function textOf(extra: Extra): string {
  return typeof extra === "string" ? extra : formatHistory(extra);
}

export function formatMetadata(metadata: Metadata<Extra>): string {
  const { id, size, bytes, isPacked, ends, earliestMs } = metadata;
  const extra = textOf(metadata.extra);
  if (earliestMs !== undefined) {
    return `${id}+${TTL_TAG}${toDigits(earliestMs, TIME_DIGITS)}${size},${bytes},${extra}`;
  }
  if (ends === undefined) return `${id}${isPacked ? "+" : ""}${size},${bytes},${extra}`;
  const { entries, head, headSize, tail, tailSize } = ends;
  const sizes = `${entries},${headSize},${head.length},${tailSize},${tail.length}`;
  return `${id}*${size},${bytes},${sizes},${head}${tail}${extra}`;
}

/** The length of what `formatMetadata` returns. */
export function metadataLength(metadata: Metadata<Extra>): number {
  const { size, bytes, extra, isPacked, ends, earliestMs } = metadata;
  const common = ID_LENGTH + widthOf(size) + widthOf(bytes) + textOf(extra).length;
  if (earliestMs !== undefined) return common + 1 + TTL_TAG.length + TIME_DIGITS;
  if (ends === undefined) return common + (isPacked ? 1 : 0);
  const { entries, head, headSize, tail, tailSize } = ends;
  const headLength = widthOf(headSize) + widthOf(head.length) + head.length;
  const tailLength = widthOf(tailSize) + widthOf(tail.length) + tail.length;
  return common + 1 + widthOf(entries) + headLength + tailLength;
}

/** The length of a count in decimal, with its comma. */
function widthOf(count: number): number {
  let width = 2;
  for (let bound = 10; bound <= count; bound *= 10) width += 1;
  return width;
}

/** The position of `parseMetadata`. A closure would be allocated for every command. */
let parsedEnd = 0;

function nextCount(value: string): number {
  let at = parsedEnd;
  let count = 0;
  for (let code = value.charCodeAt(at++); code >= FIRST_DIGIT; code = value.charCodeAt(at++)) {
    count = 10 * count + code - FIRST_DIGIT;
  }
  parsedEnd = at;
  return count;
}

export function parseMetadata(value: string): Metadata {
  const tag = value.charCodeAt(ID_LENGTH);
  const isPacked = tag === PACKED_TAG;
  parsedEnd = isPacked || tag === ENDS_TAG ? ID_LENGTH + 1 : ID_LENGTH;
  let earliestMs: number | undefined;
  if (isPacked && value[parsedEnd] === TTL_TAG) {
    parsedEnd += 1 + TIME_DIGITS;
    earliestMs = fromDigits(value, parsedEnd - TIME_DIGITS, parsedEnd);
  }
  const size = nextCount(value);
  const bytes = nextCount(value);
  const ends = tag === ENDS_TAG ? nextEnds(value) : undefined;
  const id = value.slice(0, ID_LENGTH);
  return { id, size, bytes, extra: value.slice(parsedEnd), isPacked, ends, earliestMs };
}

function nextEnds(value: string): Ends {
  const entries = nextCount(value);
  const headSize = nextCount(value);
  const headLength = nextCount(value);
  const tailSize = nextCount(value);
  const tailLength = nextCount(value);
  const tailStart = parsedEnd + headLength;
  const head = value.slice(parsedEnd, tailStart);
  parsedEnd = tailStart + tailLength;
  const tail = value.slice(tailStart, parsedEnd);
  return { entries, head, headSize, tail, tailSize, firstName: undefined, lastName: undefined };
}

/** The memory of the members of the collection with this metadata value. */
export function memoryOfMembers(value: string): number {
  const { size, bytes, extra, isPacked, ends } = parseMetadata(value);
  if (isPacked) return extra.length;
  // In a list or stream with chunks, only the entries cost MEMBER_BYTES. Each further member takes
  // two bytes, for the lengths of its name and value.
  return (
    bytes + (ends ? MEMBER_BYTES * ends.entries + 2 * (size - ends.entries) : MEMBER_BYTES * size)
  );
}

const FIRST_DIGIT = 0x30;
const BASE = 64;
/** The bit for `hasStableNameHashes`, in the first digit of an ID. */
const STABLE_BIT = BASE / 2;
const STABLE_TAG = STABLE_BIT * BASE ** (SEQUENCE_DIGITS - 1);
const INDEXES = BASE ** INDEX_DIGITS;

const digitBytes = createTextBytes(16);

/** Writes a non-negative integer as printable characters that sort like the numbers. */
export function toDigits(number: number, length: number): string {
  for (let at = length - 1, left = number; at >= 0; at--) {
    const higher = Math.floor(left / BASE);
    digitBytes[at] = FIRST_DIGIT + (left - higher * BASE);
    left = higher;
  }
  return digitBytes.latin1Slice(0, length);
}

export function fromDigits(digits: string, start = 0, end = digits.length): number {
  let number = 0;
  for (let at = start; at < end; at++) {
    number = number * BASE + digits.charCodeAt(at) - FIRST_DIGIT;
  }
  return number;
}

export function typeOfId(id: string): CollectionType {
  return COLLECTION_TYPES.find((type) => DESCRIPTORS[type].code === id[0]) as CollectionType;
}
