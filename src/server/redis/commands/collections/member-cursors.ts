/**
 * The cursors of HSCAN, SSCAN and ZSCAN. A cursor is the slot at which the next page starts. A slot
 * is a hash of a member's name, so a scan continues in whatever collection the key holds by then.
 *
 * The slots of a collection from before feature level 8 also depend on its ID, which changes when
 * the collection is rewritten. Its cursors therefore have a *stamp* of the ID, and a scan starts
 * over if its cursor does not fit the collection.
 *
 * | bits | content |
 * |---|---|
 * | 32 and above | most of the stamp |
 * | 31 | 0, because some clients keep a cursor in an `int`, and stop unless it is positive |
 * | 30 | 1 if the cursor has a stamp |
 * | 0 to 29 | the slot, whose lowest bits are the rest of the stamp |
 */

import type { Collection, MemberPage } from "#core/engine/types/collection.ts";
import { allOf, SORTED_NAMES_MAX } from "#core/engine/types/member-order.ts";
import { SLOTS } from "#core/entries/collections/member-entry.ts";
import { hasStableSlots } from "#core/entries/collections/metadata.ts";
import { fail } from "../../resp/reply.ts";
import { compactEncodingOf } from "../toolkit/compact-encoding.ts";

const PAGE_SIZE_MAX = 25_000;
/**
 * With a stamp, pages start only at every SLOT_STEP-th slot, at an offset that depends on the
 * collection's ID. So even a cursor that was cut to 32 bits reveals a rewrite. This lengthens a
 * page by about one member for each million that the collection has.
 */
const SLOT_STEP = 2 ** 10;

/** Returns about `count` members from this cursor on, and the next cursor. */
export function pageAtCursor(collection: Collection, cursor: number, count: number): MemberPage {
  const limit = Math.min(count, PAGE_SIZE_MAX);
  if (hasStableSlots(collection.id)) return pageOf(collection, cursor < SLOTS ? cursor : 0, limit);
  return stampedPage(collection, cursor, limit);
}

function stampedPage(collection: Collection, cursor: number, limit: number): MemberPage {
  const slot = cursor % SLOTS;
  const given = cursor - slot;
  const checksum = Bun.hash.crc32(collection.id);
  // The stamp leaves bit 31 clear and sets bit 30, so that the cursor's low 32 bits are positive.
  const stamp = 2 ** 32 * ((1 + (checksum % 2 ** 20)) >> 2) + SLOTS;
  const offset = (checksum >>> 20) % SLOT_STEP;
  const startOf = (at: number) => at - ((at + offset) % SLOT_STEP);
  const isCurrent = (given === stamp || given === SLOTS) && startOf(slot) === slot;
  if (cursor > 0 && !isCurrent) {
    // Start over only if one page ends the scan. Further rewrites could keep it going forever.
    if (collection.length <= PAGE_SIZE_MAX) return pageOf(collection, 0, PAGE_SIZE_MAX);
    fail("invalid cursor: the key was rewritten during the scan; start again at 0");
  }
  const page = pageOf(collection, slot, limit, startOf);
  return { ...page, cursor: page.cursor === 0 ? 0 : stamp + page.cursor };
}

/** Returns a page. A small collection comes whole, as in Redis, because libraries rely on that. */
function pageOf(
  collection: Collection,
  slot: number,
  count: number,
  startOf?: (slot: number) => number,
): MemberPage {
  const isOnePage =
    (slot === 0 && collection.size <= Math.min(count, SORTED_NAMES_MAX)) ||
    compactEncodingOf(collection) !== undefined;
  if (isOnePage) return { members: allOf(collection), cursor: 0 };
  return collection.scan(slot, count, startOf);
}
