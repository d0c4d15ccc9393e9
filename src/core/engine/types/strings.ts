/** Changes to part of a string, its TTL or its name, which cost what they change. */

import {
  CHUNK_BYTES,
  CHUNKED_ABOVE,
  Chunks,
  chunkKey,
  chunksMetadata,
} from "../../entries/chunks.ts";
import type { Write } from "../../entries/entry.ts";
import { type Bytes, type PresentValue, sliceOf, type Value } from "../../entries/value.ts";
import type { Item, View } from "../view.ts";

/** A command opens a string, uses it, and does not keep it. An absent key opens as an empty one. */
export class StringValue {
  bytes: Bytes;
  readonly #view: View;
  readonly #key: string;

  /** Throws `wrong_type` for a collection. Pass `bytes` if `view.string` has just returned them. */
  constructor(view: View, key: string, bytes = view.string(key)) {
    this.bytes = bytes ?? "";
    this.#view = view;
    this.#key = key;
  }

  /** Overwrites it from this offset on, after padding it with zeros. The TTL stays. */
  write(offset: number, patch: string): void {
    const [view, key, old] = [this.#view, this.#key, this.bytes];
    const length = Math.max(old.length, offset + patch.length);
    if (!isChunked(view, length)) {
      const edited = view.edit(key, length);
      edited.write(patch, offset, "latin1");
      this.bytes = edited;
      return;
    }
    // An undivided string is written again too, and a JSON string, without quotes and escapes.
    const [id, first, last] =
      old instanceof Chunks
        ? [old.id, Math.min(offset, old.length), offset + patch.length]
        : [newId(view), 0, length];
    for (let at = first - (first % CHUNK_BYTES); at < last; at += CHUNK_BYTES) {
      const end = Math.min(length, at + CHUNK_BYTES);
      const before = sliceOf(old, at, end).padEnd(end - at, "\0");
      const from = Math.max(0, offset - at);
      const part = patch.slice(Math.max(0, at - offset), Math.max(0, end - offset));
      const chunk = before.slice(0, from) + part + before.slice(from + part.length);
      view.putChunk(chunkKey(id, at / CHUNK_BYTES), chunk);
    }
    const { expiresAtMs } = view.live(view.outline(key)) ?? {};
    const value = chunksMetadata(id, length, "string");
    view.putMetadata({ key, value, type: "chunks", expiresAtMs });
    this.bytes = new Chunks(value, view.chunks);
  }
}

/** Stores an outlined value of any type again, with the key, TTL and version of `as`. */
export function putAgain(view: View, item: Item, as: Omit<Write, keyof Value>): Item {
  const { value, type } = inChunks(view, item) ?? wholeOf(view, item);
  if (as.key !== item.key) return view.put(as.key, { value, type }, as.expiresAtMs);
  const renewed = { ...as, value, type };
  view.putMetadata(renewed);
  view.work.stored();
  return renewed;
}

/** Metadata has no `valueBytes`, nor has a value that this batch replicates anyway. */
function wholeOf(view: View, item: Item): Item {
  return item.valueBytes === undefined ? item : (view.get(item.key) as Item);
}

/**
 * Moves a large value of the replica out of its key's entry, and returns the metadata. One chunk
 * costs no more than the SET did, and a change of a part can still divide it.
 */
function inChunks(view: View, item: Item): PresentValue | undefined {
  const { valueBytes = 0 } = item;
  if (!isChunked(view, valueBytes)) return undefined;
  // GETEX has read the value already. Only JSON is not a byte string.
  const stored = item.type === undefined ? view.storedBytes(item.key) : wholeOf(view, item).value;
  const id = newId(view);
  const chunkBytes = view.featureLevel >= 4 ? valueBytes : CHUNK_BYTES;
  for (let at = 0; at < valueBytes; at += chunkBytes) {
    view.putChunk(chunkKey(id, at / chunkBytes), sliceOf(stored, at, at + chunkBytes));
  }
  return { value: chunksMetadata(id, valueBytes, item.type, chunkBytes), type: "chunks" };
}

function isChunked(view: View, bytes: number): boolean {
  return bytes > CHUNKED_ABOVE && view.featureLevel >= 3;
}

function newId({ pending }: View): string {
  const id = pending.newId("chunks");
  pending.created.push(id);
  return id;
}
