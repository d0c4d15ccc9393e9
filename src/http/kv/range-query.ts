/** The query parameters that `GET /kv` and `GET /usage` share. */
import { wholeNumberOf } from "../../base/json-text.ts";
import { invalidRequest } from "../request/body.ts";
import { allValuesOf } from "../request/query.ts";

const DEFAULT_LIMIT = 100;
const MAX_LIMIT = 1000;
/** Each key is searched for every delimiter. */
export const DELIMITERS_MAX = 8;

export function readLimit(text: string | undefined): number {
  if (text === undefined) return DEFAULT_LIMIT;
  const limit = wholeNumberOf(text) ?? 0;
  if (limit < 1 || limit > MAX_LIMIT) {
    throw invalidRequest(`The limit must be a whole number from 1 to ${MAX_LIMIT}.`, {
      field: "limit",
    });
  }
  return limit;
}

/** Returns undefined if the parameter is absent. Empty delimiters are ignored. */
export function readDelimiters(url: string): string[] | undefined {
  const given = allValuesOf(url, "delimiter");
  if (given.length > DELIMITERS_MAX) {
    throw invalidRequest(`There are too many delimiters; specify at most ${DELIMITERS_MAX}.`, {
      field: "delimiter",
    });
  }
  return given.length === 0 ? undefined : given.filter((delimiter) => delimiter !== "");
}
