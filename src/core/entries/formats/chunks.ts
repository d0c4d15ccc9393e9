/**
 * A large string that was changed in part is stored like a collection: its key holds metadata of
 * the type `chunks`, and each chunk is a member whose name is its index.
 * See "Large strings" in engine/collections/DESIGN.md.
 *
 * The metadata counts the chunks and their bytes, and names the type of the whole value. A large
 * string whose only change was a new TTL or a rename is *undivided*: it has a single chunk.
 */

import { fromByteString } from "#base/encoding/utf8.ts";
import { refusal } from "#base/errors.ts";
import { isMemberKey, KIND_AT, prefixOf } from "../collections/member-entry.ts";
import { CHUNKS_CODE, formatMetadata, parseMetadata, toDigits } from "../collections/metadata.ts";
import type { EntryHeader, Write } from "./entry.ts";
import type { Sliced, Value } from "./value.ts";

/** The size of all chunks but the last. Changing it would change the stored format. */
export const CHUNK_BYTES = 1_024;
/**
 * Only strings above this size are stored in chunks. Smaller ones, which include every dense
 * HyperLogLog, are rewritten as a whole.
 */
export const CHUNKED_ABOVE = 16_384;
const INDEX_DIGITS = 4;

/**
 * The error of a follower that has received some writes without earlier ones, and so may lack a
 * chunk. A service that can forward the read to the leader does that instead.
 */
export const INCOMPLETE = refusal(
  "recovering",
  "This node may lack a recent change of a large value; try again, or read at the leader.",
);

/** Looks up chunks. It must read the same state that the string's metadata came from. */
export interface ChunkSource {
  get(key: string): Value | undefined;
}

export function chunkKey(id: string, index: number): string {
  return prefixOf(id) + toDigits(index, INDEX_DIGITS);
}

export function isChunkKey(key: string): boolean {
  return isMemberKey(key) && key[KIND_AT] === CHUNKS_CODE;
}

export function chunksMetadata(
  id: string,
  bytes: number,
  type: Value["type"],
  chunkBytes = CHUNK_BYTES,
): string {
  return formatMetadata({ id, size: Math.ceil(bytes / chunkBytes), bytes, extra: type ?? "" });
}

/**
 * Reads the stored bytes of a string in chunks. JSON text is stored as UTF-8. Do not keep an
 * instance across a write.
 */
export class Chunks implements Sliced {
  readonly id: string;
  readonly length: number;
  readonly type: Value["type"];
  /** The size of a chunk: CHUNK_BYTES, or the whole length if the string has only one chunk. */
  readonly chunkBytes: number;
  /**
   * Whether a chunk was missing, as after an election that lost writes. A missing chunk reads as
   * zeros.
   */
  isDamaged = false;
  readonly #source: ChunkSource;
  /**
   * The chunk that was read last. It is cached because SETBIT and BITFIELD read a chunk repeatedly.
   */
  #last: { readonly start: number; readonly chunk: string | undefined } | undefined;

  constructor(metadata: string, source: ChunkSource) {
    const { id, size, bytes, extra } = parseMetadata(metadata);
    this.id = id;
    this.length = bytes;
    this.type = typeIn(extra);
    this.chunkBytes = size === 1 ? bytes : CHUNK_BYTES;
    this.#source = source;
  }

  slice(from: number, to: number): string {
    const { chunkBytes } = this;
    const parts: string[] = [];
    for (let at = from; at < Math.min(to, this.length);) {
      const start = at - (at % chunkBytes);
      const end = Math.min(to, this.length, start + chunkBytes);
      if (this.#last?.start !== start) {
        const key = chunkKey(this.id, start / chunkBytes);
        this.#last = { start, chunk: this.#source.get(key)?.value };
      }
      const { chunk } = this.#last;
      this.isDamaged ||= chunk === undefined;
      parts.push((chunk ?? "").slice(at - start, end - start).padEnd(end - at, "\0"));
      at = end;
    }
    return parts.join("");
  }
}

/**
 * Returns the entry as clients see it. For a string in chunks, the whole value replaces the
 * metadata.
 */
export function withChunksJoined<Stored extends Value>(
  stored: Stored,
  source: ChunkSource,
): Stored {
  if (stored.type !== "chunks") return stored;
  const chunks = new Chunks(stored.value as string, source);
  const bytes = chunks.slice(0, chunks.length);
  const text = chunks.type === undefined && !chunks.isDamaged ? fromByteString(bytes) : undefined;
  const type = text === undefined ? (chunks.type ?? "string") : undefined;
  return { ...stored, value: text ?? bytes, type };
}

/**
 * Like `withChunksJoined`, but reads no chunks: the value is empty, and `valueBytes` has its size.
 */
export function headerOf<Stored extends Write>(
  stored: Stored,
): Stored & Pick<EntryHeader, "valueBytes"> {
  if (stored.type !== "chunks") return stored;
  const { bytes, extra } = parseMetadata(stored.value as string);
  return { ...stored, value: "", type: typeIn(extra), valueBytes: bytes };
}

/** How many bytes `withChunksJoined` would add. */
export function chunkedBytes({ value = "", type }: Value): number {
  return type === "chunks" ? parseMetadata(value).bytes : 0;
}

function typeIn(extra: string): Value["type"] {
  return extra === "" ? undefined : extra === "bytes" ? "bytes" : "string";
}
