/**
 * The cursors of HSCAN, SSCAN and ZSCAN. A cursor is the name hash at which the next page starts.
 * That depends only on a member's name, so a scan continues in whatever collection the key holds by
 * then.
 *
 * The name hashes of a collection from before feature level 8 also depend on its ID, which changes
 * when the collection is rewritten. Its cursors therefore have a *stamp* of the ID, and a scan
 * starts over if its cursor does not fit the collection.
 *
 * | bits | content |
 * |---|---|
 * | 32 and above | most of the stamp |
 * | 31 | 0, because some clients keep a cursor in an `int`, and stop unless it is positive |
 * | 30 | 1 if the cursor has a stamp |
 * | 0 to 29 | the name hash, whose lowest bits are the rest of the stamp |
 */

import type { Collection, MemberPage } from "#core/engine/types/collection.ts";
import { allOf, SORTED_NAMES_MAX } from "#core/engine/types/member-order.ts";
import { NAME_HASHES } from "#core/entries/collections/member-entry.ts";
import { hasStableNameHashes } from "#core/entries/collections/metadata.ts";
import { fail } from "../../resp/reply.ts";
import { compactEncodingOf } from "../toolkit/compact-encoding.ts";

const PAGE_SIZE_MAX = 25_000;
/**
 * With a stamp, pages start only at every HASH_STEP-th name hash, at an offset that depends on the
 * collection's ID. So even a cursor that was cut to 32 bits reveals a rewrite. This lengthens a
 * page by about one member for each million that the collection has.
 */
const HASH_STEP = 2 ** 10;

/** Returns about `count` members from this cursor on, and the next cursor. */
export function pageAtCursor(collection: Collection, cursor: number, count: number): MemberPage {
  const limit = Math.min(count, PAGE_SIZE_MAX);
  if (hasStableNameHashes(collection.id))
    return pageOf(collection, cursor < NAME_HASHES ? cursor : 0, limit);
  return stampedPage(collection, cursor, limit);
}

function stampedPage(collection: Collection, cursor: number, limit: number): MemberPage {
  const nameHash = cursor % NAME_HASHES;
  const given = cursor - nameHash;
  const checksum = Bun.hash.crc32(collection.id);
  // The stamp leaves bit 31 clear and sets bit 30, so that the cursor's low 32 bits are positive.
  const stamp = 2 ** 32 * ((1 + (checksum % 2 ** 20)) >> 2) + NAME_HASHES;
  const offset = (checksum >>> 20) % HASH_STEP;
  const startOf = (at: number) => at - ((at + offset) % HASH_STEP);
  const isCurrent = (given === stamp || given === NAME_HASHES) && startOf(nameHash) === nameHash;
  if (cursor > 0 && !isCurrent) {
    // Start over only if one page ends the scan. Further rewrites could keep it going forever.
    if (collection.length <= PAGE_SIZE_MAX) return pageOf(collection, 0, PAGE_SIZE_MAX);
    fail("invalid cursor: the key was rewritten during the scan; start again at 0");
  }
  const page = pageOf(collection, nameHash, limit, startOf);
  return { ...page, cursor: page.cursor === 0 ? 0 : stamp + page.cursor };
}

/** Returns a page. A small collection comes whole, as in Redis, because libraries rely on that. */
function pageOf(
  collection: Collection,
  nameHash: number,
  count: number,
  startOf?: (nameHash: number) => number,
): MemberPage {
  const isOnePage =
    (nameHash === 0 && collection.size <= Math.min(count, SORTED_NAMES_MAX)) ||
    compactEncodingOf(collection) !== undefined;
  if (isOnePage) return { members: allOf(collection), cursor: 0 };
  return collection.scan(nameHash, count, startOf);
}
