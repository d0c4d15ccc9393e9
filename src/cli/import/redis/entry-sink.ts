/** Writes a stream of entries whose sizes are not known in advance. */
import { type BulkWriter, TooLargeError } from "../../transfer/bulk-writer.ts";
import { putText, type StoredEntry } from "../../transfer/put-text.ts";

/**
 * The writer fills a batch for each partition. Flushing them bounds the memory they take, and the
 * time by which waiting in one extends a TTL.
 */
const FLUSH = { everyMs: 1_000, bytes: 32 * 1024 * 1024 };

export class EntrySink {
  readonly #writer: BulkWriter;
  /** The node does not publish MAX_VALUE_BYTES, so it is narrowed down from both sides. */
  #acceptedBytes = 0;
  #limitBytes = Number.POSITIVE_INFINITY;
  #bufferedBytes = 0;
  #flushedAtMs = performance.now();

  constructor(writer: BulkWriter) {
    this.#writer = writer;
  }

  /** False if the value is too large for the node. */
  async add(entry: StoredEntry): Promise<boolean> {
    const bytes = Buffer.byteLength(entry.value);
    if (bytes > this.#limitBytes) return false;
    const operation = { key: entry.key, text: putText(entry) };
    if (bytes <= this.#acceptedBytes) {
      await this.#writer.add(operation);
      this.#bufferedBytes += operation.text.length;
      return true;
    }
    // The largest value so far goes alone, so that its rejection takes no other key with it.
    try {
      await this.#writer.writeAlone(operation);
      this.#acceptedBytes = bytes;
      return true;
    } catch (error) {
      if (!(error instanceof TooLargeError)) throw error;
      this.#limitBytes = Math.min(error.maxValueBytes ?? bytes, bytes - 1);
      return false;
    }
  }

  /** Sends the partly filled batches if they have waited too long or grown too large. */
  async flushIfDue(): Promise<void> {
    const waitedMs = performance.now() - this.#flushedAtMs;
    if (waitedMs < FLUSH.everyMs && this.#bufferedBytes < FLUSH.bytes) return;
    await this.#writer.end();
    this.#bufferedBytes = 0;
    this.#flushedAtMs = performance.now();
  }
}
