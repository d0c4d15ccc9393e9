/**
 * Empties a removed node that a leader has added again, so that it joins like any new node; see
 * "A removed member returns" in ../membership/DESIGN.md.
 */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { LeadMessage } from "../../contracts/protocol/messages.ts";
import { hasNeverVoted, isRemoved, memberAt } from "../../entries/group/membership.ts";
import type { Link } from "../../links/network.ts";
import { hasOutlivedRemoval } from "../membership/removal-reports.ts";
import { hasMoved } from "../membership/roster.ts";
import { see } from "../votes.ts";
import type { ReadmissionHost } from "./hosts.ts";

export class Readmission {
  readonly #state: ReadmissionHost;
  readonly #sendState: (link: Link, epoch: number) => void;
  /**
   * The leader's `lead` message. It is held until this node has saved the writes that it has and
   * the group has lost, if there are any.
   */
  #waiting: { readonly link: Link; readonly message: LeadMessage } | undefined;

  constructor(state: ReadmissionHost, sendState: (link: Link, epoch: number) => void) {
    this.#state = state;
    this.#sendState = sendState;
  }

  /** Whether a leader waits for this node to drop its data. */
  get isPending(): boolean {
    return this.#waiting !== undefined;
  }

  /**
   * Whether this `lead` message shows that this node, which was removed, has been added to its
   * group again. The node may then drop its old data. That is safe because a leader contacts a new
   * member only after the entry that adds it has committed.
   */
  isOffered(message: LeadMessage): boolean {
    const { membership, slot } = message;
    const { record, kept, options } = this.#state;
    const member = membership && memberAt(membership, slot);
    if (kept.epoch === 0 || !options.durable || !isRemoved(membership, record.slot)) return false;
    if (member?.isAutomatic && this.#hasGoneOn(message)) return false;
    // Check that the `lead` is meant for this node, because another member's host name may resolve
    // to this node.
    const isOwn = member && hasNeverVoted(member) && !hasMoved(member.address, options.address);
    return isOwn === true || INJECTED_BUG === "return-unadmitted";
  }

  /** Whether this node has led or confirmed writes, perhaps while that leader was switched off. */
  #hasGoneOn({ epoch, history = [], forcedEpoch, positions }: LeadMessage): boolean {
    const group = { epoch, history, forcedEpoch, positions: positions?.members ?? [] };
    return hasOutlivedRemoval(this.#state.voteState, group);
  }

  /**
   * Begins the readmission. The leader gets no reply yet, because it would reject a node that
   * reports its old slot.
   */
  accept(link: Link, message: LeadMessage): void {
    const state = this.#state;
    // Stop following, so that entries from an earlier link of the same leader can't change the data
    // while it is being saved.
    state.follower.unfollow();
    state.roster.hear(message.membership);
    state.roster.hasHeardOfRemoval = true;
    state.update(see(state.record, message.epoch));
    this.#waiting = { link, message };
    state.schedule();
  }

  /** Empties the node once any lost writes are saved. Called right before each turn is stored. */
  continue(): void {
    if (this.#waiting === undefined) return;
    const state = this.#state;
    const { link, message } = this.#waiting;
    const { epoch, history = [], forcedEpoch, membership } = message;
    const isOffered = state.leader === undefined && this.isOffered(message);
    const mayDrop = () => state.lostWrites.mayDrop({ epoch, history, forcedEpoch });
    const keepsData = isOffered && INJECTED_BUG !== "return-unsaved" && !mayDrop();
    if (keepsData && state.lostWrites.failure === undefined) return;
    this.#waiting = undefined;
    if (keepsData) {
      // Report the old slot. The leader then rejects this node, reports that, and tries again.
      state.afterwards(() => this.#sendState(link, epoch));
      return;
    }
    if (isOffered) {
      state.roster.led(membership);
      state.startOver(membership?.members.map(({ address }) => address) ?? []);
      state.options.logger.info("member.returned", { slot: message.slot });
      state.afterwards(() => state.options.returned());
    }
    // Close the link, so that the leader reconnects and sends `lead` again.
    state.afterwards(() => link.close("this node has been added again"));
  }
}
