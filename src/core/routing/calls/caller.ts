/**
 * Forwards requests on keys over call links: one for each node, opened when it is first needed. It
 * is separate from the replication link, so that large answers never delay a heartbeat.
 */

import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { ForwardedWait, KeyForward, Sender, Sent } from "../../contracts/forward-port.ts";
import type { Receipt } from "../../contracts/retry-slot.ts";
import type { FoundEntry, ReadLevel } from "../../contracts/service.ts";
import type {
  InDoubtRequest,
  Settled,
  Transaction,
  TransactionAnswer,
} from "../../contracts/transaction.ts";
import type { Wait } from "../../contracts/wait.ts";
import { helloFor } from "../../links/builds.ts";
import type { Network } from "../../links/network.ts";
import type { Node } from "../../replication/node.ts";
import { EXECUTE, type Method, READ, SETTLE } from "./methods.ts";
import { type Call, OutgoingCalls } from "./outgoing-calls.ts";

export interface CallerOptions {
  readonly node: Pick<Node, "hello" | "builds">;
  readonly network: Network;
  readonly clock: ProcessClock;
  /** How long a call may take, including the time to open its link. */
  readonly timeoutMs: number;
}

/** A Caller as a plain object, to be spread into a ForwardPort. */
export function linkedForward(options: CallerOptions): KeyForward {
  const caller = new Caller(options);
  return {
    execute: (to, transaction, sender) => caller.execute(to, transaction, sender),
    block: (to, wait) => caller.block(to, wait),
    confirm: (to, receipt) => caller.confirm(to, receipt),
    settle: (to, request) => caller.settle(to, request),
    read: (to, key, level) => caller.read(to, key, level),
    close: () => caller.close(),
  };
}

export class Caller implements KeyForward {
  readonly #options: CallerOptions;
  /** The link that takes new calls, by address. */
  readonly #links = new Map<string, OutgoingCalls>();
  #closed = false;

  constructor(options: CallerOptions) {
    this.#options = options;
  }

  execute(to: string, transaction: Transaction, sender?: Sender): Promise<Sent<TransactionAnswer>> {
    return this.#call(to, EXECUTE, transaction, sender);
  }

  block(to: string, wait: Wait): ForwardedWait {
    const link = this.#links.get(to) ?? this.#dial(to);
    const forwarded = link.block(wait);
    if (this.#closed) link.retire();
    return forwarded;
  }

  confirm(to: string, receipt: Receipt): void {
    if (!this.#closed) (this.#links.get(to) ?? this.#dial(to)).confirm(receipt);
  }

  settle(to: string, request: InDoubtRequest): Promise<Sent<Settled>> {
    return this.#call(to, SETTLE, request);
  }

  read(to: string, key: string, level: ReadLevel): Promise<Sent<FoundEntry | undefined>> {
    return this.#call(to, READ, { key, level });
  }

  /** Closes each link once its calls are finished. A stopping node's last requests still work. */
  close(): void {
    this.#closed = true;
    for (const link of this.#links.values()) link.retire();
  }

  #call<Q, A>(to: string, method: Method<Q, A>, request: Q, sender?: Sender): Promise<Sent<A>> {
    const { clock, timeoutMs } = this.#options;
    const madeAtMs = clock.nowMs();
    const link = this.#links.get(to) ?? this.#dial(to);
    const deadlineMs = clock.longWork.sharedClock.at(madeAtMs) + timeoutMs;
    return new Promise((resolve) => {
      link.add({
        method,
        request,
        sender,
        madeAtMs,
        deadlineMs,
        isWithdrawn: false,
        resolve,
      } as Call);
      if (this.#closed) link.retire();
    });
  }

  #dial(address: string): OutgoingCalls {
    const { node, network, clock, timeoutMs } = this.#options;
    const link = new OutgoingCalls({
      address,
      network,
      clock,
      timeoutMs,
      hello: helloFor("calls", node.hello),
      greeted: (peer) => node.builds.met(address, peer),
      retired: () => this.#links.delete(address),
    });
    this.#links.set(address, link);
    return link;
  }
}
