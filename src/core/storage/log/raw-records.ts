/** Copies of log records in memory, packed into few buffers. */
import { type LoggedChange, readRecord, recordLengthAt } from "../formats/log-record.ts";

const CHUNK_BYTES = 1024 * 1024;

interface Chunk {
  readonly bytes: Buffer;
  used: number;
}

export class RawRecords {
  readonly #chunks: Chunk[] = [];
  /** The position of the next record in the first chunk. */
  #readAt = 0;
  readonly #spares: Buffer[];

  constructor(spares: Buffer[] = []) {
    this.#spares = spares;
  }

  add(record: Buffer): void {
    let chunk = this.#chunks.at(-1);
    if (chunk === undefined || chunk.used + record.length > chunk.bytes.length) {
      const spare = record.length <= CHUNK_BYTES ? this.#spares.pop() : undefined;
      const bytes = spare ?? Buffer.allocUnsafeSlow(Math.max(CHUNK_BYTES, record.length));
      chunk = { bytes, used: 0 };
      this.#chunks.push(chunk);
    }
    chunk.used += record.copy(chunk.bytes, chunk.used);
  }

  /** Removes and decodes the oldest record. Its entries refer to the buffer that held it. */
  take(): LoggedChange[] | undefined {
    const [chunk] = this.#chunks;
    if (chunk === undefined) return undefined;
    const { changes } = readRecord(chunk.bytes, this.#readAt);
    this.#readAt += recordLengthAt(chunk.bytes, this.#readAt);
    if (this.#readAt === chunk.used) {
      this.#chunks.shift();
      this.#readAt = 0;
    }
    return changes;
  }

  /** Passes the buffers on to a later span. No record may have been taken. */
  free(): void {
    for (const { bytes } of this.#chunks.splice(0)) {
      if (bytes.length === CHUNK_BYTES) this.#spares.push(bytes);
    }
  }

  /** Returns an empty list for the next span. Mapping new memory costs more than copying to it. */
  next(): RawRecords {
    return new RawRecords(this.#spares);
  }
}
