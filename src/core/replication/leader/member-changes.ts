/**
 * Handles a leader's requests to add or remove members, by running the steps in
 * membership/steps.ts.
 */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import { defaultWriteQuorum } from "../../contracts/protocol/default-quorum.ts";
import {
  changingMember,
  type GroupMember,
  isVoter,
  MEMBERS_MAX,
  memberAt,
  votersOf,
} from "../../entries/group/membership.ts";
import { isStable } from "../../entries/group/quorum-entry.ts";
import { assertRule } from "../assert-rule.ts";
import * as refusals from "../membership/refusals.ts";
import {
  assertStep,
  completed,
  founders,
  isAlmostDone,
  joint,
  type MembershipConfiguration,
  withChanged,
  withMember,
} from "../membership/steps.ts";
import type { Joining } from "./joining.ts";
import { linkMembers } from "./link-members.ts";
import type { SendingParts } from "./sender.ts";

export class MemberChanges {
  readonly #parts: SendingParts;
  readonly #joining: Joining;
  /** Set while the next acknowledgement may allow another step of a membership change. */
  #active = false;
  /**
   * Whether the last quorum entry was already committed when the links to the members were last
   * updated.
   */
  #linkedCommitted = false;
  /** The commit watermark at the last tick. A learner that has reached it has caught up. */
  #recentCommit = 0;

  constructor(parts: SendingParts, joining: Joining) {
    this.#parts = parts;
    this.#joining = joining;
  }

  /** Whether the last quorum entry has committed, and no change is waiting for its final step. */
  get settled(): boolean {
    const { leader } = this.#parts;
    const isSettled = leader.quorumCommitted && !isAlmostDone(this.#current.membership);
    return isSettled || INJECTED_BUG === "two-changes";
  }

  /** The member that is being added or removed, if any. */
  get changing(): GroupMember | undefined {
    const { membership } = this.#parts.leader.quorum;
    return membership && changingMember(membership);
  }

  /** The member that is being added, if this leader has had to reject it. */
  get stuck(): GroupMember | undefined {
    const { changing } = this;
    const isRejected =
      changing?.role === "joining" && this.#parts.links.at(changing.slot)?.rejection;
    return isRejected ? changing : undefined;
  }

  /** Throws unless a membership change could start now. */
  checkIdle(): void {
    const { leader } = this.#parts;
    const { changing } = this;
    if (changing !== undefined && INJECTED_BUG !== "two-changes") {
      throw refusals.memberIsChanging(changing);
    }
    // Refuse while the quorum is temporary. The quorum that will be restored was chosen for the
    // current members.
    if (leader.quorum.revert !== undefined) throw refusals.quorumIsTemporary();
    if (!isStable(leader.quorum)) throw refusals.quorumIsChanging();
    this.#checkQuorum();
  }

  /** Adds a learner, and returns the entry's sequence number. */
  add(member: Omit<GroupMember, "slot">): number {
    this.checkIdle();
    const current = this.#current;
    if (current.membership.members.length >= MEMBERS_MAX) throw refusals.tooManyMembers();
    return this.#propose(withMember(current, member));
  }

  /** Starts the removal of a member that is not being removed yet. */
  remove(member: GroupMember): void {
    if (member.role === "joining") this.#checkQuorum();
    else this.checkIdle();
    if (isVoter(member)) this.#checkRemoval(member);
    const role = isVoter(member) ? "leaving" : "removing";
    const leaving = withChanged(this.#current, [{ ...member, role }]);
    const isOwn = member.slot === this.#parts.leadership.slot;
    if (INJECTED_BUG === "two-changes" && role === "leaving" && !isOwn) {
      this.#beginJoint(leaving, { ...member, role });
    } else {
      this.#propose(leaving);
    }
  }

  /**
   * Updates the links and voters from the membership. Call this before the leader announces itself,
   * and after a change of the quorum.
   */
  relink(): void {
    if (!this.#parts.leader.assigned) this.#link();
  }

  tick(): void {
    const { leader } = this.#parts;
    if (!leader.assigned) {
      this.#link();
      this.#advance();
      this.#recentCommit = leader.commitWatermark;
    }
  }

  /**
   * Takes the next step of a change, if possible. Called after each acknowledgement, and when the
   * leader has stored a turn.
   */
  progressed(): void {
    if (this.#active) this.#advance();
  }

  /**
   * The current quorum and membership. If the members have never changed, the membership is built
   * from the group's original members.
   */
  get #current(): MembershipConfiguration {
    const { leader, leadership } = this.#parts;
    const { members, defaultQuorum } = leadership.identity;
    const isDefault = leader.hasDefaultQuorum(defaultQuorum);
    return {
      ...leader.quorum,
      membership: leader.quorum.membership ?? founders(members, isDefault),
    };
  }

  #checkQuorum(): void {
    const { leader } = this.#parts;
    if (leader.availableCount < leader.writeQuorum) {
      throw refusals.noWorkingQuorum(this.#downVoters(), leader.writeQuorum);
    }
  }

  #checkRemoval(member: GroupMember): void {
    const voters = votersOf(this.#current.membership).length - 1;
    const writeQuorum = this.#quorumFor(voters);
    if (voters === 0) throw refusals.lastVoter(member);
    if (writeQuorum >= voters) throw refusals.quorumTooHigh(writeQuorum, voters - 1);
    const down = this.#downVoters().filter((address) => address !== member.address);
    if (voters - down.length <= writeQuorum) throw refusals.quorumUnreachable(member, down);
  }

  #downVoters(): string[] {
    const { leader, links } = this.#parts;
    return links.peers
      .filter((_, index) => {
        const { learner, connected, synced } = leader.followers[index] ?? {};
        return learner === false && !(connected && synced);
      })
      .map(({ address }) => address);
  }

  #quorumFor(voters: number): number {
    const { membership, writes } = this.#current;
    const automatic = this.#parts.failoverMs !== undefined;
    return membership.defaultQuorum ? defaultWriteQuorum(voters, automatic) : writes;
  }

  #advance(): void {
    const { leader } = this.#parts;
    if (!leader.quorumCommitted || !isStable(leader.quorum)) {
      return;
    }
    if (!this.#linkedCommitted) this.#link();
    const current = this.#current;
    const { changing } = this;
    if (isAlmostDone(current.membership)) {
      // Wait until a quorum of the new voters has the older writes. So far, those writes might be
      // held only by the outgoing voters.
      if (leader.quorumHeld || INJECTED_BUG === "joint-left-early") {
        this.#propose(completed(current, this.#parts.host.record.incarnationRecords));
      }
    } else if (changing !== undefined && this.#mayBeginJoint(changing)) {
      this.#beginJoint(current, changing);
    } else if (changing?.role === "leaving" && changing.slot === this.#parts.leadership.slot) {
      this.#handOver();
    } else {
      this.#active = changing !== undefined;
      this.#recordMoves(current);
    }
  }

  /**
   * Whether the joint configuration for this member may begin. It would stop all writes unless both
   * the old and the new voters have a quorum.
   */
  #mayBeginJoint({ slot, role }: GroupMember): boolean {
    const { leader, links } = this.#parts;
    const follower = leader.followers[links.indexOf(slot)];
    const { availableCount, writeQuorum } = leader;
    if (follower === undefined || availableCount < writeQuorum) {
      return false;
    }
    const voters = votersOf(this.#current.membership).length;
    const isUp = follower.connected && follower.synced;
    if (role === "leaving") {
      return availableCount - Number(isUp && !follower.behind) >= this.#quorumFor(voters - 1);
    }
    const hasCaughtUp = isUp && follower.streaming && follower.watermark >= this.#recentCommit;
    return hasCaughtUp && availableCount + 1 >= this.#quorumFor(voters + 1);
  }

  #beginJoint(current: MembershipConfiguration, member: GroupMember): void {
    const { leader, leadership, links, host, logger } = this.#parts;
    const { slot, address, role } = member;
    assertRule(slot !== leadership.slot, "a leader stays among the new voters");
    const incarnation = leader.followers[links.indexOf(slot)]?.incarnation ?? "";
    // Record the incarnation of a learner that becomes a voter. If the learner lost its data, it
    // rejoined without an incarnation record, although it may have voted before the loss.
    const own = role === "joining" ? [{ slot, incarnation, epoch: leader.epoch, sequence: 0 }] : [];
    const next = joint(current, member, {
      quorumFor: (voters) => this.#quorumFor(voters),
      incarnationRecords: [...host.record.incarnationRecords, ...own],
    });
    logger.info(role === "joining" ? "member.promoted" : "member.demoted", {
      address,
      writeQuorum: next.writes,
    });
    this.#propose(next);
  }

  /**
   * Hands the leadership over. A leader must stay among the new voters, so only another leader can
   * remove this node.
   */
  #handOver(): void {
    const { leader, host } = this.#parts;
    if (leader.availableCount >= leader.writeQuorum && this.#parts.handOver()) {
      this.#active = false;
      host.schedule();
    }
  }

  /**
   * Proposes a membership entry if any member's address has changed. A changed node name alone
   * needs no entry, because the next membership entry updates all names anyway.
   */
  #recordMoves(current: MembershipConfiguration): void {
    if (this.#active) return;
    const { leader, host } = this.#parts;
    const { roster } = host;
    // Record a change of this node's own address, unless it has always been alone. A single node
    // may change its port without creating a membership entry.
    if (leader.quorum.membership || leader.availableCount > 0) roster.noteOwnMove();
    const moved = roster.members.filter(
      ({ slot, address }) => memberAt(current.membership, slot)?.address !== address,
    );
    if (moved.length > 0) this.#propose(withChanged(current, moved));
  }

  #propose({ membership, ...quorum }: MembershipConfiguration): number {
    const { leader, links, leadership, hello, sender, clock } = this.#parts;
    assertStep(this.#current.membership, membership, leader);
    const members = membership.members.map((member) => {
      const seen = member.slot === leadership.slot ? hello : links.at(member.slot)?.peer;
      return { ...member, name: seen?.node ?? member.name };
    });
    const nowMs = clock.nowMs();
    const entry = leader.changeMembers(
      { ...quorum, membership: { ...membership, members } },
      nowMs,
    );
    sender.send([entry], nowMs);
    this.#active = true;
    this.#link();
    return entry.sequence;
  }

  #link(): void {
    const { leader, host } = this.#parts;
    this.#linkedCommitted = leader.quorumCommitted;
    linkMembers(this.#parts, this.#joining, host.roster.members);
  }
}
