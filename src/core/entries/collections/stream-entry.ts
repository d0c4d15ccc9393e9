/**
 * How a stream entry is stored as a collection member. The member's name is the entry's ID, with a
 * letter for the length before each part: `15-0` is `b15a0`. Such names sort like the IDs, and none
 * is a prefix of another. The member's value is the entry's fields and values, each preceded by its
 * length and a colon. The metadata's `extra` holds the StreamHistory, as in `15-0,7,0-0`. Release
 * 0.3 stored only the last ID there.
 */

/**
 * A stream ID: two unsigned 64-bit integers. They are decimal strings without leading zeros, so
 * that few operations need a BigInt.
 */
export interface StreamId {
  readonly ms: string;
  readonly sequence: string;
}

export interface StreamEntry {
  readonly id: StreamId;
  /** Alternating fields and values, as byte strings. A field may repeat. */
  readonly fields: readonly string[];
}

/** The facts that a stream remembers even after its entries are deleted. */
export interface StreamHistory {
  /** The greatest ID that was ever added. New entries must have a greater ID. */
  readonly lastId: StreamId;
  readonly entriesAdded: number;
  /** The greatest ID that XDEL has removed. */
  readonly maxDeletedId: StreamId;
}

const PART_MAX = "18446744073709551615";
export const MIN_ID: StreamId = { ms: "0", sequence: "0" };
export const MAX_ID: StreamId = { ms: PART_MAX, sequence: PART_MAX };

const BEFORE_A = 0x60;
const PART = /^\s*\+?0*(\d{1,20})$/;
const ID_LENGTH_MAX = 127;

export function formatId({ ms, sequence }: StreamId): string {
  return `${ms}-${sequence}`;
}

/** The opposite of `formatId`, for an ID that is known to be valid. */
export function splitId(text: string, start = 0, end = text.length): StreamId {
  const dash = text.indexOf("-", start);
  return { ms: text.slice(start, dash), sequence: text.slice(dash + 1, end) };
}

export function formatHistory({ lastId, entriesAdded, maxDeletedId }: StreamHistory): string {
  const end = maxDeletedId === MIN_ID ? ",0-0" : `,${formatId(maxDeletedId)}`;
  return `${lastId.ms}-${lastId.sequence},${entriesAdded}${end}`;
}

/**
 * Parses the history in a stream's metadata. A stream from release 0.3 stored no `entriesAdded`, so
 * `size`, its current number of entries, is used instead.
 */
export function parseHistory(extra: string, size = 0): StreamHistory {
  const first = extra.indexOf(",");
  if (first < 0) {
    return { lastId: extra ? splitId(extra) : MIN_ID, entriesAdded: size, maxDeletedId: MIN_ID };
  }
  const second = extra.indexOf(",", first + 1);
  return {
    lastId: splitId(extra, 0, first),
    entriesAdded: Number(extra.slice(first + 1, second)),
    maxDeletedId: extra.endsWith(",0-0") ? MIN_ID : splitId(extra, second + 1),
  };
}

/** Parses `ms-sequence`, or `ms` with this sequence. Returns undefined for anything else. */
export function parseId(text: string, defaultSequence = "0"): StreamId | undefined {
  if (text.length > ID_LENGTH_MAX) return undefined;
  const dash = text.indexOf("-");
  const ms = parsePart(dash < 0 ? text : text.slice(0, dash));
  const sequence = dash < 0 ? defaultSequence : parsePart(text.slice(dash + 1));
  return ms === undefined || sequence === undefined ? undefined : { ms, sequence };
}

function parsePart(text: string): string | undefined {
  const part = PART.exec(text)?.[1];
  return part === undefined || compareParts(part, PART_MAX) > 0 ? undefined : part;
}

export function compareIds(one: StreamId, other: StreamId): number {
  return compareParts(one.ms, other.ms) || compareParts(one.sequence, other.sequence);
}

function compareParts(one: string, other: string): number {
  return one.length - other.length || (one < other ? -1 : one > other ? 1 : 0);
}

/** Returns the smallest ID that is greater than this one, or undefined for MAX_ID. */
export function nextId({ ms, sequence }: StreamId): StreamId | undefined {
  if (sequence !== PART_MAX) return { ms, sequence: nextPart(sequence) };
  return ms === PART_MAX ? undefined : { ms: nextPart(ms), sequence: "0" };
}

function nextPart(part: string): string {
  return String(part.length < 16 ? Number(part) + 1 : BigInt(part) + 1n);
}

export function nameOfId({ ms, sequence }: StreamId): string {
  return letterOf(ms) + ms + letterOf(sequence) + sequence;
}

function letterOf({ length }: string): string {
  return String.fromCharCode(BEFORE_A + length);
}

export function idOfName(name: string): StreamId {
  const end = 1 + name.charCodeAt(0) - BEFORE_A;
  return { ms: name.slice(1, end), sequence: name.slice(end + 1) };
}

export function isIdName(name: string): boolean {
  return idNameFromJson(formatId(idOfName(name))) === name;
}

/**
 * Converts a stream ID in JSON to the member name that stores it. Returns undefined if it is
 * invalid.
 */
export function idNameFromJson(json: unknown): string | undefined {
  const id = typeof json === "string" ? parseId(json) : undefined;
  return id && nameOfId(id);
}

export function joinFields(fields: readonly string[]): string {
  let value = "";
  for (const field of fields) value += `${field.length}:${field}`;
  return value;
}

export function splitFields(value: string): string[] {
  const fields: string[] = [];
  for (let at = 0; at < value.length;) {
    const start = value.indexOf(":", at) + 1;
    at = start + Number(value.slice(at, start - 1));
    fields.push(value.slice(start, at));
  }
  return fields;
}

/**
 * Whether the value is a valid result of `joinFields`, with at least one pair of field and value.
 */
export function areJoinedFields(value: string): boolean {
  const length = /\d{1,9}:/y;
  let at = 0;
  let count = 0;
  for (; at < value.length; count++) {
    length.lastIndex = at;
    const found = length.exec(value)?.[0];
    if (found === undefined) return false;
    at += found.length + Number.parseInt(found, 10);
  }
  return at === value.length && count > 0 && count % 2 === 0;
}
