/** Adds a chunk of members to a collection of any type, for restores and imports. */

import type { Load } from "../../api/operations.ts";
import { BYTE_STRING, constant, FLAG, fields, list, oneOf, optional } from "../../base/codec.ts";
import { COLLECTION_TYPES, hasIds, hasPositions } from "../../base/collection-types.ts";
import type { CollectionMember } from "../../entries/collections/member-entry.ts";
import { idOfName, nameOfId } from "../../entries/collections/stream-entry.ts";
import { absent, described } from "../results.ts";
import { Collection } from "../types/collection.ts";
import { List } from "../types/lists.ts";
import { Stream } from "../types/streams.ts";
import type { View } from "../view.ts";
import { type Handlers, KEY, TTL } from "./handler.ts";

export const LOAD_HANDLERS: Handlers<Load> = {
  load: {
    run(load, view) {
      const { key, ttlMs } = load;
      if (load.replaces && view.outline(key)?.value !== undefined) view.delete(key);
      if (hasIds(load.type)) addEntries(load, view);
      else addMembers(load, view);
      const item = view.get(key);
      if (item === undefined) return absent(key);
      return described(
        ttlMs === undefined ? item : view.put(key, item, view.expiryOf(ttlMs)),
        view,
      );
    },
    codec: fields({
      do: constant("load"),
      key: KEY,
      type: oneOf(COLLECTION_TYPES),
      members: list(fields<CollectionMember>({ name: BYTE_STRING, value: BYTE_STRING }), 8),
      replaces: FLAG,
      lastId: optional(BYTE_STRING),
      ttlMs: TTL,
    }),
  },
};

function addMembers({ key, type, members }: Load, view: View): void {
  if (hasPositions(type)) {
    const elements = new List(view, key, type);
    for (const { name, value } of members) {
      if (name === "") elements.push("last", [value]);
      else elements.set(name, value);
    }
    return;
  }
  const collection = new Collection(view, key, type);
  for (const { name, value } of members) collection.set(name, value);
}

function addEntries({ key, type, members, lastId = "" }: Load, view: View): void {
  const stream = new Stream(view, key, type);
  for (const { name, value } of members) stream.set(name, value);
  const names = [nameOfId(stream.lastId), lastId, ...members.map(({ name }) => name)];
  const highest = names.reduce((highest, name) => (name > highest ? name : highest));
  stream.update({
    lastId: idOfName(highest),
    entriesAdded: Math.max(stream.history.entriesAdded, stream.size),
  });
}
