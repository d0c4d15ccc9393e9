/**
 * What a node has heard from the nodes that it has asked outside an election. Only
 * MembershipCheck changes it; the node's standing and its pre-vote consult it. This file is pure.
 *
 * An empty node needs that to find a group that its settings may not name. After membership
 * changes, the nodes in MEMBERS or FOLLOWERS can all be empty or gone while the group runs
 * elsewhere. Going by their replies alone, this node would bootstrap a second group.
 */

import type { StateMessage } from "../../contracts/protocol/messages.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import { MEMBERS_MAX } from "../../entries/group/membership.ts";

/** The sightings as everyone but MembershipCheck sees them. */
export type Heard = Readonly<Omit<Sightings, "replies" | "follow" | "saw" | "lost" | "clear">> & {
  readonly replies: ReadonlyMap<string, StateMessage>;
};

export class Sightings {
  /**
   * True during the first seconds of the process, while the node waits for members to connect. A
   * member that keeps dialing this address may not have made its next attempt yet.
   */
  listening = false;
  /** Whether the node has had no leader for longer than a restart or a move of a member takes. */
  isOverdue = false;
  /** The latest reply of each connected node, by address. */
  readonly replies = new Map<string, StateMessage>();
  /** Advice, while an empty node's directory holds data that a new, empty group would hide. */
  unloadedData: string | undefined;
  /** If another process advertises this empty node's ADDRESS, an address that reaches this node. */
  takenAlias: string | undefined;
  readonly #leads = new Set<string>();
  readonly #holders = new Set<string>();

  /** The nodes that are worth asking, besides those in the settings. */
  get leads(): readonly string[] {
    return [...this.#leads];
  }

  /** A connected node that holds the data of a group whose members have changed, if any. */
  get witness(): string | undefined {
    return [...this.#holders][0];
  }

  /** Adds an address to the nodes that are worth asking. Returns true if it was added. */
  follow(address: string): boolean {
    const isNew = !this.#leads.has(address) && this.#leads.size < 2 * MEMBERS_MAX;
    if (isNew) this.#leads.add(address);
    return isNew;
  }

  /** On an empty node, notes whether the node at this address is a `witness`. */
  saw(address: string, voteState: VoteState): void {
    const { membership } = voteState.quorum;
    if (voteState.empty || membership === undefined) {
      this.#holders.delete(address);
      return;
    }
    this.#holders.add(address);
    // Remember the members' addresses, which stay useful if the replying node leaves or is emptied.
    for (const member of membership.members) this.follow(member.address);
  }

  /** Called when the link to this address closes. */
  lost(address: string): void {
    this.replies.delete(address);
    this.#holders.delete(address);
  }

  /** Forgets all sightings, because this node has found its group. */
  clear(): void {
    this.listening = false;
    this.isOverdue = false;
    this.#leads.clear();
    this.#holders.clear();
  }
}
