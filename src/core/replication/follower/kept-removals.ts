/**
 * The entries of catch-up pages that remove something from a large collection or string. They wait
 * for the watermark's jump, because what replaces it may come in a much later page: a chunk is
 * renamed with each change, and a trimmed list may be copied. An election that loses writes would
 * otherwise also lose elements that this follower confirmed long ago.
 *
 * Like the uncommitted tail, they are neither stored nor acknowledged. This file is pure.
 */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { CatchUpPage } from "../../contracts/protocol/replica-state.ts";
import { chunkOf, chunkSize } from "../../entries/collections/member-chunks.ts";
import { idOfMember, isMemberKey, prefixOf } from "../../entries/collections/member-entry.ts";
import { parseMetadata } from "../../entries/collections/metadata.ts";
import { type Extent, extentsIn } from "../../entries/extents.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { entrySizeOf, isTombstone, unpacked } from "../../entries/formats/packed-entry.ts";
import { hasMetadata } from "../../entries/formats/value.ts";
import { ENTRY_BYTES } from "../../entries/indexed-store.ts";
import type { Replica } from "../../entries/replica.ts";

/** About 80,000 tombstones, which the jump applies in one turn. */
const KEPT_BYTES_MAX = 8 * 1024 * 1024;

export class KeptRemovals {
  /** The approximate memory; see Replica.bytes. */
  bytes = 0;
  #entries: Entry[] = [];
  #extents = new Map<string, Extent>();

  /** Call this before the page's entries are offered. */
  expectPage({ entries, upTo }: CatchUpPage): void {
    this.#extents = extentsIn(entries, upTo);
  }

  /** Keeps an entry for which `shouldWait` holds. */
  keep(entry: Entry): void {
    this.#entries.push(unpacked(entry));
    this.bytes += entrySizeOf(entry) + ENTRY_BYTES;
  }

  /** Removes and returns the entries up to this sequence number. */
  take(upTo: number): Entry[] {
    const taken = this.#entries.filter(({ sequence }) => sequence <= upTo);
    this.#entries = this.#entries.filter(({ sequence }) => sequence > upTo);
    this.bytes = this.#entries.reduce((sum, entry) => sum + entrySizeOf(entry) + ENTRY_BYTES, 0);
    return taken;
  }

  /** Whether an entry of a page is such a removal, and there is room for it. */
  shouldWait(entry: Entry, replica: Replica, keptBytes: number): boolean {
    if (keptBytes >= KEPT_BYTES_MAX || replica.collections.members === 0) return false;
    if (INJECTED_BUG === "tombstones-early") return false;
    const current = replica.currentFor(entry);
    // Another voter may have this chunk, in place of the older one that it has replaced.
    if (current === undefined || isTombstone(current)) return this.#removesInnerChunk(entry);
    // Half of the room is reserved for chunks, whose loss would take unrelated elements along.
    const hasRoom = keptBytes < KEPT_BYTES_MAX / 2;
    if (hasMetadata(current.type)) {
      const { id, isPacked } = parseMetadata(current.value as string);
      return hasRoom && !isPacked && !(hasMetadata(entry.type) && entry.value?.startsWith(id));
    }
    if (!isTombstone(entry) || !isMemberKey(entry.key)) return false;
    const id = idOfMember(entry.key);
    const isChunk = chunkSize(entry.key) > 0;
    if (!(hasRoom || isChunk) || !replica.collections.isOwned(id)) return false;
    // If the leader has no key with this ID, the members may have been copied to another.
    const extent = this.#extents.get(id);
    return extent === undefined || (isChunk && reaches(current.value as string, extent));
  }

  #removesInnerChunk(entry: Entry): boolean {
    if (!isTombstone(entry) || !isMemberKey(entry.key) || chunkSize(entry.key) === 0) return false;
    const id = idOfMember(entry.key);
    const [first = "", last = ""] = this.#extents.get(id) ?? [];
    const name = entry.key.slice(prefixOf(id).length, -1);
    return name >= first && name <= last;
  }
}

/** Nothing replaces a chunk whose members have all been popped or trimmed. */
function reaches(chunk: string, [first, last]: Extent): boolean {
  const members = chunkOf(chunk).all();
  return members.some(({ name }) => name >= first && name <= last);
}
