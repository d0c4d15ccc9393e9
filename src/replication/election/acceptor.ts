/**
 * The other side of a takeover, and of being led: what a member answers to those who lead or want
 * to. It says what it knows, promises, notes, gives what it holds, follows, and refuses what is
 * older than its promise. Whatever it answers is stored first.
 */

import type { GroupIdentity } from "../../api/group-record.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { generationOf } from "../../entries/epoch.ts";
import type { FlowMessage } from "../follower/group-follower.ts";
import type { GroupState } from "../group-state.ts";
import type { Link } from "../links/network.ts";
import { ownSlot } from "../members.ts";
import type {
  DialerMessage,
  FetchMessage,
  LeadMessage,
  PreVoteMessage,
  RecordIncarnationMessage,
  RequestVoteMessage,
} from "../messages.ts";
import type { Roles } from "./roles.ts";
import { grantVote, see, withIncarnationRecords } from "./votes.ts";

/** About how many UTF-16 units of text one page for a candidate carries. */
const PAGE_BUDGET = 256 * 1024;

export class Acceptor {
  readonly #state: GroupState;
  readonly #roles: Roles;
  #leaderAddress: string | null = null;
  /** Links about which the log has been told: a peer can't fill it by repeating itself. */
  readonly #loggedLinks = new WeakSet<Link>();
  /** What the leader has sent in this turn. */
  #inbox: { readonly link: Link; readonly message: FlowMessage }[] = [];

  constructor(state: GroupState, roles: Roles) {
    this.#state = state;
    this.#roles = roles;
  }

  /** URL of the leader that this node hears or last heard. */
  get leaderAddress(): string | null {
    return this.#leaderAddress;
  }

  message(link: Link, address: string, message: DialerMessage): void {
    switch (message.type) {
      case "preVote":
        this.#onPreVote(link, message);
        return;
      case "requestVote":
        this.#onRequestVote(link, address, message);
        return;
      case "fetch":
        this.#state.afterwards(() => this.#onFetch(link, message));
        return;
      case "lead":
        this.#onLead(link, address, message);
        return;
      case "recordIncarnation":
        this.#onRecordIncarnation(link, message);
        return;
      default:
        this.#inbox.push({ link, message });
        this.#state.schedule();
    }
  }

  /**
   * Takes in what the leader has sent in this turn, right before that is stored: nobody may read
   * here what a crash could still take away.
   */
  applyInbox(): void {
    const inbox = this.#inbox;
    if (inbox.length === 0) {
      return;
    }
    this.#inbox = [];
    const state = this.#state;
    for (const { link, message } of inbox) {
      if (!state.follower.message(link, message)) {
        this.#fences(link, message.epoch);
      }
      const incarnationRecords = state.follower.takeIncarnationRecords();
      if (incarnationRecords !== undefined) {
        state.adoptIncarnationRecords(incarnationRecords);
      }
    }
  }

  #onPreVote(link: Link, { generation }: PreVoteMessage): void {
    // Where nobody appoints there are no generations, whatever a stranger says.
    this.#roles.handOverBefore(this.#state.record.copy > 0 ? generation : 0, () => {
      this.#state.afterwards(() => this.#sendState(link, 0));
    });
  }

  #onRequestVote(link: Link, address: string, message: RequestVoteMessage): void {
    const { epoch, identity, candidate, incarnation, blank, number } = message;
    const state = this.#state;
    const slot = this.#slotIn(message, address);
    if (this.#isForeign(identity) || isOutside(message)) {
      return;
    }
    const requestVote = { epoch, blank: blank ? { slot: candidate, incarnation } : undefined };
    const promised = grantVote(state.record, requestVote);
    if (promised === undefined) {
      this.#fences(link, epoch);
      return;
    }
    state.update(state.follower.core.blank ? { ...promised, identity, slot } : promised);
    if (INJECTED_BUG !== "no-fence") {
      this.#roles.yieldTo(epoch);
    }
    state.afterwards(() => {
      if (!this.#fences(link, epoch)) {
        const { group } = state.options;
        link.send({ type: "vote", group, epoch, number, voteState: state.voteState });
      }
    });
  }

  /** A candidate that has this node's promise takes what it needs of its entries. */
  #onFetch(link: Link, { epoch, above }: FetchMessage): void {
    const { record, replica, options } = this.#state;
    if (this.#fences(link, epoch) || record.promised !== epoch) {
      return;
    }
    const { group } = options;
    const { incarnation } = record;
    const page = replica.above(above, Number.POSITIVE_INFINITY, PAGE_BUDGET);
    const entries = INJECTED_BUG === "batch-split" ? page.slice(0, 4) : page;
    const upTo = entries[entries.length - 1]?.sequence ?? above;
    const last = replica.above(upTo, Number.POSITIVE_INFINITY, 1).length === 0;
    link.send({ type: "fetched", group, epoch, incarnation, above, upTo, last, entries });
  }

  #onLead(link: Link, address: string, message: LeadMessage): void {
    const { epoch, identity } = message;
    const state = this.#state;
    const { group, logger } = state.options;
    const slot = this.#slotIn(message, address);
    if (state.storageFailure !== undefined) {
      link.close("the disk of this node fails");
      return;
    }
    if (this.#isForeign(identity)) {
      if (this.#isNew(link)) {
        logger.error("leader.foreign", {
          leader: address,
          reason: "this node holds data of another group; start it without that to have it join",
        });
      }
      state.afterwards(() => this.#sendState(link, epoch));
      return;
    }
    const followed = state.follower.leadership?.epoch ?? 0;
    if (this.#fences(link, epoch) || isOutside(message)) {
      return;
    }
    if (followed > epoch && INJECTED_BUG !== "no-fence") {
      link.send({ type: "fenced", group, epoch, promised: followed });
      return;
    }
    this.#roles.yieldTo(epoch);
    if (state.leader !== undefined) {
      return;
    }
    const { record, follower } = state;
    const { blank } = follower.core;
    const changed = blank || record.slot !== slot || message.copy > 0;
    const known = changed ? { ...record, identity, slot } : record;
    const forcedEpoch = Math.max(known.forcedEpoch, message.forcedEpoch);
    state.update({ ...(blank ? known : see(known, epoch)), forcedEpoch });
    const keeps = follower.core.summary.synced < forcedEpoch ? 0 : message.vouched;
    follower.follow({ link, epoch, address }, keeps);
    this.#leaderAddress = address;
    state.afterwards(() => this.#sendState(link, epoch));
  }

  #onRecordIncarnation(
    link: Link,
    { epoch, slot, incarnation, sequence }: RecordIncarnationMessage,
  ): void {
    const state = this.#state;
    const { leadership } = state.follower;
    // Only from the leader that it follows: anybody else could depose a leader with a note.
    if (this.#fences(link, epoch) || leadership?.link !== link || leadership.epoch !== epoch) {
      return;
    }
    if (!state.follower.core.blank) {
      state.update(
        withIncarnationRecords(see(state.record, epoch), [{ slot, incarnation, epoch, sequence }]),
      );
    }
    state.afterwards(() => {
      if (!this.#fences(link, epoch)) {
        const { group } = state.options;
        link.send({
          type: "incarnationRecorded",
          group,
          epoch,
          slot,
          incarnation,
          blank: state.blank,
        });
      }
    });
  }

  /** `epoch`: of the leader that it answers; 0 where it answers an `inquire`. */
  #sendState(link: Link, epoch: number): void {
    const { record, follower, voteState, leader, options } = this.#state;
    const leads = leader !== undefined;
    // One that is about to lead is not to be disturbed either.
    const candidate = this.#roles.candidate;
    const wins = options.failoverMs !== undefined && candidate?.voting === true;
    link.send({
      type: "state",
      group: options.group,
      epoch,
      copy: record.copy,
      identity: record.identity,
      promised: record.promised,
      voteState,
      building: leads ? undefined : follower.core.summary.building,
      leader: leads || wins ? options.address : (follower.leadership?.address ?? ""),
    });
  }

  /** True, and the sender is told, if this epoch is over for this node. */
  #fences(link: Link, epoch: number): boolean {
    const { record, options } = this.#state;
    const { promised, copy } = record;
    if (epoch >= promised || INJECTED_BUG === "no-fence") {
      return false;
    }
    if (this.#isNew(link)) {
      const fields = { epoch: generationOf(epoch), promised: generationOf(promised) };
      // Where a controller appoints, leaders end in the normal course of things.
      options.logger[copy > 0 ? "info" : "warn"]("leader.fenced", fields);
    }
    link.send({ type: "fenced", group: options.group, epoch, promised });
    return true;
  }

  /** Without a controller, whoever dials knows this node by an address alone. */
  #slotIn({ identity, slot, copy }: LeadMessage | RequestVoteMessage, dialler: string): number {
    const { address } = this.#state.options;
    return copy > 0 ? slot : ownSlot(identity.members, slot, { address, dialler });
  }

  /** The first complaint about this link? */
  #isNew(link: Link): boolean {
    const isNew = !this.#loggedLinks.has(link);
    this.#loggedLinks.add(link);
    return isNew;
  }

  #isForeign(identity: GroupIdentity): boolean {
    const { record, follower, leader } = this.#state;
    const blank = leader === undefined && follower.core.blank;
    return !blank && record.identity?.groupId !== identity.groupId;
  }
}

/** Without a controller, a slot is a place among the members. */
function isOutside({ copy, slot, identity }: LeadMessage | RequestVoteMessage): boolean {
  return copy === 0 && slot >= identity.members.length;
}
