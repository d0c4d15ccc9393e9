/** Converts what a new leader has into the state from which the model of collections restarts. */

import { parseRecord } from "#core/entries/collections/group-records.ts";
import type { CollectionMember } from "#core/entries/collections/member-entry.ts";
import { fromSortable } from "#core/entries/collections/sortable.ts";
import { formatId, idOfName, splitFields } from "#core/entries/collections/stream-entry.ts";
import { withChunksJoined } from "#core/entries/formats/chunks.ts";
import { bytesOf } from "#core/entries/formats/value.ts";
import type { Held, Keys } from "../collections/model.ts";
import { primaryOf, type Replica, readStored, type Stored } from "../collections/stored.ts";
import type { ModelGroup } from "../collections/stream-model.ts";
import { COUNTERS } from "../collections/workload.ts";

const ITEM_OF: Readonly<Record<string, (member: CollectionMember) => string>> = {
  list: ({ value }) => value,
  set: ({ name }) => name,
  hash: ({ name, value }) => `${name}=${value}`,
  zset: ({ name, value }) => `${name}=${fromSortable(value)}`,
  stream: ({ name, value }) => `${formatId(idOfName(name))}=${splitFields(value)[1]}`,
};

export function modelStateOf(replica: Replica, keys: readonly string[]): Keys {
  return Object.fromEntries(keys.map((key) => [key, heldOf(replica, key)]));
}

function heldOf(replica: Replica, key: string): Held | undefined {
  const entry = replica.get(key);
  if (entry?.value === undefined) return undefined;
  const hasTtl = entry.expiresAtMs !== undefined;
  const stored = readStored(replica, key);
  const itemOf = stored && ITEM_OF[stored.type];
  if (stored === undefined || itemOf === undefined) {
    return { type: "string", items: countersIn(bytesOf(withChunksJoined(entry, replica))), hasTtl };
  }
  const type = stored.type as Held["type"];
  const items = stored.members.map(itemOf);
  if (type !== "list" && type !== "stream") items.sort();
  const timed = stored.members
    .flatMap((it) => (it.expiresAtMs === undefined ? [] : it.name))
    .sort();
  return { type, items, hasTtl, timed, group: groupOf(stored) };
}

function countersIn(bytes: string): string[] {
  return COUNTERS.map((offset) => {
    const at = Number(offset) / 8;
    const counter = Buffer.from(bytes.slice(at, at + 4).padEnd(4, "\0"), "latin1");
    return `${offset}=${counter.readUInt32BE()}`;
  }).sort();
}

function groupOf({ records }: Stored): ModelGroup | undefined {
  const parsed = primaryOf(records).map(parseRecord);
  const [lastId] = parsed.flatMap((it) => ("lastId" in it ? it.lastId : []));
  const pending = parsed.flatMap((it) => ("id" in it ? [[it.id, it.consumer]] : []));
  return lastId === undefined ? undefined : { lastId, pending: Object.fromEntries(pending) };
}
