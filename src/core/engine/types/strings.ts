/**
 * The bytes of strings. Reading or changing part of a string costs as much as that part, and
 * changing the TTL or name of a large string does not copy it.
 */

import type { TextBytes } from "#base/encoding/utf8.ts";
import {
  CHUNK_BYTES,
  CHUNKED_ABOVE,
  Chunks,
  chunkKey,
  chunksMetadata,
} from "../../entries/formats/chunks.ts";
import type { Write } from "../../entries/formats/entry.ts";
import { asOnePiece, contentsOf, piecesOf } from "../../entries/formats/json-string.ts";
import {
  type Bytes,
  bytesOf,
  isCollection,
  type PresentValue,
  sliceOf,
  type Value,
} from "../../entries/formats/value.ts";
import { createDraft } from "../draft.ts";
import { type Item, type View, wrongType } from "../view.ts";

/** The bytes of the string with this header, as Redis shows them. A large one is not copied. */
export function bytesOfItem(view: View, item: Item): Bytes {
  const chunks = item.type === "chunks" ? new Chunks(item.value, view.chunks) : undefined;
  if (chunks === undefined && item.valueBytes === undefined) return bytesOf(item);
  const stored = chunks ? bytesOfChunks(view, chunks) : view.storedBytes(item.key);
  if ((chunks ?? item).type !== undefined || sliceOf(stored, 0, 1) !== '"') return stored;
  if (stored.length <= CHUNKED_ABOVE) return bytesOf(view.get(item.key) ?? {});
  // The index of the text is cached by key. For a chunked JSON value, use the key of its first
  // chunk, which is safe because those chunks never change.
  const key = chunks === undefined ? item.key : chunkKey(chunks.id, 0);
  const divide = () => piecesOf(sliceOf(stored, 0, stored.length));
  return contentsOf(stored, view.piecesOf(key, divide));
}

/**
 * The size of the JSON text that HTTP shows for a large Redis string, or undefined if it shows
 * base64. The replica remembers it until the value changes.
 */
export function jsonBytesOf(view: View, item: Item): number | undefined {
  const bytes = bytesOfItem(view, item);
  const measure = () => asOnePiece(sliceOf(bytes, 0, bytes.length));
  // The only chunk of an undivided string never changes, whereas a new TTL rewrites the key.
  const chunks = item.type === "chunks" ? new Chunks(item.value, view.chunks) : undefined;
  const key = chunks && chunks.chunkBytes > CHUNK_BYTES ? chunkKey(chunks.id, 0) : item.key;
  const pieces = view.written(key) === undefined ? view.piecesOf(key, measure) : measure();
  const end = pieces.at(-1);
  return end && end.textAt + 1;
}

/**
 * Returns the bytes of a chunked string. If one large chunk holds the whole string, they are read
 * in place, so that reading a part does not copy that chunk.
 */
function bytesOfChunks(view: View, chunks: Chunks): Bytes {
  if (chunks.chunkBytes === CHUNK_BYTES) return chunks;
  const key = chunkKey(chunks.id, 0);
  const { value = "", valueBytes } = view.types.memberHeader(key) ?? {};
  return valueBytes === undefined ? value.padEnd(chunks.length, "\0") : view.storedBytes(key);
}

/** Like `bytesOfItem`. Returns undefined if the key is absent, and throws for a collection. */
export function stringAt(view: View, key: string): Bytes | undefined {
  const drafted = view.draftOf(key)?.bytes();
  if (drafted !== undefined) return drafted;
  const item = view.live(view.header(key));
  if (isCollection(item?.type)) throw wrongType(key);
  view.work.checkTouched();
  return item && bytesOfItem(view, item);
}

/**
 * Writes a string, padded with zeros to at least this length, and keeps its TTL. The caller may
 * change the returned bytes until the key is used again.
 */
export function editString(view: View, key: string, least = 0): TextBytes {
  view.work.stored();
  const earlier = view.draftOf(key);
  const drafted = earlier?.bytes(least);
  if (drafted !== undefined) {
    // Record the key's previous value for keyspace events. If the current command created the
    // draft, it has already recorded an older value, which must not be replaced.
    view.events?.changed.getOrInsert(key, earlier?.write);
    return drafted;
  }
  const old = stringAt(view, key) ?? "";
  const length = Math.max(least, old.length);
  view.work.touched(length);
  view.work.checkTouched();
  const { expiresAtMs } = earlier?.write ?? view.live(view.header(key)) ?? {};
  const draft = createDraft(key, old, length, expiresAtMs);
  view.putDraft(draft, length);
  return draft.bytes() as TextBytes;
}

/** A command opens a string, uses it, and does not keep it. An absent key opens as an empty one. */
export class StringValue {
  bytes: Bytes;
  readonly #view: View;
  readonly #key: string;

  /** Throws `wrong_type` for a collection. Pass `bytes` if `stringAt` has just returned them. */
  constructor(view: View, key: string, bytes = stringAt(view, key)) {
    this.bytes = bytes ?? "";
    this.#view = view;
    this.#key = key;
  }

  /** Overwrites the string from this offset on, after padding it with zeros. The TTL stays. */
  write(offset: number, patch: string): void {
    const view = this.#view;
    const key = this.#key;
    const old = this.bytes;
    const length = Math.max(old.length, offset + patch.length);
    if (length <= CHUNKED_ABOVE) {
      const edited = editString(view, key, length);
      edited.write(patch, offset, "latin1");
      this.bytes = edited;
      return;
    }
    // If the string is stored in regular chunks, rewrite only the chunks that change. Otherwise
    // rewrite the whole string under a new ID. That applies to a string in a single entry or chunk,
    // and to a JSON string, which loses its quotes and escapes.
    const [id, first, last] =
      old instanceof Chunks
        ? [old.id, Math.min(offset, old.length), offset + patch.length]
        : [view.types.pending.newId("chunks"), 0, length];
    for (let at = first - (first % CHUNK_BYTES); at < last; at += CHUNK_BYTES) {
      const end = Math.min(length, at + CHUNK_BYTES);
      const before = sliceOf(old, at, end).padEnd(end - at, "\0");
      const from = Math.max(0, offset - at);
      const part = patch.slice(Math.max(0, at - offset), Math.max(0, end - offset));
      const chunk = before.slice(0, from) + part + before.slice(from + part.length);
      view.types.putChunk(chunkKey(id, at / CHUNK_BYTES), chunk);
    }
    const { expiresAtMs } = view.live(view.header(key)) ?? {};
    const value = chunksMetadata(id, length, "string");
    view.types.putMetadata({ key, value, type: "chunks", expiresAtMs });
    this.bytes = new Chunks(value, view.chunks);
  }
}

/** Stores the value of `item` again, but with the key, TTL and version of `as`. */
export function putAgain(view: View, item: Item, as: Omit<Write, keyof Value>): Item {
  const { value, type } = inChunks(view, item) ?? wholeOf(view, item);
  if (as.key !== item.key) return view.put(as.key, { value, type }, as.expiresAtMs);
  const { key, expiresAtMs, clientVersion } = as;
  const renewed = { key, value, type, expiresAtMs, clientVersion };
  view.types.putMetadata(renewed);
  view.work.stored();
  return renewed;
}

/**
 * Returns the item with its whole value. An item without `valueBytes` already has its whole value,
 * because the item is metadata or was written in this batch.
 */
function wholeOf(view: View, item: Item): Item {
  return item.valueBytes === undefined ? item : (view.get(item.key) as Item);
}

/**
 * Moves a large stored value out of its key's entry into a single chunk, and returns the key's new
 * metadata. Writing one chunk costs no more than the original SET did. The chunk can still be split
 * later, when a command changes part of the string.
 */
function inChunks(view: View, item: Item): PresentValue | undefined {
  const { valueBytes = 0 } = item;
  if (valueBytes <= CHUNKED_ABOVE) return undefined;
  // Read a byte string through the view, because GETEX has already decoded it there. A JSON value
  // (which has no `type`) is not a byte string, so read its stored bytes instead.
  const stored = item.type === undefined ? view.storedBytes(item.key) : wholeOf(view, item).value;
  const id = view.types.pending.newId("chunks");
  view.types.putChunk(chunkKey(id, 0), sliceOf(stored, 0, valueBytes));
  view.work.copied(valueBytes);
  return { value: chunksMetadata(id, valueBytes, item.type, valueBytes), type: "chunks" };
}
