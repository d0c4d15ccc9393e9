/** `GET /databases`: the databases that have keys. */
import type { DatabaseList } from "../../api/answers.ts";
import { databaseService } from "../../api/database-service.ts";
import { list, object, optional, whole } from "../../api/schema.ts";
import type { KeyService } from "../../api/service.ts";
import { KvError } from "../../base/errors.ts";
import { ALL_DATABASES } from "../../entries/databases.ts";
import { scopeService } from "../../security/scope.ts";
import { tokenOf } from "../access/caller.ts";
import type { RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { jsonOf } from "../response/answers.ts";
import { route } from "../route.ts";
import { listPastEmptyPages } from "./list.ts";

export const FIRST_KEY = { prefix: "", after: null, limit: 1 };

export function databases(parts: HttpParts) {
  const { service } = parts;
  return route("GET /databases", DOC, async (request) => {
    const token = parts.access && tokenOf(request);
    const inUse = await databasesInUse(token ? scopeService(service, token) : service);
    // Anything else would need a scan.
    const isCounted = service.partitioned === undefined && !token?.prefix;
    const countOf = (db: number) => isCounted && { keys: service.databaseStats(db).keys };
    return jsonOf({
      databases: inUse.map((db) => ({ db, ...countOf(db) })),
    } satisfies DatabaseList);
  });
}

/** Looks for the first key of each database. */
export async function databasesInUse(service: KeyService): Promise<number[]> {
  const found: number[] = [];
  for (const database of ALL_DATABASES) {
    try {
      const page = await listPastEmptyPages(databaseService(service, database), FIRST_KEY);
      if (page.items.length > 0 || page.next !== null) found.push(database);
    } catch (error) {
      // While a node of an earlier release takes part, only database 0 has keys.
      if (database > 0 && error instanceof KvError && error.code === "upgrade_first") break;
      throw error;
    }
  }
  return found;
}

const DOC: RouteDoc = {
  tag: "keys",
  summary: "List the databases that have keys",
  description:
    "A member of a group looks at its own replica, and a worker at all partitions. A token " +
    "with a prefix sees only its own keys.",
  answer: {
    description: "The databases in order. Workers, and tokens with a prefix, get no `keys`.",
    schema: object({ databases: list(object({ db: whole(1), keys: optional(whole(12)) })) }),
  },
  errors: ["invalid_request", "recovering", "overloaded", "storage_failed"],
};
