/** Divides the writing of a large collection into batches, and recognizes one that has stopped. */
import { partsOf } from "#core/entries/collections/member-json.ts";
import { archiveTimes } from "../transfer/backup-format.ts";
import type { BulkOperation } from "../transfer/bulk-writer.ts";
import { operationsOf } from "../transfer/key-operations.ts";
import { compareStart, type Held, membersOf } from "./contents.ts";

/** A batch ends once its operations have this much text. */
export const BATCH_UNITS = 1024 * 1024;
/** A collection of up to this size is written at once, however long its JSON is. */
const ATOMIC_BYTES_MAX = 1024 * 1024;

export function unitsOf(operations: readonly BulkOperation[]): number {
  return operations.reduce((sum, { text }) => sum + text.length, 0);
}

/** Yields the operations that put a key back, in parts that are each at least a batch, or last. */
export function* partsToWrite({ state, entry }: Held, nowMs: number): Generator<BulkOperation[]> {
  let part: BulkOperation[] = [];
  for (const operation of operationsOf({ state, times: archiveTimes(nowMs) }, entry, nowMs)) {
    if (unitsOf(part) >= BATCH_UNITS) {
      yield part;
      part = [];
    }
    part.push(operation);
  }
  yield part;
}

/**
 * The expiry of a field changes the version of its hash, like a client's write. So the fields that
 * expire first are written last: once a written one has expired, no others are left to write.
 */
export function inWriteOrder(held: Held): Held {
  if (held.entry.collection?.type !== "hash") return held;
  const { state } = held;
  const members = (id: string) => state.fieldsByExpiry(id);
  return { ...held, state: { members, fieldsByExpiry: members, count: state.count.bind(state) } };
}

export function mustBeAtomic(held: Held): boolean {
  const type = held.entry.collection?.type;
  if (type === undefined) return true;
  let bytes = 0;
  for (const member of membersOf(held)) {
    bytes += partsOf(type, member).reduce((sum, { length }) => sum + length, 0) || 1;
    if (bytes > ATOMIC_BYTES_MAX) return false;
  }
  return true;
}

interface Versions {
  readonly earlier: Held;
  readonly ended: Held | undefined;
  readonly current: Held;
}

/**
 * Whether the key is as an undo leaves it between two batches: a new collection, with exactly the
 * members of the first batches. A client that has trimmed the collection leaves the same ID.
 */
export function isHalfWritten({ earlier, ended, current }: Versions, nowMs: number): boolean {
  if (current.entry.collection?.id === ended?.entry.collection?.id) return false;
  const whole = inWriteOrder(earlier);
  const start = compareStart(whole, inWriteOrder(current), nowMs);
  if (!start?.hasMore) return false;
  let size = 0;
  for (const part of partsToWrite(whole, nowMs)) {
    size += part.reduce((sum, { members = 0 }) => sum + members, 0);
    if (size >= start.size) break;
  }
  return size === start.size;
}
