/** The records that wait to be encoded, in order, and the memory that they hold. */

/** The approximate memory of a record, and of each string, apart from their bytes. */
const RECORD_BYTES = 64;
const STRING_BYTES = 32;
/** The array is compacted once this many records, and at least half of it, have been taken. */
const COMPACT_AFTER = 1_024;

interface Sized {
  readonly payload: readonly string[] | undefined;
}

export class Backlog<T extends Sized> {
  bytes = 0;
  #records: (T | undefined)[] = [];
  #next = 0;

  get length(): number {
    return this.#records.length - this.#next;
  }

  add(record: T): void {
    this.#records.push(record);
    this.bytes += bytesOf(record);
  }

  take(): T | undefined {
    const record = this.#records[this.#next];
    if (record === undefined) return undefined;
    this.#records[this.#next++] = undefined;
    this.bytes -= bytesOf(record);
    if (this.#next >= Math.max(COMPACT_AFTER, this.length)) {
      this.#records = this.#records.slice(this.#next);
      this.#next = 0;
    }
    return record;
  }
}

function bytesOf({ payload = [] }: Sized): number {
  let bytes = RECORD_BYTES;
  for (const { length } of payload) bytes += STRING_BYTES + length;
  return bytes;
}
