/**
 * Which reads over HTTP must be current, and how they get there. Only a member with automatic
 * failover has read barriers. Without one, a member reads its replica, and a worker its primaries.
 */

import type { KeyService, KvService, ReadLevel } from "#core/contracts/interfaces/service.ts";
import { choice } from "#core/contracts/schema.ts";
import { inQuery } from "../openapi/openapi.ts";
import { type HttpParts, keysFor, partsFor } from "../parts.ts";
import { invalidField } from "../request/body.ts";
import { choiceOf, type Query, queryOf } from "../request/query.ts";

type Level = ReadLevel | "current";

/** For the routes that have no linearizable form. */
export const LOCAL_IN_QUERY = inQuery(
  "level",
  choice(
    ["local"],
    "Reads a member's own replica, which may be stale. With automatic failover, the default is a " +
      "current read.",
  ),
);

/** The level of a read of one key that names none. */
export function defaultLevelOf({ readLevel, partitioned, readBarrier }: KvService): Level {
  if (partitioned !== undefined) return "linearizable";
  return readLevel ?? (readBarrier === undefined ? "local" : "current");
}

export function levelOf(query: Query, byDefault: Level): Level {
  const level = query.get("level");
  if (level === undefined) return byDefault;
  if (level === "local" || level === "linearizable") return level;
  throw invalidField("level", "The level is unknown; use local or linearizable.");
}

/** Whether a read on a route with LOCAL_IN_QUERY must be current. */
function mustBeCurrent(request: Request, parts: HttpParts): boolean {
  const { readLevel, readBarrier } = partsFor(request, parts).service;
  if (readBarrier === undefined || readLevel === "local") return false;
  return (
    !request.url.includes("level=") || queryOf(request.url, ["level"]).get("level") !== "local"
  );
}

/** Refuses a level other than that of LOCAL_IN_QUERY. */
export function checkLevel(query: Query): void {
  choiceOf(query, "level", ["local"]);
}

/**
 * Calls `read` with whether the local replica is current. If it is not, `read` must ask the leader.
 * A local read must happen before `read` returns, so that it judges expiry by the barrier's clock.
 */
export function afterBarrier<T>(
  request: Request,
  parts: HttpParts,
  read: (isFresh: boolean) => T | Promise<T>,
): T | Promise<T> {
  const { service } = partsFor(request, parts);
  if (service.readBarrier === undefined || service.holdsLease?.()) return read(true);
  const { promise, resolve } = Promise.withResolvers<T>();
  const known = service.readBarrier((freshness) => {
    timing.stop(performance.now());
    resolve(Promise.try(read, freshness === "fresh"));
  });
  if (known !== undefined) return read(known === "fresh");
  const timing = parts.slow.timingOf(request);
  timing.start("leader", performance.now());
  return promise;
}

/** Reads a key for a compatibility route. */
export function readByDefault(request: Request, parts: HttpParts, key: string) {
  const { service } = keysFor(request, parts);
  if (!mustBeCurrent(request, parts)) return service.readLocal(key);
  return afterBarrier(request, parts, (isFresh) =>
    isFresh ? service.readLocal(key) : service.readLinearizable(key),
  );
}

/** Returns the source of one request's pages: this replica, or the leader if it must be current. */
export async function listingFor(
  request: Request,
  parts: HttpParts,
  service: KeyService,
): Promise<Pick<KeyService, "list">> {
  const isHere = !mustBeCurrent(request, parts) || (await afterBarrier(request, parts, Boolean));
  return isHere ? service : { list: (options) => service.list(options, true) };
}

/** Waits until this replica may serve a read that can't be forwarded. */
export async function untilReadable(request: Request, parts: HttpParts): Promise<void> {
  if (mustBeCurrent(request, parts)) await parts.service.untilCurrent?.();
}
