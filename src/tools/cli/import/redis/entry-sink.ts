/** Writes a stream of entries whose sizes are not known in advance. */

import { hasIds } from "#base/keyspace/collection-types.ts";
import { keyOfBytes } from "#core/contracts/requests/keys.ts";
import type { BulkOperation, BulkWriter } from "../../transfer/bulk-writer.ts";
import { ttlLeftOf } from "../../transfer/expiry.ts";
import {
  type Chunk,
  type CollectionKey,
  chunksOf,
  deleteOperation,
  largestMemberOf,
  loadOperation,
  putOperation,
  type StoredEntry,
  valueBytesOf,
} from "../../transfer/operations.ts";
import { TooLargeError } from "../../transfer/post-batch.ts";
import type { PreviewEntry } from "../report.ts";
import { liveMembers } from "./expiry-times.ts";
import { LongNameError } from "./group-pages.ts";
import { type ScannedCollection, type ScannedKey, VALUE_TOO_LARGE } from "./scan.ts";

/**
 * How often, and at what total size, the writer's partly filled batches (one for each partition)
 * are sent. This bounds their memory and delay.
 */
const FLUSH = { everyMs: 1_000, bytes: 32 * 1024 * 1024 };

export const MEMBER_TOO_LARGE = "a member is larger than MAX_VALUE_BYTES";

export class EntrySink {
  readonly #writer: BulkWriter;
  /**
   * The largest value size that the node has accepted. The node does not publish MAX_VALUE_BYTES,
   * so this and `#limitBytes` narrow it down from both sides.
   */
  #acceptedBytes = 0;
  #limitBytes = Number.POSITIVE_INFINITY;
  #bufferedBytes = 0;
  #flushedAtMs = performance.now();

  constructor(writer: BulkWriter) {
    this.#writer = writer;
  }

  /** The Unix time by the target's clock. */
  get nowMs(): number {
    return this.#writer.nowMs;
  }

  /** False if the value is too large for the node. */
  add(entry: StoredEntry): Promise<boolean> {
    return this.write(putOperation(entry), valueBytesOf(entry));
  }

  /** Like `add`. Unless the chunk is the whole collection, it is written before this resolves. */
  addChunk(target: CollectionKey, chunk: Chunk, isWhole: boolean): Promise<boolean> {
    const { bytes } = largestMemberOf({ type: target.type, members: chunk.members });
    return this.write(loadOperation(target, chunk), bytes, isWhole);
  }

  async remove(key: string, db?: number): Promise<void> {
    await this.#writer.add({ ...deleteOperation({ db, key }), continues: true });
  }

  /**
   * Returns false if the node refuses the operation as too large. `bytes` is the size of its
   * largest value. With `mayWait`, the operation may be buffered in a batch.
   */
  async write(operation: BulkOperation, bytes: number, mayWait = true): Promise<boolean> {
    if (bytes > this.#limitBytes) return false;
    if (mayWait && bytes <= this.#acceptedBytes) {
      await this.#writer.add(operation);
      this.#bufferedBytes += operation.text.length;
      return true;
    }
    // The keys before a large collection must not wait for all of its chunks.
    await this.flushIfDue();
    // The largest value so far goes alone, so that its rejection takes no other key with it.
    try {
      await this.#writer.writeAlone(operation);
      this.#acceptedBytes = Math.max(this.#acceptedBytes, bytes);
      return true;
    } catch (error) {
      if (!(error instanceof TooLargeError)) throw error;
      // Lower the limit only if this is the largest value so far. A smaller chunk may have exceeded
      // the size limit of a batch instead, which does not affect other values.
      if (bytes > this.#acceptedBytes)
        this.#limitBytes = Math.min(error.maxValueBytes ?? bytes, bytes - 1);
      return false;
    }
  }

  /** Sends the partly filled batches if they have waited too long or grown too large. */
  async flushIfDue(): Promise<void> {
    const waitedMs = performance.now() - this.#flushedAtMs;
    if (waitedMs >= FLUSH.everyMs || this.#bufferedBytes >= FLUSH.bytes) await this.flush();
  }

  /**
   * Writes all that is buffered. Call it between two writes of a key, as batches may be reordered.
   */
  async flush(): Promise<void> {
    await this.#writer.end();
    this.#bufferedBytes = 0;
    this.#flushedAtMs = performance.now();
  }
}

export type KeySink = Pick<EntrySink, "add" | "addChunk" | "remove" | "flush" | "flushIfDue">;

export type Copied = PreviewEntry | "gone" | { readonly skipped: string };

/** Copies one key, and returns the result. Without a sink, as in a dry run, it only reads. */
export async function copyKey(scanned: ScannedKey, sink: KeySink | undefined): Promise<Copied> {
  if (scanned.kind === "collection") return copyCollection(scanned, sink);
  if (scanned.kind === "gone") return "gone";
  if (scanned.kind !== "string") return { skipped: scanned.reason };
  const { key, stored, expiresAtMs } = scanned;
  const entry = { key: keyOfBytes(key.toString("latin1")), ...stored, expiresAtMs };
  if ((await sink?.add(entry)) === false) return { skipped: VALUE_TOO_LARGE };
  return { ...entry, ...ttlLeftOf(entry) };
}

/** Copies a collection in chunks. If it can't be stored, the written part is removed. */
async function copyCollection(
  scanned: ScannedCollection,
  sink: KeySink | undefined,
): Promise<Copied> {
  const { type, history, expiresAtMs } = scanned;
  const key = keyOfBytes(scanned.key.toString("latin1"));
  let isFirst = true;
  let size = 0;
  const giveUp = async (reason: Copied) => {
    if (!isFirst) await sink?.remove(key).then(() => sink.flush());
    return reason;
  };
  try {
    for await (const { members, isLast } of chunksIn(scanned)) {
      size += members.length;
      if (isLast && size === 0 && !hasIds(type)) return giveUp("gone");
      const chunk = { members, isFirst, ...(isLast && { expiresAtMs, ...history }) };
      const isWritten = (await sink?.addChunk({ key, type }, chunk, isFirst && isLast)) ?? true;
      if (!isWritten) return giveUp({ skipped: MEMBER_TOO_LARGE });
      isFirst = false;
    }
  } catch (error) {
    if (error instanceof LongNameError) return giveUp({ skipped: error.message });
    throw error;
  }
  return { key, value: "null", collection: { type, members: [] }, size, ...ttlLeftOf(scanned) };
}

async function* chunksIn({ first, fetch, groups }: ScannedCollection) {
  for (let page = first; ; page = await fetch(page.next)) {
    for (const { members, isLast } of chunksOf(liveMembers(page))) {
      yield { members, isLast: isLast && page.next === undefined && groups === undefined };
    }
    if (page.next === undefined) break;
  }
  if (groups === undefined) return;
  for await (const page of groups) {
    const texts = page.map((record) => JSON.stringify(record));
    for (const { members } of chunksOf(texts)) yield { members, isLast: false };
  }
  yield { members: [], isLast: true };
}
