/** Forwarding between the members of a simulated group, over real call links. */

import { type Logger, silentLogger } from "#base/logging/log.ts";
import type { LeaderForward } from "#core/contracts/interfaces/forward-port.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { Network } from "#core/links/network.ts";
import type { Node } from "#core/replication/node/node.ts";
import { Callee, type CalleeOptions } from "#core/routing/calls/callee.ts";
import { linkedForward } from "#core/routing/calls/caller.ts";
import { createForwardingService } from "#core/routing/group/service.ts";

type Failed = (stack: unknown) => void;

export interface ForwardingParts {
  readonly network: Network;
  /** By default, a call that times out leaves time for a retry. */
  readonly callTimeoutMs?: number | undefined;
}

/** Serves the calls to this node, and returns the service that forwards its own writes. */
export function startForwarding(node: Node, parts: ForwardingParts, failed: Failed): KvService {
  const { clock, settings } = node;
  const { network, callTimeoutMs: timeoutMs = settings.replicationTimeoutMs / 2 } = parts;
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
