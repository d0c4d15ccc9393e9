/**
 * Forwards requests on keys over call links: one for each node, opened when it is first needed. A
 * call link is separate from the replication link, so that large answers never delay a heartbeat.
 */

import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { CallSender, KeyForward, Sent } from "../../contracts/interfaces/forward-port.ts";
import type { Transaction } from "../../contracts/requests/transaction.ts";
import type { Network } from "../../links/network.ts";
import type { Node } from "../../replication/node/node.ts";
import { EXECUTE, type Method, READ, SETTLE } from "./methods.ts";
import { type Call, OutgoingCalls } from "./outgoing-calls.ts";

export interface CallerOptions {
  readonly node: Pick<Node, "hello" | "builds" | "reachability" | "storeId">;
  readonly network: Network;
  readonly clock: ProcessClock;
  /** How long a call may take, including the time to open its link. */
  readonly timeoutMs: number;
}

/**
 * Forwards requests on keys over call links. The result is a plain object, so that it can be spread
 * into a ForwardPort.
 */
export function linkedForward(options: CallerOptions): KeyForward {
  const { node, clock, timeoutMs } = options;
  /** The link that takes new calls, by address. */
  const links = new Map<string, OutgoingCalls>();
  let isClosed = false;
  node.reachability.checkCallLink = (address) => {
    if (!isClosed) links.getOrInsertComputed(address, dial).check();
  };

  function dial(address: string): OutgoingCalls {
    // Unlike a replication message, a call does not name its group. The `hello` therefore carries
    // the ID of the group or cluster.
    return new OutgoingCalls({
      ...options,
      address,
      hello: { ...node.hello, purpose: "calls", clusterId: node.storeId },
      builds: node.builds,
      greeted(peer, handshakeMs) {
        node.builds.met(address, peer);
        node.reachability.noteHandshake(address, handshakeMs);
      },
      responded: (peer) => node.reachability.reached(address, peer),
      retired: () => links.delete(address),
      failed: () => node.reachability.suspect(address),
    });
  }

  function call<Q, A>(to: string, method: Method<Q, A>, request: Q, sender?: CallSender) {
    const madeAtMs = clock.nowMs();
    const link = links.getOrInsertComputed(to, dial);
    const deadlineMs = clock.longWork.sharedClock.at(madeAtMs) + timeoutMs;
    return new Promise<Sent<A>>((resolve) => {
      const made = { method, request, sender, madeAtMs, deadlineMs, isWithdrawn: false, resolve };
      link.add(made as Call);
      if (isClosed) link.retire();
    });
  }

  return {
    execute(to, transaction, sender) {
      const sending = call(to, EXECUTE, transaction, sender);
      retainValues(transaction, sending);
      return sending;
    },
    settle: (to, request) => call(to, SETTLE, request),
    read: (to, key, level) => call(to, READ, { key, level }),
    block(to, wait) {
      const link = links.getOrInsertComputed(to, dial);
      const forwarded = link.block(wait);
      if (isClosed) link.retire();
      return forwarded;
    },
    confirm(to, receipt) {
      if (!isClosed) links.getOrInsertComputed(to, dial).confirm(receipt);
    },
    /** Closes each link once its calls are finished. A stopping node's last requests still work. */
    close() {
      isClosed = true;
      for (const link of links.values()) link.retire();
    },
  };
}

/**
 * A call is encoded only when its link is ready. By then, a retry at a new leader may have
 * succeeded, after which the request no longer keeps its large values from being freed.
 */
function retainValues({ operations }: Transaction, sending: Promise<unknown>): void {
  for (const operation of operations) {
    if (operation.do !== "put" || typeof operation.value === "string") continue;
    const { value } = operation;
    value.retain();
    void sending.then(() => value.release());
  }
}
