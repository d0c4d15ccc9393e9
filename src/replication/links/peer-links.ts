/**
 * The links from a leader or candidate to all other members, by their *index*: the order of the
 * members without this node. A leader's learners come behind them.
 */
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type { Member } from "../members.ts";
import type { Builds } from "./builds.ts";
import type { LinkPool } from "./link-pool.ts";
import { PeerLink, type PeerLinksEvents } from "./peer-link.ts";

export interface PeerLinksOptions {
  readonly group: number;
  readonly members: readonly Member[];
  /** This node's own place among them. */
  readonly slot: number;
  readonly pool: LinkPool;
  readonly events: PeerLinksEvents;
}

export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #peers: PeerLink[] = [];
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

  /** All links by index. A removed one stays at its place and is never connected. */
  get peers(): readonly PeerLink[] {
    return this.#peers;
  }

  /** What is known of the builds of other nodes. */
  get builds(): Builds {
    return this.#options.pool.builds;
  }

  /**
   * Begins to use the connections. Peers whose connection is up already are `connected` at once;
   * `peerUp` is called for all others.
   */
  start(): void {
    this.#started = true;
    for (let index = 0; index < this.#peers.length; index++) {
      this.#startPeer(index);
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

  /** Adds a peer and returns its index. As with `start`, it may be connected already. */
  add(member: Member): number {
    const index = this.#peers.length;
    const { group, pool, events } = this.#options;
    const rejectsWrongNode = this.#rejectsWrongNode;
    const peer = new PeerLink({ member, group, index, pool, events, rejectsWrongNode });
    this.#peers.push(peer);
    this.#indexes.set(member.slot, index);
    if (this.#started) {
      this.#startPeer(index);
    }
    return index;
  }

  /** Gives up the peer with this index; nothing is told of it from now on. */
  remove(index: number): void {
    const peer = this.#peers[index];
    peer?.stop();
    if (peer !== undefined && this.#indexes.get(peer.slot) === index) {
      this.#indexes.delete(peer.slot);
    }
  }

  /** The place of a peer among all members; -1 if there is no such peer. */
  slotOf(index: number): number {
    return this.#peers[index]?.slot ?? -1;
  }

  /** The index of the peer at this place; -1 for this node's own, and where there is none. */
  indexOf(slot: number): number {
    return this.#indexes.get(slot) ?? -1;
  }

  /** The link to the member at this place; undefined for this node's own. */
  at(slot: number): PeerLink | undefined {
    return this.#peers[this.indexOf(slot)];
  }

  #startPeer(index: number): void {
    const peer = this.#peers[index];
    peer?.start();
    if (peer?.connected) {
      this.#rejectsWrongNode(index);
    }
  }

  /** True, and the peer is sent away, if it is not the worker that was meant, or a twin. */
  readonly #rejectsWrongNode = (index: number): boolean => {
    const peer = this.#peers[index];
    const worker = peer?.worker;
    const found = peer?.peer?.node;
    if (worker === undefined || found === worker || INJECTED_BUG === "by-address") {
      return this.#rejectsDuplicate(index);
    }
    peer?.reject(`${peer.address} leads to ${found}, not to ${worker}; correct where it leads`);
    this.#options.pool.check(peer?.address ?? "");
    return true;
  };

  /** True, and the peer is sent away, if another address leads to the same node: it counts once. */
  #rejectsDuplicate(index: number): boolean {
    const own = this.#options.pool.hello;
    const peer = this.#peers[index];
    const instance = peer?.peer?.instance;
    const duplicate = this.#peers.find(
      (other) => other !== peer && other.connected && other.peer?.instance === instance,
    );
    const address = instance === own.instance ? own.address : duplicate?.address;
    if (peer === undefined || address === undefined) {
      return false;
    }
    peer.reject(
      `${peer.address} leads to ${peer.peer?.node}, as ${address} does, and it counts once; ` +
        "correct where these names lead, or list it once in FOLLOWERS",
    );
    for (const name of [peer.address, address]) {
      this.#options.pool.check(name);
    }
    return true;
  }
}
