/** Gets the metadata that a HEAD or 304 response needs, without reading a large value. */

import { KvError } from "#base/errors.ts";
import type { FoundEntry, KeyService } from "#core/contracts/interfaces/service.ts";
import type { Inspect, OperationResult } from "#core/contracts/requests/operations.ts";
import type { Timing } from "#core/contracts/requests/timing.ts";
import { failAsRead } from "#core/contracts/requests/transaction.ts";
import { inspectAt } from "#core/engine/operations/inspect.ts";
import { isCollection } from "#core/entries/formats/value.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { databaseIn } from "../request/query.ts";
import { isRaw } from "./raw.ts";

interface Described {
  /** The key's entry, with an empty value of the same kind in place of the real one. */
  readonly entry: FoundEntry;
  /**
   * How many bytes the real value would add to the response. Undefined if the value is small, or
   * is a Redis string that was not measured.
   */
  readonly moreBytes: number | undefined;
  readonly node: string | undefined;
}

/**
 * Describes a key from the local replica, or at the leader if `timing` is given. Returns undefined
 * if the key needs an ordinary read.
 */
export async function describe(
  request: Request,
  service: KeyService,
  key: string,
  timing?: Timing,
) {
  const isHead = request.method === "HEAD";
  const facts = isRaw(request.url) && isHead ? RAW_FACTS : FACTS;
  // Only HEAD needs the size of a Redis string as JSON, which costs one read of each new value.
  const start = isHead ? 0 : undefined;
  const inspections = (key: string) =>
    facts.map((fact): Inspect => ({ do: "inspect", key, fact, start }));
  if (timing === undefined) {
    const source = service.readSource?.([key]);
    const operations = inspections(storedKey(databaseIn(request.url), key));
    return source && described(key, inspectAt(operations, source));
  }
  try {
    const answer = await service.execute({ conditions: [], operations: inspections(key) }, timing);
    return described(key, answer.results, answer.node);
  } catch (error) {
    return error instanceof KvError && error.code === "not_leader" ? undefined : failAsRead(error);
  }
}

const FACTS = ["type"] as const;
const RAW_FACTS = ["type", "length"] as const;

function described(
  key: string,
  results: readonly OperationResult[],
  node?: string,
): Described | undefined {
  const [found, length] = results;
  if (!found?.version || isCollection(found.type)) return undefined;
  const [type, size] = (found.value ?? "").split(" ");
  const isJson = type === "json";
  const value = isJson && length !== undefined && length.value !== size ? '""' : "";
  const { version, ttlMs } = found;
  const entry = { key, value, type: isJson ? undefined : ("bytes" as const), ttlMs, ...version };
  const moreBytes = Number(length?.value ?? (isJson ? size : 4 * Math.ceil(Number(size) / 3)));
  return { entry, moreBytes: isJson || type === "bytes" ? moreBytes : undefined, node };
}

export async function withoutBody(answer: Response, moreBytes: number): Promise<Response> {
  const headers = new Headers(answer.headers);
  headers.set("content-length", String((await answer.arrayBuffer()).byteLength + moreBytes));
  return new Response(null, { headers });
}
