/** Forwarding between the members of a simulated group, over real call links. */
import type { LeaderForward } from "../api/forward-port.ts";
import type { KvService } from "../api/service.ts";
import type { Network } from "../links/network.ts";
import { type Logger, silentLogger } from "../logging/log.ts";
import type { Node } from "../replication/node.ts";
import { Callee, type CalleeOptions } from "../routing/calls/callee.ts";
import { createForwardingService } from "../routing/group/service.ts";
import { linkedForward } from "./linked-forward.ts";

type Failed = (stack: unknown) => void;

/** Serves the calls to this node, and returns the service that forwards its own writes. */
export function startForwarding(node: Node, network: Network, failed: Failed): KvService {
  const { clock, settings } = node;
  // A call that times out leaves time for a retry.
  const timeoutMs = settings.replicationTimeoutMs / 2;
  // Writes need none of the methods that use HTTP.
  const forward = linkedForward({ node, network, clock, timeoutMs }) as LeaderForward;
  const service = createForwardingService(node, { forward, clock });
  serveCalls(node, service.here, failed);
  return service;
}

export function serveCalls(node: Node, service: CalleeOptions["service"], failed: Failed): Callee {
  const logger: Logger = { ...silentLogger, error: (_event, fields) => failed(fields?.stack) };
  return new Callee({ node, clock: node.clock, service, maxValueBytes: 64 * 1024 * 1024, logger });
}
