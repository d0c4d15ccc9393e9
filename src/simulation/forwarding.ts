/** Forwarding between the members of a simulated group, over real call links. */
import type { LeaderForward } from "../api/forward-port.ts";
import type { KvService } from "../api/service.ts";
import type { Network } from "../links/network.ts";
import { silentLogger } from "../logging/log.ts";
import type { Node } from "../replication/node.ts";
import { Callee } from "../routing/calls/callee.ts";
import { createForwardingService } from "../routing/group/service.ts";
import { linkedForward } from "./linked-forward.ts";

/** Serves the calls to this node, and returns the service that forwards its own writes. */
export function startForwarding(
  node: Node,
  network: Network,
  failed: (stack: unknown) => void,
): KvService {
  const { clock, settings } = node;
  // A call that times out leaves time for a retry.
  const timeoutMs = settings.replicationTimeoutMs / 2;
  // Writes need none of the methods that use HTTP.
  const forward = linkedForward({ node, network, clock, timeoutMs }) as LeaderForward;
  const service = createForwardingService(node, { forward, clock });
  new Callee({
    node,
    clock,
    service: service.here,
    maxValueBytes: 2 ** 26,
    logger: { ...silentLogger, error: (_event, fields) => failed(fields?.stack) },
  });
  return service;
}
