/**
 * Forwards requests on keys over call links: one for each node, opened when it is first needed. It
 * is separate from the replication link, so that large answers never delay a heartbeat.
 */

import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { ForwardedWait, KeyForward, Sender, Sent } from "../../contracts/forward-port.ts";
import { hasBinaryKey } from "../../contracts/keys.ts";
import { LEVEL_PENDING, OLD_PROTOCOL } from "../../contracts/protocol.ts";
import type { Receipt } from "../../contracts/retry-slot.ts";
import type { FoundEntry, ReadLevel } from "../../contracts/service.ts";
import type {
  InDoubtRequest,
  Settled,
  Transaction,
  TransactionAnswer,
} from "../../contracts/transaction.ts";
import { keysIn } from "../../contracts/transaction.ts";
import type { Wait } from "../../contracts/wait.ts";
import { binaryKeysNeedUpgrade } from "../../engine/legacy/old-features.ts";
import { helloFor } from "../../links/builds.ts";
import type { Network } from "../../links/network.ts";
import type { Node } from "../../replication/node.ts";
import { EXECUTE, type Method, READ, SETTLE } from "./methods.ts";
import { type Call, OutgoingCalls } from "./outgoing-calls.ts";

/** How long a node is assumed to still speak protocol 3. It is probably about to be upgraded. */
export const OLD_FOR_MS = 5_000;

export interface CallerOptions {
  readonly node: Pick<Node, "hello" | "builds">;
  readonly network: Network;
  readonly clock: ProcessClock;
  /** How long a call may take, including the time to open its link. */
  readonly timeoutMs: number;
  /** Reaches the nodes that speak protocol 3. */
  readonly fallback: KeyForward;
}

export class Caller implements KeyForward {
  readonly #options: CallerOptions;
  /** The link that takes new calls, by address. */
  readonly #links = new Map<string, OutgoingCalls>();
  /** When to check again whether a node speaks protocol 3, by address. */
  readonly #oldUntilMs = new Map<string, number>();
  #closed = false;

  constructor(options: CallerOptions) {
    this.#options = options;
  }

  execute(to: string, transaction: Transaction, sender?: Sender): Promise<Sent<TransactionAnswer>> {
    if (this.#isUpgrading && hasBinaryKey(keysIn(transaction))) return this.#refuseKey();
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
    if (this.#isUpgrading && hasBinaryKey([request.key])) return this.#refuseKey();
    return this.#call(to, SETTLE, request);
  }

  read(to: string, key: string, level: ReadLevel): Promise<Sent<FoundEntry | undefined>> {
    if (this.#isUpgrading && hasBinaryKey([key])) return this.#refuseKey();
    return this.#call(to, READ, { key, level });
  }

  /** Closes each link once its calls are finished. A stopping node's last requests still work. */
  close(): void {
    this.#closed = true;
    for (const link of this.#links.values()) link.retire();
  }

  get #isUpgrading(): boolean {
    return this.#options.node.builds.featureLevel < 2;
  }

  /** An earlier release would close the link, and so fail the calls of other clients. */
  async #refuseKey(): Promise<Sent<never>> {
    const { node, clock } = this.#options;
    const error = node.builds.isLevelPending(clock) ? LEVEL_PENDING : binaryKeysNeedUpgrade();
    return { kind: "error", error };
  }

  #call<Q, A>(to: string, method: Method<Q, A>, request: Q, sender?: Sender): Promise<Sent<A>> {
    const { clock, fallback, timeoutMs } = this.#options;
    const madeAtMs = clock.nowMs();
    const open = this.#links.get(to);
    if (open === undefined && this.#isOld(to, madeAtMs)) {
      return method.forward(fallback, to, request);
    }
    const link = open ?? this.#dial(to);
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

  /** Without another link to the node, only a new `hello` can show that it has been upgraded. */
  #isOld(address: string, nowMs: number): boolean {
    const untilMs = this.#oldUntilMs.get(address) ?? nowMs + OLD_FOR_MS;
    const isOld = this.#options.node.builds.protocolOf(address) === OLD_PROTOCOL && nowMs < untilMs;
    if (isOld) this.#oldUntilMs.set(address, untilMs);
    else this.#oldUntilMs.delete(address);
    return isOld;
  }

  #dial(address: string): OutgoingCalls {
    const { node, network, clock, timeoutMs, fallback } = this.#options;
    const link = new OutgoingCalls({
      address,
      network,
      clock,
      timeoutMs,
      hello: helloFor("calls", node.hello),
      greeted: (peer) => node.builds.met(address, peer),
      fallBack: ({ method, request }) => method.forward(fallback, address, request),
      retired: () => this.#links.delete(address),
    });
    this.#links.set(address, link);
    return link;
  }
}
