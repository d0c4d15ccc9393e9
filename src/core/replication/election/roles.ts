/**
 * Decides when a node changes between follower, candidate and leader. It campaigns if it was the
 * last leader, bootstraps the group, times out, is promoted, or is assigned by the controller. It
 * yields to any higher epoch. candidate-role.ts and leader-role.ts carry out these changes.
 */

import { refusal } from "#base/errors.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import {
  type Assignment,
  type ClusterIdentity,
  isNewer,
} from "../../contracts/protocol/assignment.ts";
import type { GroupIdentity } from "../../contracts/protocol/group-record.ts";
import type { StateMessage } from "../../contracts/protocol/messages.ts";
import { FEATURE_LEVEL_MIN, hasOldLevel } from "../../contracts/protocol/protocol.ts";
import { hasData } from "../../contracts/protocol/replica-state.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import type { Link } from "../../links/network.ts";
import type { Member, PeerLink } from "../../links/peer-link.ts";
import { PeerLinks } from "../../links/peer-links.ts";
import type { FollowedLeader } from "../follower/group-follower.ts";
import { givesWay } from "../founding.ts";
import { membersThatDiffer } from "../members.ts";
import { isPlausible } from "../plausible.ts";
import { see } from "../votes.ts";
import { assignedCampaign, automaticCampaign, campaignAmong, movedMembers } from "./campaign.ts";
import type { Candidate } from "./candidate.ts";
import { CandidateRole } from "./candidate-role.ts";
import { ElectionTimer } from "./election-timer.ts";
import { Findings } from "./findings.ts";
import type { RolesHost } from "./hosts.ts";
import { applyAssignment, LeaderRole } from "./leader-role.ts";
import { emptyElection, notVoter, superseded } from "./refusals.ts";

/**
 * A deposed leader or failed candidate waits between this long and twice this long before it
 * campaigns again.
 */
const BACK_OFF_MS = 2_000;

export class Roles {
  readonly findings: Findings;
  readonly #state: RolesHost;
  /** Undefined if automatic failover is off. */
  readonly #electionTimer: ElectionTimer | undefined;
  readonly #candidateRole: Readonly<CandidateRole>;
  readonly #leaderRole: Readonly<LeaderRole>;
  #backOffUntilMs = 0;
  /**
   * Set when the leader names its successor. Cleared when the leader's link closes or another node
   * leads.
   */
  #expectsSuccessor = false;
  /**
   * The node that the election timer waits for: the leader, the candidate with this node's vote, or
   * a named successor, which has no link yet.
   */
  #awaited: { readonly address: string; readonly link?: Link } | undefined;
  #settingsChecked = false;
  #stopped = false;

  constructor(state: RolesHost) {
    this.#state = state;
    const { failoverMs } = state.options;
    this.#electionTimer =
      failoverMs === undefined ? undefined : new ElectionTimer(failoverMs, state.options);
    const parts = {
      state,
      linksTo: (members: readonly Member[], slot: number) => this.#linksTo(members, slot),
      backOff: () => this.#backOff(),
    };
    this.#leaderRole = new LeaderRole(parts);
    this.#candidateRole = new CandidateRole({
      ...parts,
      onFounded: () => (this.#settingsChecked = true),
      onJoined: () => this.#considerCampaign(),
      onElected: (elected) => this.#leaderRole.start(elected),
    });
    this.findings = new Findings(state, this.#leaderRole, this.#candidateRole);
  }

  get candidate(): Candidate | undefined {
    return this.#candidateRole.candidate;
  }

  /** Set while this node is a leader or candidate. */
  get links(): PeerLinks | undefined {
    return this.#leaderRole.links ?? this.candidate?.links;
  }

  get counters(): Readonly<LeaderRole["counters"]> {
    return this.#leaderRole.counters;
  }

  start(): void {
    this.#checkSettings();
    this.#considerCampaign();
  }

  stop(): void {
    this.#stopped = true;
    this.#leaderRole.stop();
    this.#candidateRole.stop();
  }

  tick(): void {
    this.findings.checkPlace();
    const { leader } = this.#state;
    this.links?.checkSilence();
    leader?.tick();
    this.candidate?.tick();
    this.#leaderRole.checkQuorum();
    this.#leaderRole.checkSuccession();
    this.#checkSettings();
    this.#considerCampaign();
  }

  /** Warns once if this node's settings differ from the members of its group. */
  #checkSettings(): void {
    const { record, empty, quorum, options } = this.#state;
    const { bootstrap, logger } = options;
    if (this.#settingsChecked || !bootstrap || !record.identity || empty) {
      return;
    }
    this.#settingsChecked = true;
    if (quorum.membership !== undefined) {
      // After a membership change, the original settings are expected to differ, so do not warn.
      return;
    }
    const moved = movedMembers(this.#state);
    const reason = membersThatDiffer(bootstrap.members, record.identity.members, moved);
    if (reason !== undefined) logger.warn("settings.differ", { reason });
  }

  /** Starts a manual election, and resolves when this node is leader. */
  promote(manual: { readonly force: boolean }): Promise<void> {
    const state = this.#state;
    if (state.leader !== undefined) {
      return Promise.resolve();
    }
    if (state.kept.epoch === 0 || state.record.identity === undefined) {
      throw emptyElection(state.roster.voterAddresses);
    }
    const { removed, own, place } = state.roster;
    if (removed && INJECTED_BUG !== "removed-gets-votes") {
      throw refusal("not_member", state.roster.removalAdvice.reason);
    }
    if (own?.role === "read-only") {
      throw notVoter();
    }
    return this.#candidateRole.promote(campaignAmong(state, place, { manual }));
  }

  /** Called when the leader has named the slot of its successor, and is about to step down. */
  successorNamed(slot: number): void {
    const { record, roster } = this.#state;
    const isOwn = slot === record.slot;
    const named = isOwn ? undefined : roster.members.find((member) => member.slot === slot);
    this.#expectsSuccessor = true;
    this.#awaited = named && { address: named.address };
    // Campaign only after this turn is stored, because the leader's last entries may be in its
    // inbox.
    if (isOwn) this.#state.afterwards(() => this.#succeed());
  }

  /** The address of the named successor, until a candidate or leader makes contact. */
  get successorAddress(): string | undefined {
    return this.#awaited?.link === undefined ? this.#awaited?.address : undefined;
  }

  /**
   * Campaigns at once because the leader has asked this node to succeed it. With automatic failover
   * the campaign is automatic, so that a successor that comes too late can't depose another leader.
   * Without it, the old leader resumes if the campaign fails.
   */
  #succeed(): void {
    const state = this.#state;
    const { roster, leader, empty } = state;
    if (leader !== undefined || empty || this.#stopped || this.#leaderRole.retired) return;
    if (this.#electionTimer === undefined) {
      const campaign = campaignAmong(state, roster.place, { manual: { force: false } });
      this.#candidateRole.promote({ ...campaign, successor: true }).catch(() => {});
    } else if (this.candidate === undefined) {
      this.#candidateRole.start({ ...campaignAmong(state, roster.place), successor: true });
      this.#candidateRole.candidate?.hurry();
    }
  }

  /** Applies the controller's assignment, which makes this node a primary, follower or learner. */
  assign(assignment: Assignment, cluster: ClusterIdentity): void {
    const state = this.#state;
    const known = state.assigned?.assignment;
    if (this.#stopped || (known !== undefined && !isNewer(assignment, known))) {
      return;
    }
    const { generation, primary } = assignment;
    if (known === undefined && state.empty) {
      // This node may have voted before it lost its data, in this generation or an older one. So it
      // must reject the leader of any older generation, even if that leader admits it.
      state.update(see(state.record, generation));
    }
    state.assign(assignment, cluster);
    const { leader } = state;
    if (leader !== undefined && generationOf(leader.epoch) === generation) {
      applyAssignment(leader, assignment);
      return;
    }
    if (generation > (known?.generation ?? 0)) {
      this.#candidateRole.stop();
    }
    if (primary !== state.options.hello.node || this.candidate !== undefined) {
      return;
    }
    if (leader === undefined) {
      this.#campaignIfAssigned();
    } else {
      this.#leaderRole.drainAndStepDown(() => this.#campaignIfAssigned());
    }
  }

  /**
   * Sets the election timer after the leader's link has closed. `lastHeardMs` is `-Infinity` if the
   * leader sent `leave`.
   */
  leaderLost(lastHeardMs: number): void {
    const timer = this.#electionTimer;
    if (this.#expectsSuccessor || lastHeardMs === Number.NEGATIVE_INFINITY) {
      // If a successor was named, wait a full timeout. A rival could otherwise depose the successor
      // right after its election, which would fail the successor's writes.
      if (this.#expectsSuccessor) {
        timer?.awaitSuccessor();
      } else {
        timer?.left();
        this.#awaited = undefined;
      }
      this.#expectsSuccessor = false;
      timer?.whenDue(() => this.#considerCampaign());
    } else {
      timer?.lost(lastHeardMs, this.#rank);
      timer?.whenDue(() => this.#campaignNow());
    }
  }

  /** Whether the election timer waits for the node that opened this link. */
  awaits(link: Link): boolean {
    return this.#electionTimer !== undefined && this.#awaited?.link === link;
  }

  /**
   * Called when this link's peer is busy but alive. Restarts the election timer if it waits for
   * that peer. A candidate with this node's vote may take long to fetch and store the voters'
   * entries.
   */
  peerWorks(link: Link): void {
    if (this.awaits(link)) this.#electionTimer?.reset();
  }

  /**
   * Campaigns early if the crashed peer is the awaited leader or candidate. Called when a peer's
   * link has closed and its port refuses connections.
   */
  peerCrashed(address: string): void {
    if (this.#awaited?.address === address) {
      this.#electionTimer?.crashed(this.#rank);
      this.#electionTimer?.whenDue(() => this.campaignEarly());
      this.#awaited = undefined;
    }
  }

  /**
   * This node's place in the campaign order: how many voters campaign before it if the leader or
   * candidate that it waits for fails.
   */
  get #rank(): number {
    const { roster, record } = this.#state;
    const failed = this.#awaited?.address;
    return roster.electors.filter(({ slot, address }) => slot < record.slot && address !== failed)
      .length;
  }

  /** Campaigns at once, because the leader has crashed or a candidate defers to this node. */
  campaignEarly(): void {
    if (this.#electionTimer !== undefined) {
      this.#electionTimer.expire();
      this.#campaignNow();
      this.candidate?.hurry();
    }
  }

  /**
   * Ends the backoff and campaigns if this node should. A backoff only protects the winner of the
   * last election, so it is pointless once that node has failed.
   */
  #campaignNow(): void {
    this.#backOffUntilMs = 0;
    this.#considerCampaign();
  }

  applyVictory(): void {
    this.#candidateRole.applyVictory();
  }

  /**
   * Prepares for another node to lead `generation`. If this node leads an older generation,
   * `drained` is called when its pending writes commit or time out. Otherwise `drained` is called
   * immediately.
   */
  handOverBefore(generation: number, drained: () => void): void {
    const { leader } = this.#state;
    if (leader !== undefined && generationOf(leader.epoch) < generation) {
      leader.handOver(drained);
    } else {
      drained();
    }
  }

  /**
   * Ends every role in an older epoch, because `rival` leads a newer one or has this node's vote.
   */
  yieldTo(rival: FollowedLeader): void {
    const { epoch } = rival;
    const { leader } = this.#state;
    if (leader !== undefined && leader.epoch < epoch) {
      this.#leaderRole.stepDown();
    }
    this.#electionTimer?.reset();
    this.#expectsSuccessor = false;
    this.#awaited = rival;
    this.#candidateRole.yieldToRival(epoch);
    const { follower } = this.#state;
    if (follower.leadership !== undefined && follower.leadership.epoch < epoch) {
      follower.unfollow();
    }
  }

  /**
   * Called when a leader or candidate makes contact. Leaves this node's group if it is left over
   * from an interrupted first start and `other` has replaced it; see `givesWay`.
   */
  considerGivingWay(other: GroupIdentity): void {
    const state = this.#state;
    const { record, options, voteState, follower } = state;
    const leader = state.leader ? options.address : (follower.leadership?.address ?? "");
    if (!state.empty && options.copy === 0 && givesWay({ ...record, voteState, leader }, other)) {
      this.#candidateRole.fail(superseded());
      state.leaveGroup();
    }
  }

  /** Steps down because the process is shutting down, and never campaigns again. */
  retire(): void {
    this.#leaderRole.retire();
  }

  /** Starts a campaign if there is no leader and this node should become one. */
  #considerCampaign(): void {
    const { leader, storageFailure, options } = this.#state;
    const led = leader ?? this.#currentLeadership();
    if (led !== undefined) {
      this.#electionTimer?.reset();
    }
    const busy = led ?? this.candidate;
    const stopping = this.#stopped || this.#leaderRole.retired;
    if (stopping || busy !== undefined || options.clock.nowMs() < this.#backOffUntilMs) {
      return;
    }
    if (options.copy > 0) {
      this.#campaignIfAssigned();
      return;
    }
    if (this.#electionTimer !== undefined && storageFailure !== undefined) {
      return;
    }
    const campaign = automaticCampaign(this.#state, this.#electionTimer?.leftMs === 0);
    if (campaign !== undefined) {
      this.#candidateRole.start(campaign);
    }
  }

  /** The leader that this node follows, unless the controller has started a later generation. */
  #currentLeadership() {
    const { follower, assigned } = this.#state;
    const { leadership } = follower;
    const generation = assigned?.assignment.generation ?? 0;
    const current = leadership !== undefined && generationOf(leadership.epoch) >= generation;
    return current ? leadership : undefined;
  }

  #campaignIfAssigned(): void {
    const state = this.#state;
    const { assigned, record } = state;
    const campaign = assignedCampaign(state);
    if (assigned === undefined || campaign === undefined) {
      return;
    }
    const { assignment, writeQuorum, groupId } = assigned;
    const members = assignment.members.map(({ address }) => address);
    const identity = { groupId, members, firstQuorum: writeQuorum };
    state.update({ ...record, identity, slot: campaign.slot });
    this.#candidateRole.start(campaign);
  }

  /**
   * Creates the links to the members. They deliver their events to whichever role is active, so a
   * leader can reuse a candidate's links.
   */
  #linksTo(members: readonly Member[], slot: number): PeerLinks {
    const active = () => this.#state.leader ?? this.candidate;
    const links: PeerLinks = new PeerLinks({
      ...this.#state.options,
      members,
      slot,
      events: {
        peerUp: (index) => active()?.peerUp(index),
        peerDown: (index) => active()?.peerDown(index),
        peerMessage: (index, message) => {
          if (!isPlausible(message)) return;
          if (message.type === "state" && !this.#takesLevel(links.peers[index], message)) return;
          const address = links.peers[index]?.address ?? "";
          if (this.findings.answered(address, message)) active()?.message(index, message);
        },
      },
    });
    return links;
  }

  /**
   * Adopts a member's higher feature level. A candidate needs the level before it fetches entries,
   * and a leader may have missed a raise. Rejects a member of the last release and returns false,
   * if one of the two has data, and neither knows that the group has reached FEATURE_LEVEL_MIN.
   */
  #takesLevel(link: PeerLink | undefined, message: StateMessage): boolean {
    const { options, record } = this.#state;
    const { level } = options.builds;
    const isOurs = record.identity && message.identity?.groupId === record.identity.groupId;
    if (isOurs) level.raise(message.featureLevel);
    if (Math.max(level.known, message.featureLevel) >= FEATURE_LEVEL_MIN) return true;
    // Nodes that have all been upgraded from a lower level accept each other, and so do new ones.
    const isNew = !hasData(message.voteState) && !hasData(this.#state.voteState);
    if (isNew || link?.peer?.featureLevelMax !== FEATURE_LEVEL_MIN) return true;
    const reason = hasOldLevel(link.peer.node);
    options.builds.rejected(link.address, link.peer, reason);
    link.reject(reason);
    return false;
  }

  #backOff(): void {
    const { clock, random, failoverMs = BACK_OFF_MS } = this.#state.options;
    const pauseMs = Math.min(BACK_OFF_MS, failoverMs);
    this.#backOffUntilMs = clock.nowMs() + pauseMs * (1 + random.next());
  }
}
