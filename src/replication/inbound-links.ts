/**
 * The links that other nodes open to this one: they greet, and then what they say goes to the group
 * that it concerns. The other direction is links/peer-connection.ts.
 */

import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import { isSamePlace } from "../base/loopback.ts";
import type { Group } from "./group.ts";
import type { Builds } from "./links/builds.ts";
import { answerToProbe, isProbe } from "./links/mtu-probe.ts";
import type { Link, LinkEvents } from "./links/network.ts";
import { type HelloMessage, isAnswer, type PeerMessage } from "./messages.ts";

/** The messages that come after the greeting. */
type FromPeer = Exclude<PeerMessage, { type: "hello" | "refuse" }>;

/** A leader that says that it leads no more need not be waited for. */
const LEFT = Number.NEGATIVE_INFINITY;

interface InboundLink {
  readonly link: Link;
  /** Who is at the other end; undefined until it has greeted. */
  hello: HelloMessage | undefined;
  lastHeardMs: number;
}

export interface InboundLinksOptions {
  /** The greeting of this node. */
  readonly hello: HelloMessage;
  readonly builds: Builds;
  /** All groups of this node by their number, as they are at any time. */
  readonly groups: ReadonlyMap<number, Group>;
  /** How long another node may say nothing before it counts as gone. */
  readonly silenceMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when the link of a leader closes that a group of this node followed. */
  leaderLost(leader: string, reason: string): void;
}

export class InboundLinks {
  readonly #options: InboundLinksOptions;
  readonly #inbound = new Set<InboundLink>();

  constructor(options: InboundLinksOptions) {
    this.#options = options;
  }

  accept(link: Link): LinkEvents {
    const lastHeardMs = this.#options.clock.nowMs();
    const inbound: InboundLink = { link, hello: undefined, lastHeardMs };
    this.#inbound.add(inbound);
    return {
      message: (message) => this.#message(inbound, message),
      closed: (reason) => this.#closed(inbound, reason),
    };
  }

  /** Called now and then: closes the links on which nobody has spoken for too long. */
  tick(): void {
    const { clock, silenceMs } = this.#options;
    const latestMs = clock.nowMs() - silenceMs;
    for (const { link, lastHeardMs } of this.#inbound) {
      if (lastHeardMs < latestMs) {
        link.close(`silent for more than ${silenceMs} ms`);
      }
    }
  }

  stop(): void {
    for (const { link } of this.#inbound) {
      link.close("this node stops");
    }
  }

  #message(inbound: InboundLink, message: PeerMessage): void {
    inbound.lastHeardMs = this.#options.clock.nowMs();
    const { link, hello } = inbound;
    if (message.type === "hello" && hello !== undefined) {
      link.close("a second greeting on one link");
    } else if (message.type === "hello") {
      this.#onHello(inbound, message);
    } else if (message.type === "refuse") {
      link.close(`refused: ${message.reason}`);
    } else if (hello !== undefined) {
      this.#fromPeer(link, hello, message);
    }
  }

  #onHello(inbound: InboundLink, hello: HelloMessage): void {
    const { hello: own, logger } = this.#options;
    if (hello.cluster !== own.cluster) {
      const reason =
        `${own.node} belongs to cluster "${own.cluster}", not to "${hello.cluster}"; ` +
        "check CLUSTER";
      inbound.link.send({ type: "refuse", reason });
      return;
    }
    inbound.hello = hello;
    this.#options.builds.met(hello.address, hello);
    inbound.link.send(own);
    logger.info("peer.connected", { peer: hello.node, address: hello.address });
    const { instance, address } = own;
    if (hello.instance !== instance && isSamePlace(hello.address, address)) {
      const reason = `${hello.node} says it's at ${address}, where this node is: set ADDRESS there`;
      logger.warn("address.misleading", { reason });
    }
  }

  #fromPeer(link: Link, hello: HelloMessage, message: FromPeer): void {
    const { groups, logger } = this.#options;
    if (message.type === "ping") {
      link.send({ type: "pong", receivedBytes: link.receivedBytes });
    } else if (isProbe(message)) {
      link.send(answerToProbe(message));
    } else if (message.type === "leave") {
      const { group } = message;
      groups.get(group)?.linkClosed(link, LEFT);
      logger.debug("leader.left", { leader: hello.node, group });
    } else if (message.type !== "pong" && !isAnswer(message)) {
      groups.get(message.group)?.message(link, hello.address, message);
    }
  }

  #closed(inbound: InboundLink, reason: string): void {
    this.#inbound.delete(inbound);
    const { link, hello, lastHeardMs } = inbound;
    let led = false;
    for (const group of this.#options.groups.values()) {
      led ||= group.follower.leadership?.link === link;
      group.linkClosed(link, lastHeardMs);
    }
    if (led && hello !== undefined) {
      this.#options.leaderLost(hello.node, reason);
    }
  }
}
