/**
 * Lets a standby controller serve requests by forwarding them to the leader. The standby has
 * authorized the request, and forwards it with a node's privileges, at most one hop.
 */

import { KvError, refusal } from "#base/errors.ts";
import { HttpPool } from "#base/net/http-pool.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { ControllerName } from "#core/contracts/api/status.ts";
import type { ControllerService } from "#core/contracts/interfaces/controller-service.ts";
import { FORWARDED_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import type { AtLeader } from "../parts.ts";
import { jsonText } from "../response/answers.ts";

export function createAtLeader(service: ControllerService, timeoutMs: number): AtLeader {
  if (service.election() === undefined) return (_, here) => here();
  const pool = new HttpPool(systemClock);
  return async (request, here, body) => {
    const { leads, leader = null } = service.election() ?? {};
    if (leads || leader === null) return service.whenStored(here);
    if (request.headers.has(FORWARDED_HEADER)) throw notLeading(service.nodeId, leader);
    const { pathname, search } = new URL(request.url);
    const forwarded = {
      method: body === undefined ? "GET" : "POST",
      path: pathname + search,
      headers: { [FORWARDED_HEADER]: service.nodeId },
      ...(body !== undefined && { body }),
    };
    const exchange = await pool.exchange(leader.address, forwarded, timeoutMs);
    if (exchange.kind === "answer") return jsonText(exchange.body, exchange.status);
    const why = pool.refusalOf(leader.address)?.message;
    throw new KvError({
      code: "controller_unavailable",
      message:
        why === undefined
          ? `The leading controller ${leader.id} at ${leader.address} did not respond; try ` +
            "again when another has taken over, or correct its ADDRESS."
          : `Cannot reach the leading controller: ${why}.`,
      outcome: exchange.kind === "lost" && body !== undefined ? "indeterminate" : "refused",
    });
  };
}

function notLeading(nodeId: string, { id, address }: ControllerName): KvError {
  return refusal(
    "controller_unavailable",
    `A request for the leading controller reached the standby ${nodeId}; try again, and check ` +
      `that ${address} is the ADDRESS of ${id} alone.`,
  );
}
