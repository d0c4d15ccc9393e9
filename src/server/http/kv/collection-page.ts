/** The page of members that `GET /kv/{key}` returns for a collection. */

import { KvError } from "#base/errors.ts";
import type { FoundEntry, KeyService } from "#core/contracts/interfaces/service.ts";
import { GROUP_PARTS } from "#core/contracts/requests/operations.ts";
import type { Timing } from "#core/contracts/requests/timing.ts";
import { failAsRead } from "#core/contracts/requests/transaction.ts";
import { type PageRead, pageAt, parseCursor } from "#core/engine/operations/collection-page.ts";
import { bytesFromJson } from "#core/entries/collections/member-json.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { invalidField } from "../request/body.ts";
import {
  choiceOf,
  databaseIn,
  flagOf,
  type Query,
  queryOf,
  readLimit,
  searchOf,
} from "../request/query.ts";

export const PAGE_PARAMETERS = [
  "limit",
  "after",
  "reverse",
  "contains",
  "part",
  "group",
  "groupBase64",
];

/** A key's entry and a page of its members, both from the same moment. */
export interface Paged {
  readonly entry: FoundEntry | undefined;
  /** The JSON text of the page. Undefined if the key no longer holds a collection. */
  readonly page: string | undefined;
}

/**
 * Reads a page of the members of a collection whose entry has just been read. The entry's version
 * identifies the state of all members. So at any read level, the local replica serves the page if
 * it has that version and is not missing data. Otherwise the leader reads the key again, and may
 * find a newer state.
 */
export async function readMembers(
  url: string,
  service: KeyService,
  entry: FoundEntry,
  timing: Timing,
): Promise<Paged> {
  const operation = operationOf(url, entry.key);
  const page = pageHere(service, entry, operation, databaseIn(url));
  return page === undefined ? await readAtLeader(service, operation, timing) : { entry, page };
}

function operationOf(url: string, key: string): PageRead {
  const query = queryOf(url, PAGE_PARAMETERS);
  const after = query.get("after");
  const reverse = flagOf(query, "reverse") ?? false;
  const skip = reverse ? Number.MAX_SAFE_INTEGER : 0;
  const cursor = after === undefined ? { position: "", skip } : parseCursor(after);
  if (cursor === undefined) {
    throw invalidField("after", "The parameter after must be the next field of an earlier page.");
  }
  const page = { key, ...cursor, limit: readLimit(query) };
  const contains = searchOf(query, "contains");
  const part = choiceOf(query, "part", GROUP_PARTS);
  const group = groupOf(query, part === "consumers" || part === "pending");
  if (!reverse && !contains && !part) return { do: "members", ...page };
  return { do: "browse", ...page, reverse, contains, part, group };
}

function groupOf(query: Query, isNeeded: boolean): string {
  const base64 = query.get("groupBase64");
  const given = base64 === undefined ? query.get("group") : { base64 };
  if (isNeeded !== (given !== undefined)) {
    throw invalidField("group", "Specify a group with part=consumers or pending, and only then.");
  }
  const group = bytesFromJson(given ?? "");
  if (group !== undefined) return group;
  throw invalidField("groupBase64", "The parameter groupBase64 must be percent-encoded base64.");
}

function pageHere(service: KeyService, entry: FoundEntry, asked: PageRead, database: number) {
  try {
    const source = service.readSource?.([entry.key]);
    return source && pageAt(entry, { ...asked, key: storedKey(database, entry.key) }, source);
  } catch (error) {
    // A node whose replica can't be read yet still forwards linearizable reads.
    if (error instanceof KvError && error.code === "recovering") return undefined;
    throw error;
  }
}

async function readAtLeader(service: KeyService, asked: PageRead, timing: Timing) {
  const { key } = asked;
  const transaction = { conditions: [], operations: [{ do: "get", key } as const, asked] };
  const { results, node } = await service.execute(transaction, timing).catch(failAsRead);
  const [found, members] = results;
  if (!found?.version) return { entry: undefined, page: undefined };
  const { value, type, ttlMs, version } = found;
  const entry = { key, value, type, ttlMs, ...version, ...(node !== undefined && { node }) };
  return { entry, page: members?.value };
}
