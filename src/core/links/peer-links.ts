/**
 * The links from a leader or candidate to all other members. Each has an *index*, its position in
 * the member list without this node. A leader's learners come after the members.
 */

import { named } from "#base/text/terms.ts";
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { Builds } from "./builds.ts";
import type { LinkPool } from "./link-pool.ts";
import { type Member, PeerLink, type PeerLinksEvents } from "./peer-link.ts";

export interface PeerLinksOptions {
  readonly group: number;
  readonly members: readonly Member[];
  /** This node's slot. */
  readonly slot: number;
  readonly pool: LinkPool;
  readonly events: PeerLinksEvents;
}

export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #peers: PeerLink[] = [];
  /** All links by index. A removed link keeps its position and is never connected. */
  readonly peers: readonly PeerLink[] = this.#peers;
  readonly #indexes = new Map<number, number>();
  #started = false;

  constructor(options: PeerLinksOptions) {
    this.#options = options;
    for (const member of options.members) {
      if (member.slot !== options.slot) {
        this.add(member);
      }
    }
  }

  get builds(): Builds {
    return this.#options.pool.parts.builds;
  }

  /**
   * Subscribes to the connections. Peers whose connection is already up are `connected`
   * immediately; `peerUp` is called for the others when they connect.
   */
  start(): void {
    this.#started = true;
    for (const peer of this.#peers) {
      this.#startPeer(peer);
    }
  }

  stop(): void {
    this.#started = false;
    for (const peer of this.#peers) {
      peer.stop();
    }
  }

  checkSilence(): void {
    for (const peer of this.#peers) {
      peer.checkSilence();
    }
  }

  /** Adds a peer and returns its index. As with `start`, it may already be connected. */
  add(member: Member): number {
    const index = this.#peers.length;
    const { group, pool, events } = this.#options;
    const rejectsWrongNode = this.#rejectsWrongNode;
    const peer = new PeerLink({ member, group, index, pool, events, rejectsWrongNode });
    this.#peers.push(peer);
    this.#indexes.set(member.slot, index);
    if (this.#started) {
      this.#startPeer(peer);
    }
    return index;
  }

  /** Removes the peer with this index. The group gets no further callbacks for it. */
  remove(index: number): void {
    const peer = this.#peers[index];
    peer?.stop();
    if (peer !== undefined && this.#indexes.get(peer.slot) === index) {
      this.#indexes.delete(peer.slot);
    }
  }

  /** Returns a peer's slot, or -1 if there is no such peer. */
  slotOf(index: number): number {
    return this.#peers[index]?.slot ?? -1;
  }

  /** Returns the index of the peer in this slot, or -1 for this node's own or an unknown slot. */
  indexOf(slot: number): number {
    return this.#indexes.get(slot) ?? -1;
  }

  /** Returns the link to the member in this slot, or undefined for this node's own. */
  at(slot: number): PeerLink | undefined {
    return this.#peers[this.indexOf(slot)];
  }

  #startPeer(peer: PeerLink): void {
    peer.start();
    if (peer.connected) {
      this.#rejectsWrongNode(peer);
    }
  }

  /** Rejects the peer and returns true if it is not the expected worker, or is a duplicate. */
  readonly #rejectsWrongNode = (peer: PeerLink): boolean => {
    const { worker } = peer;
    const found = peer.peer?.node;
    if (worker === undefined || found === worker || INJECTED_BUG === "by-address") {
      return this.#rejectsDuplicate(peer);
    }
    peer.reject(
      `${peer.address} points to ${found} instead of ${worker}; correct the address or its ` +
        "DNS entry",
    );
    this.#options.pool.check(peer.address);
    return true;
  };

  /**
   * Rejects the peer and returns true if another address points to the same node, because no node
   * may count twice.
   */
  #rejectsDuplicate(peer: PeerLink): boolean {
    const own = this.#options.pool.parts.hello;
    const instance = peer.peer?.instance;
    const duplicate = this.#peers.find(
      (other) => other !== peer && other.connected && other.peer?.instance === instance,
    );
    const address = instance === own.instance ? own.address : duplicate?.address;
    if (address === undefined) {
      return false;
    }
    peer.reject(
      `${peer.address} and ${address} both point to ${peer.peer?.node}, which counts only once; ` +
        `correct their DNS entries, or list the node only once in ${named("FOLLOWERS")}`,
    );
    for (const name of [peer.address, address]) {
      this.#options.pool.check(name);
    }
    return true;
  }
}
