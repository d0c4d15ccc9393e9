/** Assembles the port through which a node forwards requests. */

import { systemClock as clock } from "#base/scheduling/system-clock.ts";
import { FORWARD_MARGIN_MS, type LeaderForward } from "#core/contracts/forward-port.ts";
import type { Network } from "#core/links/network.ts";
import type { Node } from "#core/replication/node.ts";
import { Caller } from "#core/routing/calls/caller.ts";
import { createHttpForward } from "../transport/http-forward.ts";
import { HttpSender } from "../transport/http-sender.ts";

/** Requests on keys go over call links, and the others over HTTP. */
export function createForward(node: Node, network: Network): LeaderForward {
  const { nodeId, replicationTimeoutMs } = node.settings;
  const timeoutMs = replicationTimeoutMs + FORWARD_MARGIN_MS;
  const http = new HttpSender({ nodeId, timeoutMs });
  const caller = new Caller({ node, network, clock, timeoutMs });
  return {
    ...createHttpForward(http),
    execute: (to, transaction, sender) => caller.execute(to, transaction, sender),
    block: (to, wait) => caller.block(to, wait),
    confirm: (to, receipt) => caller.confirm(to, receipt),
    settle: (to, request) => caller.settle(to, request),
    read: (to, key, level) => caller.read(to, key, level),
    close() {
      caller.close();
      http.close();
    },
  };
}
