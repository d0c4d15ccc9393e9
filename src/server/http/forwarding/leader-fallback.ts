/** Lets a follower serve leader-only requests, for clients that can reach only one address. */

import { KvError } from "#base/errors.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { pathOf } from "../request/path.ts";
import { leaderAt, PROXIED_HEADER, type ProxyRequest } from "./proxy.ts";

/**
 * Responds with `here`, or with the leader's response if `here` fails with `not_leader`. The leader
 * gets `search` in place of the request's query.
 */
export type LeaderFallback = (
  request: Request,
  here: () => Promise<Response>,
  search?: string,
) => Promise<Response>;

/**
 * Only for read-only requests. If the leader is unreachable, the client gets the original
 * `not_leader` error with the leader's address, which it may be able to reach itself.
 */
export function createLeaderFallback(service: KvService, proxy: ProxyRequest): LeaderFallback {
  /** With automatic failover, a linearizable read waits for an election to finish. */
  async function hasLeader(): Promise<boolean> {
    if (service.here === undefined) return service.warning === undefined;
    return service.readLinearizable("backup").then(
      () => true,
      () => false,
    );
  }

  return async (request, here, search = "") => {
    try {
      return await here();
    } catch (error) {
      const isFollower = error instanceof KvError && error.code === "not_leader";
      if (!isFollower || request.headers.has(PROXIED_HEADER) || !(await hasLeader())) throw error;
      const { role, leader: address } = service.status();
      if (role === "leader") return here();
      if (address === null) throw error;
      const leader = { ...leaderAt(address), storeId: service.storeId };
      return proxy(request, leader, pathOf(request.url).slice(1) + search).catch(() => {
        throw error;
      });
    }
  };
}
