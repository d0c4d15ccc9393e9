/** Reads and checks the record of a collection: `{"key", "type", "members"}`. */
import {
  lastIdFromJson,
  MEMBER_FORMS,
  placedMemberFromJson,
} from "../../entries/collections/member-transfer.ts";
import { COLLECTION_TYPES, type CollectionType } from "../../entries/value.ts";
import type { Contents } from "../transfer/put-text.ts";
import { fieldOf, type JsonRecord } from "./json-record.ts";
import { quote } from "./quote.ts";

/** The last three are in the response of `GET /kv/{key}`. */
export const COLLECTION_FIELDS = ["type", "members", "lastId", "size", "offset", "next"];

type Fail = (problem: string) => Error;

export function isCollectionRecord({ fields }: JsonRecord): boolean {
  return fields.has("type") && !fields.has("value") && !fields.has("base64");
}

export function readContents(record: JsonRecord, fail: Fail): Contents {
  const type = COLLECTION_TYPES.find((name) => name === fieldOf(record, "type"));
  if (type === undefined) {
    throw fail(`expected one of ${COLLECTION_TYPES.join(", ")} in the field "type".`);
  }
  const [listed, size] = [fieldOf(record, "members"), fieldOf(record, "size")];
  const isPart = size !== null && size !== (Array.isArray(listed) ? listed.length : undefined);
  if (isPart || fieldOf(record, "next") !== null) {
    throw fail(`this ${type} lacks members; import the output of kvnode export instead.`);
  }
  if (!Array.isArray(listed)) throw fail('expected an array in the field "members".');
  if (listed.length === 0 && type !== "stream") {
    throw fail(`a ${type} can't be empty; to delete the key, use "deleted": true.`);
  }
  const highest = checkMembers(type, listed, fail);
  const members = listed.map((json) => JSON.stringify(json));
  const lastId = fieldOf(record, "lastId");
  if (lastId === null) return { type, members };
  const name = type === "stream" ? lastIdFromJson(lastId) : undefined;
  if (name === undefined || name < highest) {
    throw fail(
      '"lastId" is only for a stream, and must be an ID no lower than those of its members.',
    );
  }
  return { type, members, lastId: lastId as string };
}

/** Returns the highest name. */
function checkMembers(type: CollectionType, listed: readonly unknown[], fail: Fail): string {
  const numbers = new Map<string, number>();
  let highest = "";
  for (const [at, json] of listed.entries()) {
    const name = placedMemberFromJson(type, json)?.name;
    // JSON.stringify would turn a score that overflows into null.
    const isHuge = Math.abs((json as { score?: number } | null)?.score ?? 0) === Infinity;
    if (name === undefined || (type === "list" && name !== "") || isHuge) {
      const found = quote(JSON.stringify(json));
      throw fail(`member ${at + 1} must look like ${MEMBER_FORMS[type]}, but is ${found}.`);
    }
    if (type === "list") continue;
    const first = numbers.get(name);
    if (first !== undefined) {
      throw fail(`member ${at + 1} repeats member ${first}; keep only one of them.`);
    }
    numbers.set(name, at + 1);
    if (name > highest) highest = name;
  }
  return highest;
}
