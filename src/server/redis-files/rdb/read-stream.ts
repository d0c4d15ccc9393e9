/** A stream: its entries in listpacks, its history, and its consumer groups. */
import { countWhile } from "#base/structures/arrays.ts";
import { madeProgress } from "#base/work/progress.ts";
import {
  formatDelivery,
  formatPosition,
  GROUP_NAME_BYTES_MAX,
  RECORDS,
} from "#core/entries/collections/group-records.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { joinFields, nameOfId, type StreamId } from "#core/entries/collections/stream-entry.ts";
import type { LoadedHistory } from "#core/entries/collections/stream-history.ts";
import type { Cursor } from "./cursor.ts";
import { DELETED, RAW_ID_BYTES, SAME_FIELDS } from "./format.ts";
import type { RdbInput } from "./input.ts";
import { Output } from "./output.ts";
import { listpack, take, takeCount, toCount } from "./packs.ts";

const COUNT_MAX = 2 ** 63;

/** Reads a stream. `form` is the version of its encoding, from 1 to 5; each adds fields. */
export function* readStream(
  input: RdbInput,
  form: number,
): Generator<CollectionMember, LoadedHistory> {
  let newest = "";
  for (let nodes = input.count(); nodes > 0; nodes--) {
    const base = Buffer.from(input.string(RAW_ID_BYTES), "latin1");
    if (base.length !== RAW_ID_BYTES) throw input.damaged("an ID has the wrong size");
    const pack = input.pack();
    for (const entry of pack ? readEntries(input, pack, idOf(base)) : []) {
      if (entry.name <= newest) throw input.damaged("a stream's entries are out of order");
      newest = entry.name;
      yield entry;
    }
  }
  // Skip the stored length. Early versions of Redis 5 miscounted, and later ones keep the number.
  input.length();
  let history: LoadedHistory = { lastId: nameOfId(readId(input)) };
  if (form >= 2) {
    // Skip the first entry's ID.
    readId(input);
    const maxDeletedId = nameOfId(readId(input));
    history = { ...history, maxDeletedId, entriesAdded: Math.min(input.length(), COUNT_MAX) };
  }
  for (let groups = input.count(); groups > 0; groups--) yield* readGroup(input, form);
  if (form >= 4) skipProducers(input);
  return history;
}

function* readEntries(input: RdbInput, pack: Cursor, base: StreamId): Generator<CollectionMember> {
  const elements = listpack(pack);
  const text = () => take(elements, pack);
  const count = () => takeCount(elements, pack);
  const pairsToHold = (pairs: number) => {
    if (pairs > pack.left) throw pack.damaged("a packed value lacks an element");
    input.onFields?.(2 * pairs);
    return pairs;
  };
  // Skip the numbers of live and deleted entries. Redis reads to the end of the pack too.
  text();
  text();
  const sharedNames: string[] = [];
  for (let left = pairsToHold(count()); left > 0; left--) sharedNames.push(text());
  // Skip the master entry's terminator. Each entry below also ends with a count, for walking
  // backward.
  count();
  for (const first of elements) {
    const flags = toCount(first, pack);
    const id = { ms: add(pack, base.ms, text()), sequence: add(pack, base.sequence, text()) };
    const fields: string[] = [];
    const names = flags & SAME_FIELDS ? sharedNames : undefined;
    const pairs = pairsToHold(names?.length ?? count());
    for (let at = 0; at < pairs; at++) fields.push(names?.[at] ?? text(), text());
    count();
    if (flags & DELETED) continue;
    if (fields.length === 0) throw pack.damaged("a stream's entry has no fields");
    yield { name: nameOfId(id), value: joinFields(fields) };
  }
}

/** Adds a delta to one half of a stream ID, modulo 2 ** 64. All three numbers are decimal text. */
function add(pack: Cursor, base: string, difference: string): string {
  if (!/^-?\d{1,19}$/.test(difference)) throw pack.damaged("an ID is not a number");
  const sum = Number(base) + Number(difference);
  if (base.length < 16 && difference.length < 16 && sum >= 0) return String(sum);
  return String(BigInt.asUintN(64, BigInt(base) + BigInt(difference)));
}

function* readGroup(input: RdbInput, form: number): Generator<CollectionMember> {
  const readName = () => input.string(GROUP_NAME_BYTES_MAX, "the name of a group or consumer");
  const group = readName();
  const lastId = readId(input);
  // The group's entries-read counter. Redis stores "unknown" as -1, which reads as 2 ** 64 - 1.
  const read = form >= 2 ? input.length() : Number.POSITIVE_INFINITY;
  const entriesRead = read > COUNT_MAX ? undefined : read;
  yield { name: RECORDS.groups + group, value: formatPosition({ lastId, entriesRead }) };
  const pending = new PendingEntries(input, group);
  let hasNameless = false;
  for (let consumers = input.count(); consumers > 0; consumers--) {
    const consumer = readName();
    const seenAtMs = Math.max(0, input.time());
    hasNameless ||= consumer === "";
    // Skip the consumer's active time. kvnode keeps only the time when it was last seen.
    if (form >= 3) input.time();
    yield { name: RECORDS.consumers(group) + consumer, value: String(seenAtMs) };
    for (let left = input.count(); left > 0; left--) yield* pending.readOwned(consumer);
  }
  // XNACK leaves pending entries without a consumer, and lists them. Redis also loads unlisted
  // ones. All get the empty name, as in XPENDING.
  const released = form >= 5 ? input.count() : 0;
  if (pending.unowned > 0 && !hasNameless) yield { name: RECORDS.consumers(group), value: "0" };
  for (let left = released; left > 0; left--) yield* pending.readOwned("");
  yield* pending.rest();
}

/**
 * The size of a pending entry's row: its ID, and two doubles, for the time of the last delivery and
 * the delivery count. The count becomes OWNED once the entry's consumer has been read.
 */
const ROW_BYTES = RAW_ID_BYTES + 16;
const OWNED = -1;

/** A group's pending entries, which the file lists in order before it names their consumers. */
class PendingEntries {
  unowned: number;
  readonly #input: RdbInput;
  readonly #group: string;
  readonly #rows: Buffer;

  constructor(input: RdbInput, group: string) {
    this.#input = input;
    this.#group = group;
    this.unowned = input.count();
    const rows = new Output();
    let previous = "";
    for (let left = this.unowned; left > 0; left--) {
      const id = input.text(RAW_ID_BYTES);
      if (id <= previous) throw input.damaged("a group's pending entries are out of order");
      previous = id;
      madeProgress();
      rows.text(id).double(Math.max(0, input.time())).double(Math.min(input.length(), COUNT_MAX));
    }
    this.#rows = rows.bytes;
  }

  /** Yields nothing if an earlier consumer has the same entry, which Redis tolerates. */
  *readOwned(consumer: string): Generator<CollectionMember> {
    const rows = this.#rows;
    const id = this.#input.view(RAW_ID_BYTES);
    const compareAt = (row: number) => id.compare(rows, row, row + RAW_ID_BYTES);
    const at = ROW_BYTES * countWhile(rows.length / ROW_BYTES, (n) => compareAt(n * ROW_BYTES) > 0);
    const isListed = at < rows.length && compareAt(at) === 0;
    if (!isListed) throw this.#input.damaged("a consumer has an unlisted entry");
    yield* this.#assign(at, consumer);
  }

  *rest(): Generator<CollectionMember> {
    for (let at = 0; this.unowned > 0; at += ROW_BYTES) yield* this.#assign(at, "");
  }

  *#assign(at: number, consumer: string): Generator<CollectionMember> {
    const rows = this.#rows;
    const deliveries = rows.readDoubleLE(at + RAW_ID_BYTES + 8);
    madeProgress();
    if (deliveries === OWNED) return;
    rows.writeDoubleLE(OWNED, at + RAW_ID_BYTES + 8);
    this.unowned--;
    const deliveredAtMs = rows.readDoubleLE(at + RAW_ID_BYTES);
    const value = formatDelivery({ consumer, deliveredAtMs, deliveries });
    yield { name: RECORDS.pending(this.#group) + nameOfId(idOf(rows.subarray(at))), value };
  }
}

/** Skips the producer IDs that `XADD … IDMP` remembers briefly. kvnode does not support IDMP. */
function skipProducers(input: RdbInput): void {
  input.skipLengths(2);
  for (let producers = input.count(); producers > 0; producers--) {
    input.skipString();
    for (let left = input.count(); left > 0; left--) {
      input.skipString();
      readId(input);
    }
  }
  input.skipLengths(2);
}

function readId(input: RdbInput): StreamId {
  return { ms: String(input.exactLength()), sequence: String(input.exactLength()) };
}

function idOf(raw: Buffer): StreamId {
  return { ms: String(raw.readBigUInt64BE(0)), sequence: String(raw.readBigUInt64BE(8)) };
}
