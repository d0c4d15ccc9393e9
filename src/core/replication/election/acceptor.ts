/**
 * Handles the messages that leaders and candidates send to this member. It reports its state,
 * grants votes, stores incarnation records, serves entries to a candidate, follows a leader, and
 * fences epochs below its vote. Every reply is sent only after the state it reports is stored.
 */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { GroupIdentity } from "../../contracts/protocol/group-record.ts";
import type {
  AnnounceMessage,
  BarrierMessage,
  DialerMessage,
  FetchMessage,
  LeadMessage,
  PauseMessage,
  PreVoteMessage,
  RecordIncarnationMessage,
  RequestVoteMessage,
  UsageMessage,
} from "../../contracts/protocol/messages.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import { isLeaving, isRemoved, memberAt } from "../../entries/group/membership.ts";
import type { Link } from "../../links/network.ts";
import { assertRule } from "../assert-rule.ts";
import type { FlowMessage } from "../follower/group-follower.ts";
import { showsWrites } from "../founding.ts";
import { inPlace, ownSlot } from "../members.ts";
import { toEmpty } from "../membership/advice.ts";
import { forkOf } from "../rollback/history.ts";
import { grantVote, see, withIncarnationRecords } from "../votes.ts";
import type { AcceptorHost } from "./hosts.ts";
import { Readmission } from "./readmission.ts";
import type { Roles } from "./roles.ts";

/** Approximate size of one page of entries for a candidate, in UTF-16 code units. */
const PAGE_BUDGET = 256 * 1024;

export class Acceptor {
  /** The last leader that this node could not follow, and when that leader made contact. */
  declined: { readonly leader: string; readonly atMs: number } | undefined;
  /** URL of the current or most recent leader. */
  leaderAddress: string | null = null;
  readonly #state: AcceptorHost;
  readonly #roles: Roles;
  readonly #readmission: Readmission;
  /** The messages that the leader has sent in this turn. */
  #inbox: { readonly link: Link; readonly message: FlowMessage }[] = [];

  constructor(state: AcceptorHost, roles: Roles) {
    this.#state = state;
    this.#roles = roles;
    this.#readmission = new Readmission(state, (link, epoch) => this.#sendState(link, epoch));
  }

  /** Whether a leader has added this removed node again, and waits for it to drop its data. */
  get isReturning(): boolean {
    return this.#readmission.isPending;
  }

  /** Whether messages of a leader wait for the end of this turn. */
  get hasUnapplied(): boolean {
    return this.#inbox.length > 0;
  }

  message(
    link: Link,
    address: string,
    message: Exclude<DialerMessage, BarrierMessage | PauseMessage | UsageMessage>,
  ): void {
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
      case "campaign":
        if (this.#state.follower.leadership?.link === link) {
          this.#roles.successorNamed(message.successor);
        }
        return;
      case "resign":
        this.#state.follower.resigned(link, message.epoch);
        return;
      case "announce":
        this.#onAnnounce(address, message);
        return;
      case "positions":
        // Group.message has already put the positions into the record, which only needs storing.
        this.#state.schedule();
        return;
      case "level":
        // Accept the level only from the current leader. A leader of another group knows nothing
        // about this group's members.
        if (this.#state.follower.leadership?.link === link) {
          this.#state.options.builds.level.raise(message.featureLevel);
        }
        return;
      default:
        this.#inbox.push({ link, message });
        this.#state.schedule();
    }
  }

  /**
   * Called after `message`. If this empty node follows a leader whose group has had writes, stores
   * that group's members, so that the node never bootstraps a second group.
   */
  noteAdmission(link: Link, message: DialerMessage): void {
    const state = this.#state;
    const { follower, options } = state;
    if (!follower.core.empty || follower.leadership?.link !== link || options.copy > 0) return;
    const isKnown = state.record.admittedTo !== undefined && message.type !== "lead";
    if (isKnown || !showsWrites(message) || INJECTED_BUG === "admission-forgotten") return;
    const admittedTo = state.roster.members.map(({ address }) => address);
    state.update({ ...state.record, admittedTo });
  }

  /**
   * Applies the leader's messages of this turn. This runs right before they are stored, so that no
   * client reads an entry that a crash could still lose.
   */
  applyInbox(): void {
    this.#readmission.continue();
    const inbox = this.#inbox;
    if (inbox.length === 0) {
      return;
    }
    this.#inbox = [];
    const state = this.#state;
    for (const { link, message } of inbox) {
      if (!state.follower.message(link, message)) {
        this.#fences(link, message.epoch);
      } else if (state.follower.core.takeRestarted()) {
        const event =
          state.follower.core.restartReason === "stale" ? "follower.stale" : "follower.snapshot";
        state.options.logger.info(event, { watermark: state.contents.watermark });
        state.afterwards(() => this.#sendState(link, message.epoch));
      } else if (message.type === "heartbeat" && message.raisesHorizon === true) {
        state.refreshRecord();
      }
      const incarnationRecords = state.follower.takeIncarnationRecords();
      if (incarnationRecords !== undefined) {
        state.adoptIncarnationRecords(incarnationRecords);
      }
    }
  }

  #onPreVote(link: Link, { generation, defers, positions }: PreVoteMessage): void {
    // Only a candidate sends positions. It would take a reply for the promise of a vote.
    if (positions !== undefined && this.#state.roster.isDisowned) return;
    if (defers === true) {
      this.#roles.campaignEarly();
    }
    // Without a controller, only a promoted member of this group may pause the leader's writes.
    const { copy, identity } = this.#state.record;
    const isMember =
      copy > 0 || (positions !== undefined && positions.groupId === identity?.groupId);
    this.#roles.handOverBefore(isMember ? generation : 0, () => {
      const { leader, options } = this.#state;
      if (leader?.handsOver === true && options.disk.status.slow) {
        // Reply without waiting for the slow disk, because the successor is waiting for this reply.
        // That is safe because the reply contains no vote or other promise that must be stored.
        this.#sendState(link, 0);
      } else {
        this.#state.afterwards(() => this.#sendState(link, 0));
      }
    });
  }

  /**
   * Records a member's new address. A leader ignores the announcement if it still reaches the
   * member at its known address. A follower ignores it if it has a leader.
   */
  #onAnnounce(address: string, message: AnnounceMessage): void {
    const { roster, leader, follower, options } = this.#state;
    const index = this.#roles.links?.indexOf(message.slot) ?? -1;
    const isReachable = leader
      ? leader.followerView(index).connected
      : follower.leadership !== undefined;
    if (options.copy === 0 && !isReachable) {
      roster.announced(message, address);
    }
  }

  #onRequestVote(link: Link, address: string, message: RequestVoteMessage): void {
    const { epoch, identity, candidate, incarnation, empty, number } = message;
    const state = this.#state;
    const slot = this.#slotIn(message, address);
    if (this.#isForeign(identity) || isOutside(message)) {
      return;
    }
    if (this.#isRemoved(identity, candidate) || this.#staysOut(message)) {
      // Send the state instead of a vote. Its membership tells a removed candidate that it is.
      state.afterwards(() => this.#sendState(link, 0));
      return;
    }
    const requestVote = { epoch, empty: empty ? { slot: candidate, incarnation } : undefined };
    const promised = grantVote(state.record, requestVote);
    if (promised === undefined) {
      this.#fences(link, epoch);
      return;
    }
    state.update(state.follower.core.empty ? { ...promised, identity, slot } : promised);
    if (INJECTED_BUG !== "no-fence") this.#roles.yieldTo({ link, epoch, address });
    state.afterwards(() => {
      if (!this.#fences(link, epoch)) {
        const { group } = state.options;
        assertRule(state.storedPromise === epoch, "a vote is stored before it is sent");
        // Send the state first, because the candidate needs the feature level before it fetches
        // entries.
        this.#sendState(link, 0);
        const clock = state.clock.report();
        link.send({ type: "vote", group, epoch, number, voteState: state.voteState, clock });
      }
    });
  }

  /** Sends a page of entries to the candidate that holds this node's vote. */
  #onFetch(link: Link, { epoch, above }: FetchMessage): void {
    const { record, replica, options } = this.#state;
    if (this.#fences(link, epoch) || record.promised !== epoch) {
      return;
    }
    const { group } = options;
    const { incarnation } = record;
    let entries = replica.above(above, Number.POSITIVE_INFINITY, PAGE_BUDGET);
    if (INJECTED_BUG === "batch-split") entries = entries.slice(0, 4);
    const upTo = entries[entries.length - 1]?.sequence ?? above;
    const last = replica.firstAbove(upTo) === undefined;
    link.send({ type: "fetched", group, epoch, incarnation, above, upTo, last, entries });
  }

  #onLead(link: Link, address: string, message: LeadMessage): void {
    const { epoch, identity } = message;
    const state = this.#state;
    const { group, logger, hello } = state.options;
    const slot = this.#slotIn(message, address);
    if (state.storageFailure !== undefined) {
      link.close("this node's disk has failed");
      return;
    }
    if (this.#isForeign(identity)) {
      const lead = "This node holds data of another group. To let it join this leader's group,";
      logger.error("leader.foreign", { leader: address, reason: toEmpty(lead, hello).reason });
      this.#decline(link, address, epoch);
      return;
    }
    // An empty node without a leader may only have heard of a history that the group has abandoned.
    const knowsMembers = state.kept.epoch > 0 || state.follower.leadership !== undefined;
    if (knowsMembers && this.#isRemoved(identity, message.leaderSlot)) {
      // Epoch 0 is no answer to `lead`, so the leader only learns that it was removed. But one that
      // has removed this node too goes on, and must reject this node's old slot.
      const isMutual = isRemoved(message.membership, state.record.slot);
      state.afterwards(() => this.#sendState(link, isMutual ? epoch : 0));
      return;
    }
    const returns = this.#readmission.isOffered(message);
    if (message.membership !== undefined && slot !== message.slot && !returns) {
      // The leader takes this node for another member. Report the real slot, so that the leader
      // rejects this node.
      state.update(state.kept.epoch > 0 ? state.record : { ...state.record, identity, slot });
      this.#decline(link, address, epoch);
      return;
    }
    if (!returns && this.#staysOut(message)) {
      this.#decline(link, address, 0);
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
    this.#roles.yieldTo({ link, epoch, address });
    if (state.leader !== undefined) {
      return;
    }
    if (returns) this.#readmission.accept(link, message);
    else this.#follow(link, address, { ...message, slot });
  }

  /** Reports this node's state to a leader that it can't follow, and asks that leader why. */
  #decline(link: Link, leader: string, epoch: number): void {
    this.declined = { leader, atMs: this.#state.options.clock.nowMs() };
    this.#state.afterwards(() => this.#sendState(link, epoch));
  }

  /**
   * Whether this node has heard of its removal, and the sender has not. A sender that is still
   * removing this node may need its vote and its acknowledgements to finish that.
   */
  #staysOut({ membership }: LeadMessage | RequestVoteMessage): boolean {
    const { roster, record } = this.#state;
    const own = membership && memberAt(membership, record.slot);
    return roster.isDisowned && (own === undefined || !isLeaving(own));
  }

  #follow(link: Link, address: string, message: LeadMessage): void {
    const { epoch, identity, slot } = message;
    const state = this.#state;
    const { record, follower } = state;
    const { empty } = follower.core;
    const changed = empty || record.slot !== slot || message.copy > 0;
    const known = changed ? { ...record, identity, slot } : record;
    const successor = { epoch, history: message.history ?? [], forcedEpoch: message.forcedEpoch };
    const isInDoubt = state.kept.epoch !== epoch && state.lostWrites.suspectsLoss(successor);
    const forcedEpoch = Math.max(known.forcedEpoch, message.forcedEpoch);
    state.update({ ...(empty ? known : see(known, epoch)), forcedEpoch });
    const { shared, last } = forkOf(state.lineage, successor);
    // Check whether the new leader lacks writes that this node considers committed. Those may
    // include deletes whose tombstones are gone, and only a full transfer brings the deleted keys
    // back.
    const hasLost = state.contents.commitWatermark > last;
    const isForced = follower.core.contents.epoch < forcedEpoch;
    const sharedUpTo = isForced || hasLost || isInDoubt ? 0 : Math.min(message.sharedUpTo, shared);
    state.expect(successor);
    state.roster.led(message.membership);
    follower.follow({ link, epoch, address }, sharedUpTo);
    this.leaderAddress = address;
    state.afterwards(() => this.#sendState(link, epoch));
    state.options.followed();
  }

  #onRecordIncarnation(
    link: Link,
    { epoch, slot, incarnation, sequence }: RecordIncarnationMessage,
  ): void {
    const state = this.#state;
    const { leadership } = state.follower;
    // Accept the record only from the current leader. Storing a record raises this node's epoch, so
    // any other sender could use one to depose that leader.
    if (this.#fences(link, epoch) || leadership?.link !== link || leadership.epoch !== epoch) {
      return;
    }
    if (!state.follower.core.empty) {
      state.update(
        withIncarnationRecords(see(state.record, epoch), [{ slot, incarnation, epoch, sequence }]),
      );
    }
    state.afterwards(() => {
      if (!this.#fences(link, epoch)) {
        const { group } = state.options;
        const { empty } = state;
        link.send({ type: "incarnationRecorded", group, epoch, slot, incarnation, empty });
      }
    });
  }

  /**
   * Sends this node's state. `epoch` is that of the `lead` being answered, or 0 for other replies.
   */
  #sendState(link: Link, epoch: number): void {
    const { record, follower, voteState, leader, options } = this.#state;
    const leads = leader !== undefined;
    // A candidate that is collecting votes reports itself as leader, so that rivals let it finish.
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
      building: leads ? undefined : follower.core.building,
      leader: leads || wins ? options.address : (follower.leadership?.address ?? ""),
      witness: this.#witness,
      featureLevel: options.builds.level.known,
      clock: this.#state.clock.report(),
    });
  }

  /**
   * The address of a *witness*, if any: a node that proves that a group already exists. This node
   * is its own witness if it is empty but was admitted to a group.
   */
  get #witness(): string | undefined {
    const { sightings, record, roster, options } = this.#state;
    return sightings.witness ?? (record.admittedTo && (roster.own?.address ?? options.address));
  }

  /** Returns true and sends `fenced` if this node has already seen a higher epoch. */
  #fences(link: Link, epoch: number): boolean {
    const { record, options } = this.#state;
    const { promised, copy } = record;
    if (epoch >= promised || INJECTED_BUG === "no-fence") {
      return false;
    }
    const fields = { epoch: generationOf(epoch), promised: generationOf(promised) };
    // In a partitioned cluster, leaders are replaced routinely.
    options.logger[copy > 0 ? "info" : "warn"]("leader.fenced", fields);
    link.send({ type: "fenced", group: options.group, epoch, promised });
    return true;
  }

  /**
   * Returns this node's slot. Without a controller, the sender knows this node only by its address.
   * Once the members have changed, the slot of a node with data is fixed, because roles depend on
   * it.
   */
  #slotIn(message: LeadMessage | RequestVoteMessage, dialer: string): number {
    const { identity, slot, copy, membership } = message;
    const { options, kept, record, roster } = this.#state;
    if (copy > 0) {
      return slot;
    }
    if (kept.epoch > 0 && (membership ?? roster.recorded) !== undefined) {
      return record.slot;
    }
    const members = membership?.members ?? inPlace(identity.members);
    // A node that has moved is not listed at its new address, so only its stored slot identifies
    // it.
    const stored = kept.epoch > 0 ? record.slot : undefined;
    return ownSlot(members, slot, { address: options.address, dialer, stored });
  }

  /**
   * Whether the member in this slot was removed. Its messages must be ignored, because it still
   * knows the group's ID and could depose the leader.
   */
  #isRemoved({ groupId }: GroupIdentity, slot: number | undefined): boolean {
    const { record, roster } = this.#state;
    // An empty node may have heard of another group's members before.
    if (groupId !== record.identity?.groupId || INJECTED_BUG === "removed-gets-votes") return false;
    return slot !== undefined && isRemoved(roster.recorded, slot);
  }

  #isForeign(identity: GroupIdentity): boolean {
    const { record, kept } = this.#state;
    return kept.epoch > 0 && record.identity?.groupId !== identity.groupId;
  }
}

/** Whether the message names a slot that the group has never assigned. Never with a controller. */
function isOutside(message: LeadMessage | RequestVoteMessage): boolean {
  const { copy, slot, identity, membership } = message;
  return copy === 0 && slot >= (membership?.nextSlot ?? identity.members.length);
}
