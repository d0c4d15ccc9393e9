/**
 * Acts when another node shows that this one was removed, was rolled back, or is in a second group.
 * Each message passes through here before it is handled. ../membership/replies.ts says whose word
 * counts.
 */

import { refusal } from "#base/errors.ts";
import { maxOf } from "#base/structures/arrays.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type {
  AnswerMessage,
  DialerMessage,
  GroupMessage,
  StateMessage,
} from "../../contracts/protocol/messages.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import type { Link } from "../../links/network.ts";
import * as advice from "../membership/advice.ts";
import { IgnoredReports } from "../membership/ignored-reports.ts";
import * as reports from "../membership/removal-reports.ts";
import * as replies from "../membership/replies.ts";
import {
  areForcedApart,
  areRelated,
  derivesFrom,
  lineageOf,
  mayLackWrites,
} from "../rollback/history.ts";
import { compareProgress } from "../rollback/positions.ts";
import { revealsRollback } from "../rollback/rollback-check.ts";
import { see } from "../votes.ts";
import type { CandidateRole } from "./candidate-role.ts";
import type { RolesHost } from "./hosts.ts";
import type { LeaderRole } from "./leader-role.ts";

type Reply = Extract<AnswerMessage, { type: "state" | "vote" }>;

export class Findings {
  readonly ignoredReports: IgnoredReports;
  readonly #state: RolesHost;
  readonly #leaderRole: Readonly<LeaderRole>;
  readonly #candidateRole: Readonly<CandidateRole>;
  #otherGroup: readonly string[] | undefined;

  constructor(
    state: RolesHost,
    leaderRole: Readonly<LeaderRole>,
    candidateRole: Readonly<CandidateRole>,
  ) {
    this.#state = state;
    this.ignoredReports = new IgnoredReports(state.options);
    this.#leaderRole = leaderRole;
    this.#candidateRole = candidateRole;
  }

  /** The members of another group that was meant to be the same as this node's. Never cleared. */
  get otherGroup(): readonly string[] | undefined {
    return this.#otherGroup;
  }

  tick(): void {
    const state = this.#state;
    this.ignoredReports.prune((from) => state.roster.removed || replies.isListed(state, from));
  }

  /** Checks a message from a leader or candidate, on a link that the sender opened. */
  dialed(link: Link, address: string, message: DialerMessage): void {
    if (this.#state.options.copy > 0 || this.#trusts(link, address, message)) {
      this.#checkForRollback(message);
    }
  }

  #trusts(link: Link, address: string, message: DialerMessage): boolean {
    const state = this.#state;
    switch (message.type) {
      case "preVote":
        return !replies.ignoresLeaderless(state, address);
      case "requestVote":
        return !replies.hasRemoved(state, message.candidate);
      case "lead":
        return !replies.hasRemoved(state, message.leaderSlot);
      case "positions":
        return link === state.follower.leadership?.link;
      default:
        return false;
    }
  }

  /** Checks an answer to this leader or candidate. Returns false if it must be ignored. */
  answered(address: string, message: AnswerMessage): boolean {
    if (message.type !== "state" && message.type !== "vote") return true;
    const state = this.#state;
    if (state.options.copy === 0) {
      if (this.#ignores(address, message)) return false;
      this.#checkForRemoval(address, message);
      if (state.leader === undefined && replies.isAbandoned(state, message.voteState)) return false;
      const isElection = state.leader === undefined || message.type === "vote";
      if (!isElection && !replies.isTrusted(state, address, message)) return true;
    }
    this.#checkForRollback(message);
    return true;
  }

  /** Checks the state that a node has reported when it was asked outside an election. */
  overheard(address: string, reply: StateMessage): void {
    const state = this.#state;
    if (!this.#ignores(address, reply)) this.#checkForRemoval(address, reply);
    else if (!this.#isOldCopyFor(reply.voteState)) return;
    // An empty node has nothing to lose, and must learn of any group that exists.
    if (state.kept.epoch > 0 && !replies.isTrusted(state, address, reply)) return;
    if (reply.identity?.groupId === state.record.identity?.groupId) {
      state.roster.hear(reply.voteState.quorum.membership);
    }
    this.#checkForRollback(reply);
  }

  /** Checks the state of a node outside the group, which this node has asked. */
  probed(address: string, reply: StateMessage): void {
    if (this.#ignores(address, reply)) return;
    this.#checkForRemoval(address, reply);
    const state = this.#state;
    if (state.leader && replies.showsRival(state, address, reply)) this.#stopWrites(reply);
  }

  /** Stops writes if the reply shows that this node's group and the sender's share one founder. */
  checkForSecondGroup(address: string, reply: StateMessage): void {
    const state = this.#state;
    const isSecond = replies.showsSecondGroup(state, reply);
    if (isSecond && replies.isTrusted(state, address, reply)) this.#stopWrites(reply);
  }

  /**
   * Stops leading and campaigning on another member's directory. A node may learn that only during
   * its election, and as a leader it would never dial that member.
   */
  checkPlace(): void {
    const { roster, leader, options } = this.#state;
    if ((leader ?? this.#candidateRole.candidate) === undefined || !roster.isMisplaced) return;
    const { reason } = advice.anotherMembersData(options.hello, roster.own?.address ?? "");
    this.#endRoles(refusal("not_member", reason));
  }

  #stopWrites(otherGroup: StateMessage): void {
    const { options } = this.#state;
    if (this.#otherGroup !== undefined) return;
    this.#otherGroup = replies.addressesIn(otherGroup);
    const { reason } = advice.secondGroup(options.hello, this.#otherGroup);
    options.logger.error("group.duplicate", { reason });
  }

  #isOfGroup(reply: Reply): boolean {
    // A node of another group would not vote.
    return (
      reply.type === "vote" || reply.identity?.groupId === this.#state.record.identity?.groupId
    );
  }

  /**
   * Whether the reply reports removals from an address that this node's group does not list. Its
   * members, epochs and positions then belong to another history, and must not spread in this one.
   */
  #ignores(address: string, reply: Reply): boolean {
    const report = this.#isOfGroup(reply)
      ? reports.ignoredReportOf(this.#state, address, reply.voteState)
      : undefined;
    this.ignoredReports.note(address, report);
    return report !== undefined;
  }

  /**
   * Whether this node runs on an earlier state of the sender's own history, and had confirmed more.
   * That counts even from an ignored reporter, or an old copy from before the group replaced all
   * its members would lead. A node that has gone on since its restore is spared.
   */
  #isOldCopyFor(sender: VoteState): boolean {
    const { record, voteState, follower, leader, empty } = this.#state;
    const { slot, positions = [] } = sender.provenance ?? {};
    if (empty || leader !== undefined || follower.core.loading || slot === record.slot)
      return false;
    const seen = positions.find(({ incarnation }) => incarnation === record.incarnation);
    const isBehind = seen !== undefined && compareProgress(seen, voteState) > 0;
    return isBehind && !reports.hasOutlivedRemoval(voteState, reports.historyOf(sender));
  }

  /** Stops leading, campaigning and following if the reply reports this node's removal. */
  #checkForRemoval(address: string, reply: Reply): void {
    const state = this.#state;
    const { roster, options } = state;
    if (!this.#isOfGroup(reply) || !replies.reportsRemoval(state, reply.voteState)) return;
    if (state.leader !== undefined && INJECTED_BUG === "removal-unheard") return;
    const isRepeated = roster.hasHeardOfRemoval;
    if (isRepeated && !replies.isListed(state, address)) return;
    roster.hear(reply.voteState.quorum.membership);
    // Keep the advice up to date, because the reporter's side may gain and lose members.
    roster.believe(reports.reportOf(state, address, reply.voteState));
    if (isRepeated || INJECTED_BUG === "removed-gets-votes") return;
    const { reason } = roster.removalAdvice;
    if (this.#mayHaveLostWrites(reply.voteState)) {
      state.possibleLoss(
        "This node has led while another part of its group removed it. The group lacks any " +
          "writes that the node acknowledged meanwhile; it saves them when it is added again.",
      );
    }
    this.#endRoles(refusal("not_member", reason));
    // A member that is leaving follows to the end, because its acknowledgements may be needed.
    if (roster.isDisowned) state.follower.leadership?.link.close("this node was removed");
    options.changed();
  }

  /** Whether this node has led in a history that the node which reports its removal lacks. */
  #mayHaveLostWrites(reporter: VoteState): boolean {
    const { record, lineage, kept } = this.#state;
    const theirs = lineageOf(reporter);
    if (record.led === 0) return false;
    if (areRelated(lineage, theirs) && mayLackWrites({ ...kept, ...lineage }, theirs)) return true;
    const isUnaccounted = this.#state.leader !== undefined && !areRelated(lineage, theirs);
    return !derivesFrom(theirs, record.led) && (isUnaccounted || areForcedApart(lineage, theirs));
  }

  #checkForRollback(message: GroupMessage): void {
    const state = this.#state;
    if (!revealsRollback(state, message)) {
      if (message.type === "state") this.#yieldToKnownEpoch();
      return;
    }
    const { reason } = advice.rolledBack();
    state.options.logger.error("replica.rolled_back", { reason });
    this.#endRoles(refusal("recovering", reason));
    const { leadership } = state.follower;
    state.markRolledBack();
    state.options.changed();
    // Close the link so that the leader reconnects. It admits an empty node only on a new link.
    leadership?.link.close("this node was rolled back");
  }

  #endRoles(reason: Error): void {
    this.#leaderRole.stepDown();
    if (this.#candidateRole.candidate !== undefined) this.#candidateRole.fail(reason);
  }

  /**
   * Steps down if the members' recorded positions show a later epoch. After the nodes were restored
   * from copies, a leader may learn of an epoch that all of its followers have forgotten. The
   * leader must then be elected again in a higher epoch. Otherwise the members that it rebuilds
   * would still look rolled back.
   */
  #yieldToKnownEpoch(): void {
    const state = this.#state;
    if (state.leader === undefined) return;
    const positions = state.knownPositions?.members ?? [];
    const known = maxOf(positions.map(({ syncedEpoch }) => syncedEpoch));
    if (known > state.leader.epoch && INJECTED_BUG !== "no-fence") {
      state.update(see(state.record, known));
      this.#leaderRole.stepDown();
    }
  }
}
