/** A caller and a callee on the in-memory network, with a service that the test controls. */

import { type Logger, silentLogger } from "#base/logging/log.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { Transaction, TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import { createEngine } from "#core/engine/engine.ts";
import type { Link, Network } from "#core/links/network.ts";
import { Node } from "#core/replication/node/node.ts";
import { Callee } from "#core/routing/calls/callee.ts";
import { linkedForward } from "#core/routing/calls/caller.ts";
import type { CalledService } from "#core/routing/calls/methods.ts";
import { settingsOf } from "../../../../support/in-process/node-settings.ts";
import { VirtualWorld } from "../../../../support/in-process/virtual-world.ts";

export const TO = "http://callee";
export const TIMEOUT_MS = 2_500;
export const MAX_VALUE_BYTES = 32 * 1024 * 1024;
export const DONE: TransactionAnswer = { version: null, results: [], acks: 1, required: 1 };

export function put(key: string, value = "1"): Transaction {
  return { conditions: [], operations: [{ do: "put", key, value }] };
}

export class CallWorld extends VirtualWorld {
  /** The keys of the transactions that reached the service, in order. */
  readonly ran: string[] = [];
  readonly events: string[] = [];
  /** What the caller's links have received, and how many were dialed and are open. */
  readonly received: PeerMessage[] = [];
  dialed = 0;
  open = 0;
  lastLink: Link | undefined;
  /** Tells the caller that a large message has advanced on its last link. */
  transferring = () => {};
  /** Runs each transaction that reaches the callee. */
  serve: (transaction: Transaction) => Promise<TransactionAnswer> = async () => DONE;
  /** Starts each wait that reaches the callee. */
  block: CalledService["block"] = () => ({ answer: Promise.resolve(DONE), cancel() {} });
  readonly service: CalledService = {
    execute: (transaction) => {
      this.ran.push(keyOf(transaction));
      return this.serve(transaction);
    },
    block: (wait) => this.block(wait),
    settle: async () => ({ outcome: "void" }),
    readLocal: () => undefined,
    readLinearizable: async () => undefined,
  };
  readonly node = this.#createNode("caller");
  readonly caller = linkedForward({
    node: this.node,
    clock: this.clock,
    timeoutMs: TIMEOUT_MS,
    network: this.#watchedNetwork(),
  });

  constructor() {
    super(10_000);
  }

  /** Starts a node that listens at TO, replacing any earlier one. */
  startCallee(name = "callee"): Callee {
    const node = this.#createNode(name);
    const { service, clock } = this;
    const logger = this.#logger();
    const callee = new Callee({ node, service, clock, logger, maxValueBytes: MAX_VALUE_BYTES });
    this.network.listen(TO, node.accept);
    node.start();
    return callee;
  }

  /** Forwards a put of this key, and returns the kind of its result. */
  async kindOf(key: string): Promise<string> {
    return (await this.outcome(this.caller.execute(TO, put(key)))).kind;
  }

  #createNode(nodeId: string): Node {
    return new Node({
      ...this.partsOf(nodeId),
      settings: { ...settingsOf(nodeId), role: "follower", followers: [] },
      createEngine,
      logger: this.#logger(),
    });
  }

  #logger(): Logger {
    const note = (event: string) => void this.events.push(event);
    return { ...silentLogger, info: note, error: note };
  }

  #watchedNetwork(): Network {
    const connect: Network["connect"] = (address, events): Link => {
      this.dialed += 1;
      this.open += 1;
      this.transferring = () => events.transferring?.();
      this.lastLink = this.network.connect(address, {
        opened: (link) => events.opened(link),
        message: (message) => {
          this.received.push(message);
          events.message(message);
        },
        closed: (reason) => {
          this.open -= 1;
          events.closed(reason);
        },
      });
      return this.lastLink;
    };
    return { connect };
  }
}

export function keyOf({ operations }: Transaction): string {
  return operations[0]?.key ?? "";
}
