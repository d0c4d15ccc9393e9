/**
 * The links that other nodes open to this one. After the handshake, each message is routed to its
 * group, unless the link is a call or topic link and is handed over. Outgoing links are in
 * links/peer-connection.ts.
 */

import { isSamePlace } from "#base/endpoints/loopback.ts";
import type { LongWork } from "#base/scheduling/long-work.ts";
import { named } from "#base/text/terms.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { outsideCluster } from "../../contracts/protocol/assignment.ts";
import type { DiskStatus } from "../../contracts/protocol/disk.ts";
import {
  type HelloMessage,
  isAnswer,
  type LinkPurpose,
  type PeerMessage,
} from "../../contracts/protocol/messages.ts";
import { FEATURE_LEVEL_MIN, hasOldLevel } from "../../contracts/protocol/protocol.ts";
import { answerToProbe, isProbe } from "../../links/mtu-probe.ts";
import type { Link, LinkEvents } from "../../links/network.ts";
import type { ConnectionParts } from "../../links/peer-connection.ts";
import type { Group } from "../group/group.ts";

/** The messages that follow the handshake. */
type FromPeer = Exclude<PeerMessage, { type: "hello" | "refuse" | "calls" }>;

/**
 * Used as the time of a leader's last message once that leader has sent `leave`. The leader then
 * counts as silent for long enough, so followers need not wait.
 */
const LEFT = Number.NEGATIVE_INFINITY;

/**
 * How long a leader below FEATURE_LEVEL_MIN keeps its link before it is refused. It raises its
 * level only while all members are connected, so a new group of mixed releases needs that time.
 */
const OLD_LEVEL_WAIT_MS = 5_000;

interface InboundLink {
  readonly link: Link;
  /** The peer's `hello`; undefined until it arrives. */
  hello: HelloMessage | undefined;
  lastHeardMs: number;
  /** Whether part of a large message has arrived since the last tick. */
  hasTransferred?: boolean;
  /** The peer's disk, from its last ping. */
  disk?: DiskStatus | undefined;
  /** Set once the link has been handed over as a call or topic link. */
  callee?: LinkEvents | undefined;
  /** When the peer named too low a feature level. Its groups' messages are ignored from then on. */
  oldLevelAtMs?: number;
}

type HandedOver = Exclude<LinkPurpose, "replication">;

/**
 * For each link purpose (calls or topics), the function that takes over such a link. The function
 * returns undefined to refuse the link.
 */
export type LinkAcceptors = {
  [Purpose in HandedOver]?: (link: Link, from: HelloMessage) => LinkEvents | undefined;
};

export interface InboundLinksOptions extends Required<Omit<ConnectionParts, "network" | "random">> {
  /** A live view of this node's groups, by number. */
  readonly groups: ReadonlyMap<number, Group>;
  /**
   * Called when this node loses a group's leader. If the link closed, `reason` says why. If the
   * leader sent a `leave` message instead, `reason` is undefined.
   */
  leaderLost(leader: HelloMessage, reason: string | undefined): void;
  /** Called when the link of a candidate that has this node's vote closes. */
  candidateLost(address: string): void;
  /** Called with the address of each node that opens a link. */
  dialed(address: string): void;
  /** Returns the ID of this node's partitioned cluster or group, once it has joined one. */
  storeId(): string | undefined;
  readonly acceptors: LinkAcceptors;
}

export class InboundLinks {
  readonly #options: InboundLinksOptions;
  readonly #work: LongWork;
  readonly #inbound = new Set<InboundLink>();

  constructor(options: InboundLinksOptions) {
    this.#options = options;
    this.#work = options.clock.longWork;
  }

  accept(link: Link): LinkEvents {
    const lastHeardMs = this.#work.ownClock.nowMs();
    const inbound: InboundLink = { link, hello: undefined, lastHeardMs };
    this.#inbound.add(inbound);
    return {
      message: (message) =>
        inbound.callee ? inbound.callee.message(message) : this.#message(inbound, message),
      transferring: () =>
        inbound.callee ? inbound.callee.transferring?.() : this.#transferring(inbound),
      closed: (reason) =>
        inbound.callee ? inbound.callee.closed(reason) : this.#closed(inbound, reason),
    };
  }

  /**
   * Closes the links whose peer has been silent for too long or runs too old a release. The last
   * `unreadMs` do not count as silence, because this node may not have read its links in that time.
   */
  tick(unreadMs: number): void {
    const { groups, silenceMs } = this.#options;
    for (const inbound of this.#inbound) {
      const { link, hello } = inbound;
      if (this.#silentMs(inbound) - unreadMs > silenceMs) {
        link.close(`silent for more than ${silenceMs} ms`);
      } else if (hello !== undefined && this.#rejectsOutdated(link, hello)) {
        link.close("the peer runs an older kvnode");
      } else if (hello && inbound.oldLevelAtMs !== undefined) {
        this.#rejectOldLevel(link, hello, inbound.oldLevelAtMs);
      } else if (hello && (inbound.hasTransferred || this.#work.isWorking(hello.instance))) {
        for (const group of groups.values()) group.roles.peerWorks(link);
      }
      if (inbound.hasTransferred) {
        for (const { barriers, roles } of groups.values()) {
          barriers.delayed(link);
          roles.candidate?.delayed(link);
        }
      }
      inbound.hasTransferred = false;
    }
  }

  /** Returns the time of the last sign of life from this link's peer, on `ownClock`. */
  aliveAtMs(link: Link): number {
    const inbound = this.#inbound.values().find((each) => each.link === link);
    return this.#work.aliveAtMs(inbound?.hello?.instance, inbound?.lastHeardMs ?? LEFT);
  }

  /**
   * Returns the disk status of the node at this address, if it is connected and has reported one.
   */
  diskOf(address: string): DiskStatus | undefined {
    return [...this.#inbound].findLast(({ hello }) => hello?.address === address)?.disk;
  }

  /** Whether part of a large message has arrived on any link since the last tick. */
  get isBusy(): boolean {
    return this.#inbound.values().some(({ hasTransferred }) => hasTransferred);
  }

  /** The `hello` of each node that has a link open to this one. */
  get dialers(): HelloMessage[] {
    return [...this.#inbound].flatMap(({ hello }) => hello ?? []);
  }

  stop(): void {
    for (const { link } of this.#inbound) {
      link.close("this node is stopping");
    }
  }

  #heard(inbound: InboundLink): void {
    inbound.lastHeardMs = this.#work.ownClock.nowMs();
    this.#options.heard?.(inbound.lastHeardMs);
  }

  /**
   * Counts part of a large message as a sign of life, but only after the peer's `hello`. Otherwise
   * a dialer could keep the link open forever without introducing itself.
   */
  #transferring(inbound: InboundLink): void {
    if (inbound.hello === undefined) return;
    inbound.hasTransferred = true;
    this.#heard(inbound);
  }

  #message(inbound: InboundLink, message: PeerMessage): void {
    this.#heard(inbound);
    const { link, hello } = inbound;
    if (message.type === "hello" && hello !== undefined) {
      link.close("received a second hello on the same link");
    } else if (message.type === "hello") {
      this.#onHello(inbound, message);
    } else if (message.type === "refuse") {
      link.close(`refused: ${message.reason}`);
    } else if (hello !== undefined && message.type !== "calls") {
      this.#fromPeer(inbound, hello, message);
    }
  }

  #onHello(inbound: InboundLink, hello: HelloMessage): void {
    const { hello: own, logger } = this.#options;
    if (hello.cluster !== own.cluster) {
      const reason =
        `${own.node} belongs to cluster "${own.cluster}", not to "${hello.cluster}"; check ` +
        `${named("CLUSTER")}`;
      inbound.link.send({ type: "refuse", reason });
      return;
    }
    // Compare the cluster IDs, because two different clusters or groups may have the same name, the
    // same secret and the same node IDs.
    if (hello.clusterId !== undefined && hello.clusterId !== this.#options.storeId()) {
      inbound.link.send({ type: "refuse", reason: outsideCluster(own.node) });
      return;
    }
    if (this.#rejectsOutdated(inbound.link, hello)) {
      return;
    }
    if (hello.purpose !== "replication") {
      this.#handOver(inbound, hello, hello.purpose);
      return;
    }
    inbound.hello = hello;
    this.#options.builds.met(hello.address, hello);
    inbound.link.send(own);
    logger.info("peer.connected", { peer: hello.node, address: hello.address });
    this.#options.dialed(hello.address);
    const { instance, address } = own;
    if (hello.instance !== instance && isSamePlace(hello.address, address)) {
      const reason =
        `${hello.node} advertises ${address}, which is this node's address; set ` +
        `${named("ADDRESS")} on ${hello.node}`;
      logger.warn("address.misleading", { reason });
    }
  }

  /**
   * Passes a call or topic link to its acceptor. Such links come and go with the load and may be
   * idle, so they are not logged or checked for silence.
   */
  #handOver(inbound: InboundLink, hello: HelloMessage, purpose: HandedOver): void {
    const { link } = inbound;
    inbound.callee = this.#options.acceptors[purpose]?.(link, hello);
    if (inbound.callee === undefined) {
      link.close("this node does not accept such a link now");
      return;
    }
    this.#inbound.delete(inbound);
    link.send(this.#options.hello);
  }

  /** Refuses the link and returns true if the peer is too old. The peer then closes it. */
  #rejectsOutdated(link: Link, hello: HelloMessage): boolean {
    const { builds } = this.#options;
    const reason = builds.rejectionOf(hello);
    if (reason === undefined) return false;
    builds.rejected(hello.address, hello, reason);
    link.send({ type: "refuse", reason });
    return true;
  }

  /** Stops following a leader that has named too low a level, but keeps its link for now. */
  #leaveOldLevel(inbound: InboundLink): void {
    inbound.oldLevelAtMs = this.#work.ownClock.nowMs();
    for (const group of this.#options.groups.values()) group.linkClosed(inbound.link, LEFT);
  }

  /** Shows why this node does not follow that leader, and refuses it once its time is up. */
  #rejectOldLevel(link: Link, hello: HelloMessage, sinceMs: number): void {
    const reason = hasOldLevel(hello.node);
    this.#options.builds.rejected(hello.address, hello, reason);
    if (this.#work.ownClock.nowMs() - sinceMs < OLD_LEVEL_WAIT_MS) return;
    link.send({ type: "refuse", reason });
    link.close(reason);
  }

  #fromPeer(inbound: InboundLink, hello: HelloMessage, message: FromPeer): void {
    const { groups, logger, disk, builds } = this.#options;
    const { link } = inbound;
    if (message.type === "ping") {
      inbound.disk = message.disk;
      link.send({ type: "pong", receivedBytes: link.receivedBytes, disk: disk.status });
    } else if (isProbe(message)) {
      link.send(answerToProbe(message));
    } else if (message.type === "leave") {
      const { group } = message;
      if (groups.get(group)?.linkClosed(link, LEFT)) this.#options.leaderLost(hello, undefined);
      logger.debug("leader.left", { leader: hello.node, group });
    } else if (inbound.oldLevelAtMs !== undefined) {
      // This node has ignored some of the leader's messages, so the two must start over.
      const hasRisen = message.type === "level" && message.featureLevel >= FEATURE_LEVEL_MIN;
      if (hasRisen) link.close("the feature level has risen");
    } else if (message.type === "level" && message.featureLevel < FEATURE_LEVEL_MIN) {
      if (builds.level.known < FEATURE_LEVEL_MIN) this.#leaveOldLevel(inbound);
    } else if (message.type !== "pong" && !isAnswer(message)) {
      groups.get(message.group)?.message(link, hello.address, message);
    }
  }

  #silentMs({ hello, lastHeardMs }: InboundLink): number {
    const aliveAtMs = this.#work.aliveAtMs(hello?.instance, lastHeardMs);
    if (INJECTED_BUG === "busy-unaware") return this.#work.ownClock.nowMs() - aliveAtMs;
    return this.#work.silentMs(aliveAtMs);
  }

  #closed(inbound: InboundLink, reason: string): void {
    this.#inbound.delete(inbound);
    const { link, hello } = inbound;
    const aliveAtMs = this.#work.ownClock.nowMs() - this.#silentMs(inbound);
    let led = false;
    for (const group of this.#options.groups.values()) {
      led = group.linkClosed(link, aliveAtMs) || led;
    }
    if (led && hello !== undefined) {
      this.#options.leaderLost(hello, reason);
    } else if (hello && this.#options.groups.values().some(({ roles }) => roles.awaits(link))) {
      this.#options.candidateLost(hello.address);
    }
  }
}
