/**
 * A page of any collection's members, for `GET /kv/{key}`. Pages follow the collection's order, and
 * a cursor is a position in that order, so it is valid at every node and after other writes.
 */

import type { ReadMembers } from "../../api/operations.ts";
import type { ReadSource } from "../../api/proposer.ts";
import { BYTE_STRING, COUNT, constant, fields } from "../../base/codec.ts";
import { hasIds } from "../../base/collection-types.ts";
import {
  type CollectionMember,
  memberKey,
  PREFIX_LENGTH,
  prefixOf,
  sortKeyOf,
} from "../../entries/collections/member-entry.ts";
import { memberToJson } from "../../entries/collections/member-json.ts";
import { parseMetadata } from "../../entries/collections/metadata.ts";
import { PackedMembers } from "../../entries/collections/packed-members.ts";
import { formatId, parseHistory } from "../../entries/collections/stream-entry.ts";
import { isCollection } from "../../entries/value.ts";
import { formatVersion, type Version } from "../../entries/version.ts";
import { absent } from "../results.ts";
import { Collection } from "../types/collection.ts";
import { View } from "../view.ts";
import { type Handlers, KEY } from "./handler.ts";

/** A page ends early once its names and values have this many bytes. */
const PAGE_BYTES_MAX = 1024 * 1024;
/** A cursor must fit in a URL, but a sorted set's position includes the whole member. */
const POSITION_LENGTH_MAX = 512;

type Cursor = Pick<ReadMembers, "position" | "skip">;

export const MEMBER_HANDLERS: Handlers<ReadMembers> = {
  members: {
    readOnly: true,
    run(operation, view) {
      const result = absent(operation.key);
      result.value = pageText(operation, view);
      return result;
    },
    codec: fields({
      do: constant("members"),
      key: KEY,
      position: BYTE_STRING,
      skip: COUNT,
      limit: COUNT,
    }),
  },
};

/** Returns undefined if the text is not the `next` of a page. */
export function parseCursor(text: string): Cursor | undefined {
  const [, skip, hex = ""] = /^(\d{1,15})\.((?:[\da-f]{2})*)$/.exec(text) ?? [];
  if (skip === undefined) return undefined;
  const position = hex.replace(/../g, (pair) => String.fromCharCode(Number.parseInt(pair, 16)));
  return { position, skip: Number(skip) };
}

/** The operation's result at a replica without gaps. Undefined if the key has another version. */
export function pageAt(version: Version, operation: ReadMembers, source: ReadSource) {
  const view = new View(source);
  const own = view.outline(operation.key)?.clientVersion;
  const isSame = own !== undefined && formatVersion(own) === formatVersion(version);
  return isSame ? pageText(operation, view) : undefined;
}

function pageText({ key, position, skip, limit }: ReadMembers, view: View) {
  const item = view.live(view.outline(key));
  if (item === undefined || !isCollection(item.type)) return undefined;
  const { extra, isPacked } = parseMetadata(item.value);
  const collection = isPacked ? inStoredOrder(item.value) : new Collection(view, key, item.type);
  const { length } = collection;
  const offset = Math.min(length, collection.rank(position) + skip);
  const members = [];
  let bytes = 0;
  let next: string | null = null;
  for (let rank = offset; rank < length && next === null; rank++) {
    const member = collection.at(rank);
    if (members.length < limit && bytes < PAGE_BYTES_MAX) {
      members.push(memberToJson(item.type, member));
      bytes += member.name.length + member.value.length;
    } else {
      const start = positionOf(member, item.value).slice(0, POSITION_LENGTH_MAX);
      next = formatCursor({ position: start, skip: rank - collection.rank(start) });
    }
  }
  const lastId = hasIds(item.type) ? formatId(parseHistory(extra).lastId) : undefined;
  return JSON.stringify({ lastId, offset, members, next });
}

/** Orders packed members as their entries would be, so a cursor survives the change of form. */
function inStoredOrder(metadata: string): Pick<Collection, "length" | "rank" | "at"> {
  const placed = new PackedMembers(parseMetadata(metadata).extra)
    .all()
    .map((member) => ({ member, position: positionOf(member, metadata) }))
    .sort((one, other) => (one.position < other.position ? -1 : 1));
  return {
    length: placed.length,
    rank: (position) => placed.filter((each) => each.position < position).length,
    at: (rank) => placed[rank]?.member as CollectionMember,
  };
}

function formatCursor({ position, skip }: Cursor): string {
  const hex = position.replace(/./gs, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0"));
  return `${skip}.${hex}`;
}

function positionOf(member: CollectionMember, metadata: string): string {
  const key = memberKey(prefixOf(parseMetadata(metadata).id), member.name);
  return sortKeyOf(key, member).slice(PREFIX_LENGTH);
}
