/** `?db=`, which selects the database of a request on keys. */
import { LAST_DATABASE, parseDatabase } from "../../base/databases.ts";
import { invalidRequest } from "./body.ts";
import { queryOf } from "./query.ts";

/** Returns the database that the URL names, or 0. */
export function databaseIn(url: string): number {
  const text = url.includes("?") ? queryOf(url, ["db"]).get("db") : undefined;
  const database = text === undefined ? 0 : parseDatabase(text);
  if (database !== undefined) return database;
  throw invalidRequest(`The database must be a whole number from 0 to ${LAST_DATABASE}.`, {
    field: "db",
  });
}
