/** Parses the `load` operation of a batch. */
import { checkLoad } from "../../api/check-load.ts";
import type { Load } from "../../api/operations.ts";
import { COLLECTION_TYPES, DESCRIPTORS, hasIds } from "../../base/collection-types.ts";
import { memberFromJson } from "../../entries/collections/member-json.ts";
import { idNameFromJson } from "../../entries/collections/stream-entry.ts";
import { invalidRequest } from "./body.ts";

export interface LoadContext {
  readonly key: string;
  readonly ttlMs: Load["ttlMs"];
  /** Where the operation is in the body, for error messages. */
  readonly place: string;
  readonly maxValueBytes: number;
}

export function readLoad(fields: ReadonlyMap<string, string>, context: LoadContext): Load {
  const { key, ttlMs, place, maxValueBytes } = context;
  const read = (name: string, absent: string): unknown => JSON.parse(fields.get(name) ?? absent);
  const wrong = (what: string) => invalidRequest(`${place}: ${what}.`, { field: place });
  const type = COLLECTION_TYPES.find((name) => name === read("type", "null"));
  if (type === undefined) throw wrong(`type must be one of ${COLLECTION_TYPES.join(", ")}`);
  const [listed, replaces] = [read("members", "[]"), read("replace", "false")];
  if (!Array.isArray(listed)) throw wrong("members must be a list");
  if (typeof replaces !== "boolean") throw wrong("replace must be true or false");
  const members = listed.map((json, at) => {
    const member = memberFromJson(type, json);
    if (member === undefined)
      throw wrong(`members[${at}] must look like ${DESCRIPTORS[type].example}`);
    return member;
  });
  const lastId = hasIds(type) ? idNameFromJson(read("lastId", "null")) : undefined;
  if (fields.has("lastId") && lastId === undefined) {
    throw wrong('lastId is only for a stream, and must be an ID such as "5-0"');
  }
  return checkLoad({ do: "load", key, type, members, replaces, lastId, ttlMs }, maxValueBytes);
}
