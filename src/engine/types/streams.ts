/** Streams: a member's name is its ID. The last ID is in the metadata, so it outlives its entry. */

import type { CollectionType } from "../../base/collection-types.ts";
import {
  compareIds,
  formatId,
  idOfName,
  joinFields,
  MIN_ID,
  nameOfId,
  nextId,
  parseId,
  type StreamEntry,
  type StreamId,
  splitFields,
} from "../../entries/collections/stream-entry.ts";
import { AFTER_ALL } from "../../entries/store/collection-index.ts";
import type { View } from "../view.ts";
import { Collection } from "./collection.ts";

/** Which entries a trim keeps: the newest so many, or those from an ID on. */
export type Retention = { readonly maxLength: number } | { readonly minId: StreamId };

/** A partial trim stops after this many bytes, far below what a request may touch. */
const TRIMMED_BYTES_MAX = 1024 * 1024;

export class Stream extends Collection {
  #lastId: StreamId | undefined;

  constructor(view: View, key: string, type: CollectionType = "stream") {
    super(view, key, type);
  }

  /** New entries must have a greater ID. */
  get lastId(): StreamId {
    this.#lastId ??= parseId(this.extra) ?? MIN_ID;
    return this.#lastId;
  }

  /** Setting it creates an absent stream. */
  set lastId(id: StreamId) {
    this.#lastId = id;
    this.extra = formatId(id);
  }

  /** The ID of the newest entry. It is below the last ID after XDEL or XSETID. */
  get topId(): StreamId | undefined {
    const { length } = this;
    return length === 0 ? undefined : idOfName(this.at(length - 1, false).name);
  }

  /** The ID for an entry added now, even if the clock is behind. Undefined if none is left. */
  idAt(timeOfDayMs: number): StreamId | undefined {
    const { lastId } = this;
    const id = { ms: String(timeOfDayMs), sequence: "0" };
    return compareIds(id, lastId) > 0 ? id : nextId(lastId);
  }

  /** The entry's ID must be greater than the last one. */
  append({ id, fields }: StreamEntry): void {
    this.set(nameOfId(id), joinFields(fields));
    this.lastId = id;
  }

  /** How many entries have a smaller ID, or with `orEqual`, no greater one. */
  countBelow(id: StreamId, orEqual: boolean): number {
    return this.rank(nameOfId(id) + (orEqual ? AFTER_ALL : ""));
  }

  /** Like `slice`. */
  entries(start: number, end: number): StreamEntry[] {
    return this.slice(start, end).map(({ name, value }) => ({
      id: idOfName(name),
      fields: splitFields(value),
    }));
  }

  /** Removes the oldest entries, and returns how many. */
  trim(retention: Retention): number {
    const excess = this.#excess(retention);
    if (excess > 0) this.deleteSlice(0, excess);
    return excess;
  }

  /** Like `trim`, but removes at most `limit` entries, and fewer if they are large. */
  trimPartly(retention: Retention, limit: number): number {
    const count = Math.min(limit, this.#excess(retention));
    const names: string[] = [];
    for (let bytes = 0; names.length < count && bytes < TRIMMED_BYTES_MAX; ) {
      const { name, value } = this.at(names.length);
      names.push(name);
      bytes += value.length;
    }
    for (const name of names) this.delete(name);
    return names.length;
  }

  #excess(retention: Retention): number {
    if ("minId" in retention) return this.countBelow(retention.minId, false);
    // `size` needs no order, so adding to a short stream costs no search.
    return this.size <= retention.maxLength ? 0 : Math.max(0, this.length - retention.maxLength);
  }
}
