/**
 * A write to a collection's key that keeps the metadata in decoded form, so the next command in the
 * batch need not parse it. The content never changes, so a request that aborts has nothing to undo.
 */

import type { CollectionType } from "#base/keyspace/collection-types.ts";
import {
  type Extra,
  formatMetadata,
  type Metadata,
  metadataLength,
  parseMetadata,
} from "../../entries/collections/metadata.ts";
import type { Write } from "../../entries/formats/entry.ts";

export class DecodedMetadata implements Write {
  readonly key: string;
  readonly type: CollectionType;
  readonly expiresAtMs: number | undefined;
  /**
   * The metadata, either decoded or as text. Only one form is kept at a time, because the request's
   * memory accounting covers only one.
   */
  #content: Metadata<Extra> | string;

  constructor(key: string, type: CollectionType, metadata: Metadata<Extra>, expiresAtMs?: number) {
    this.key = key;
    this.type = type;
    this.expiresAtMs = expiresAtMs;
    this.#content = metadata;
  }

  /** Formats the metadata on first use. As a getter, `value` is not copied by `{ ...write }`. */
  get value(): string {
    if (typeof this.#content !== "string") this.#content = formatMetadata(this.#content);
    return this.#content;
  }

  /** Like `parseMetadata(item.value)`, but formats nothing. */
  static of(item: { readonly value: string }): Metadata<Extra> {
    const content = #content in item ? item.#content : item.value;
    return typeof content === "string" ? parseMetadata(content) : content;
  }

  /** Like `item.value.length`, but formats nothing. */
  static lengthOf(item: { readonly value: string }): number {
    const content = #content in item ? item.#content : item.value;
    return typeof content === "string" ? content.length : metadataLength(content);
  }
}
