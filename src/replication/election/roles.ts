/**
 * Who leads a group after whom, as far as this node has a part in it. It stands for the lead
 * because it led last, begins a group, was told to or was appointed; it leads; it gives way.
 */

import { type Assignment, type ClusterIdentity, isNewer } from "../../api/assignment.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { generationOf } from "../../entries/epoch.ts";
import type { GroupOptions, GroupState } from "../group-state.ts";
import { GroupLeader } from "../leader/group-leader.ts";
import { PeerLinks } from "../links/peer-links.ts";
import { inPlace, type Member, settingsThatDiffer } from "../members.ts";
import {
  assignedCampaign,
  automaticCampaign,
  type Campaign,
  campaignAmong,
  movedMembers,
  newGroup,
} from "./campaign.ts";
import { Candidate, type Outcome } from "./candidate.ts";
import { ElectionTimer } from "./election-timer.ts";
import { blankElection, superseded } from "./refusals.ts";
import type { Inherited, Victory } from "./state-merge.ts";
import { see } from "./votes.ts";

/** How long a deposed leader waits for whoever deposed it before it wants to lead again. */
const LEAD_AGAIN_AFTER_MS = 2_000;

export class Roles {
  readonly #state: GroupState;
  readonly #options: GroupOptions;
  #candidate: Candidate | undefined;
  /** Set while this node leads or wants to. */
  #links: PeerLinks | undefined;
  /** Set from the end of a won candidacy until the end of that turn. */
  #won: { readonly candidate: Candidate | undefined; readonly victory: Victory } | undefined;
  #leadAgainAtMs = 0;
  /** Undefined where a person promotes. */
  readonly #electionTimer: ElectionTimer | undefined;
  /** A person has made it the leader, and it has not had its quorum since: it is given time. */
  #manual = false;
  /** It is to lead no more, since its process ends. */
  #retired = false;
  #elections = 0;
  #deposed = 0;
  /** A person waits for the outcome of the takeover. */
  #promotion: PromiseWithResolvers<void> | undefined;
  #stopped = false;
  #settingsCompared = false;

  constructor(state: GroupState) {
    this.#state = state;
    this.#options = state.options;
    const { failoverMs } = state.options;
    this.#electionTimer =
      failoverMs === undefined ? undefined : new ElectionTimer(failoverMs, state.options);
  }

  get candidate(): Candidate | undefined {
    return this.#candidate;
  }

  get links(): PeerLinks | undefined {
    return this.#links;
  }

  /** How often this node has become the leader. */
  get elections(): number {
    return this.#elections;
  }

  /** How often it led and a higher epoch ended that. */
  get deposed(): number {
    return this.#deposed;
  }

  start(): void {
    this.#compareSettings();
    this.#considerLeading();
  }

  stop(): void {
    this.#electionTimer?.stop();
    this.#stopped = true;
    this.#state.leader?.end("stops");
    this.#dropCandidate();
    this.#links?.stop();
  }

  /** Called now and then. */
  tick(): void {
    const { leader } = this.#state;
    this.#links?.checkSilence();
    leader?.resend();
    leader?.tick();
    this.#candidate?.tick();
    this.#giveUp();
    this.#compareSettings();
    this.#considerLeading();
  }

  // It stands for the lead.

  /** Takes the group over because a person said so; see KvService.promote. */
  promote(manual: { readonly force: boolean }): Promise<void> {
    if (this.#state.leader !== undefined) {
      return Promise.resolve();
    }
    const { identity, slot } = this.#state.record;
    if (this.#state.blank || identity === undefined) {
      throw blankElection(identity?.members ?? []);
    }
    this.#promotion?.reject(superseded());
    this.#promotion = Promise.withResolvers<void>();
    const promoted = this.#promotion.promise;
    this.#dropCandidate();
    this.#startCampaign(
      campaignAmong(this.#state, { members: identity.members, slot }, { manual }),
    );
    return promoted;
  }

  /** What the controller has decided: it leads, follows, or brings others up to date. */
  assign(assignment: Assignment, cluster: ClusterIdentity): void {
    const state = this.#state;
    const known = state.assigned?.assignment;
    if (this.#stopped || (known !== undefined && !isNewer(assignment, known))) {
      return;
    }
    const { generation, primary } = assignment;
    if (known === undefined && state.blank) {
      // Whatever this node promised before it lost its memory, it promised in this generation or an
      // older one. So it must not acknowledge to an older one, even if that one admits it.
      state.update(see(state.record, generation));
    }
    state.assign(assignment, cluster);
    const { leader } = state;
    if (leader !== undefined && generationOf(leader.epoch) === generation) {
      applyAssignment(leader, assignment);
      return;
    }
    if (generation > (known?.generation ?? 0)) {
      this.#dropCandidate();
    }
    if (primary !== this.#options.hello.node || this.#candidate !== undefined) {
      return;
    }
    if (leader === undefined) {
      this.#campaignIfAssigned();
      return;
    }
    leader.handOver(() => {
      // Since then somebody may have deposed it, or it may have been appointed once more.
      if (state.leader === leader && !this.#stopped) {
        this.#stepDown();
        this.#campaignIfAssigned();
      }
    });
  }

  /** Stands if nobody leads and this node should. */
  #considerLeading(): void {
    const { clock, copy } = this.#options;
    const { leader, storageFailure } = this.#state;
    const led = leader ?? this.#currentLeadership();
    if (led !== undefined) {
      this.#electionTimer?.reset();
    }
    const busy = led ?? this.#candidate;
    const stopping = this.#stopped || this.#retired;
    if (stopping || busy !== undefined || clock.nowMs() < this.#leadAgainAtMs) {
      return;
    }
    if (copy > 0) {
      this.#campaignIfAssigned();
      return;
    }
    if (this.#electionTimer !== undefined && storageFailure !== undefined) {
      return;
    }
    const campaign = automaticCampaign(this.#state, this.#electionTimer?.leftMs === 0);
    if (campaign !== undefined) {
      this.#startCampaign(campaign);
    }
  }

  /** The leader that it followed spoke last at this time; see Vigil.lost. */
  leaderLost(lastHeardMs: number): void {
    const electionTimer = this.#electionTimer;
    electionTimer?.lost(lastHeardMs);
    electionTimer?.whenDue(() => this.#considerLeading());
  }

  /** The leader that it follows, unless a controller has begun a later generation. */
  #currentLeadership() {
    const { follower, assigned } = this.#state;
    const { leadership } = follower;
    const generation = assigned?.assignment.generation ?? 0;
    const current = leadership !== undefined && generationOf(leadership.epoch) >= generation;
    return current ? leadership : undefined;
  }

  /** Stands if the controller has appointed this node. */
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
    this.#startCampaign(campaign);
  }

  #startCampaign(campaign: Campaign): void {
    const links = this.#linksTo(campaign.members, campaign.slot);
    const candidate = new Candidate({
      campaign,
      state: this.#state,
      links,
      onOutcome: (outcome) => this.#onOutcome(outcome),
    });
    this.#links = links;
    this.#candidate = candidate;
    links.start();
    candidate.start();
  }

  #linksTo(members: readonly Member[], slot: number): PeerLinks {
    const active = () => this.#state.leader ?? this.#candidate;
    return new PeerLinks({
      ...this.#options,
      members,
      slot,
      events: {
        peerUp: (index) => active()?.peerUp(index),
        peerDown: (index) => active()?.peerDown(index),
        peerMessage: (index, message) => active()?.message(index, message),
      },
    });
  }

  // Its candidacy ends.

  #onOutcome(outcome: Outcome): void {
    const state = this.#state;
    switch (outcome.step) {
      case "lead":
        this.#won = { candidate: this.#candidate, victory: outcome };
        state.schedule();
        return;
      case "bootstrap":
        this.#bootstrapGroup();
        return;
      case "join": {
        const { identity } = outcome;
        const slot = identity.members.indexOf(this.#options.address);
        state.update({ ...state.record, identity, slot });
        this.#dropCandidate();
        this.#considerLeading();
        return;
      }
      case "fail":
        this.#promotion?.reject(outcome.reason);
        this.#promotion = undefined;
        this.#leadAgainLater();
        this.#dropCandidate();
        return;
      case "withdraw":
        this.#dropCandidate();
    }
  }

  #dropCandidate(): void {
    if (this.#candidate !== undefined) {
      this.#candidate.stop();
      this.#candidate = undefined;
      this.#links?.stop();
      this.#links = undefined;
    }
  }

  /** Nobody remembers anything: a new group begins here, and this node leads it with nothing. */
  #bootstrapGroup(): void {
    const state = this.#state;
    const { record, replica } = state;
    const begun = newGroup(state);
    if (begun === undefined) {
      return;
    }
    const { epoch, sequence } = begun;
    if (state.assigned === undefined) {
      this.#settingsCompared = true;
      this.#options.logger.info("group.founded", { epoch, life: begun.record.identity?.groupId });
    }
    state.update({ ...begun.record, promised: Math.max(epoch, record.promised) });
    this.#inherit(epoch, { replica, sequence, inherited: 0, change: { entries: [] } }, true);
  }

  // It leads.

  /** The end of a turn, right before it is stored: what a takeover brought becomes the state. */
  applyVictory(): void {
    const won = this.#won;
    this.#won = undefined;
    if (won === undefined) {
      return;
    }
    const { epoch, stateMerge, known } = won.victory;
    // Somebody may have come before it in this turn.
    if (this.#candidate === won.candidate && this.#mayLead(epoch)) {
      this.#state.update({ ...this.#state.record, ...known });
      this.#inherit(epoch, stateMerge.finish(), false);
    }
  }

  /** This node's state is that of the new epoch's leader; it leads once that is stored. */
  #inherit(epoch: number, inherited: Inherited, bootstrapped: boolean): void {
    const state = this.#state;
    const { replica, sequence } = inherited;
    const commitWatermark = sequence - inherited.inherited;
    state.stage(state.follower.core.takeChange());
    state.stage(inherited.change);
    state.resetFollower({ epoch, replica, watermark: sequence, commitWatermark });
    state.update({ ...state.record, led: epoch });
    const candidate = this.#candidate;
    state.afterwards(() => {
      // Since then it may have been appointed anew, with other members.
      if (this.#candidate === candidate && this.#mayLead(epoch)) {
        this.#lead(epoch, inherited, bootstrapped);
      }
    });
  }

  /** No higher epoch has been heard of. */
  #mayLead(epoch: number): boolean {
    return this.#state.record.promised === epoch || INJECTED_BUG === "no-fence";
  }

  #lead(epoch: number, inherited: Inherited, bootstrapped: boolean): void {
    const state = this.#state;
    const { identity, slot, incarnation, forcedEpoch } = state.record;
    const candidateLinks = this.#links;
    if (identity === undefined || candidateLinks === undefined || this.#stopped) {
      return;
    }
    const { quorum } = state;
    this.#manual = this.#candidate?.manual === true;
    this.#candidate?.stop();
    this.#candidate = undefined;
    const assignment = state.assigned?.assignment;
    const members = assignment?.members ?? inPlace(identity.members);
    // Members of earlier generations had to promise, but they are not led.
    const links = assignment === undefined ? candidateLinks : this.#linksTo(members, slot);
    this.#links = links;
    const leader = new GroupLeader(
      {
        ...{ ...inherited, epoch, identity, slot, incarnation, quorum, forcedEpoch, bootstrapped },
        members: members.map((member) => member.slot),
        copies: new Map(assignment?.members.map((member) => [member.slot, member.copy])),
      },
      { ...this.#options, links, host: state, fenced: (promised) => this.#fenced(promised) },
    );
    state.leader = leader;
    if (links !== candidateLinks) {
      links.start();
      candidateLinks.stop();
    }
    const { sequence, inherited: uncommitted } = inherited;
    const { logger } = this.#options;
    logger.info("leader.leads", { epoch: generationOf(epoch), sequence, uncommitted });
    this.#elections += 1;
    leader.start();
    if (assignment !== undefined) {
      applyAssignment(leader, assignment);
    }
    this.#options.changed();
    this.#promotion?.resolve();
    this.#promotion = undefined;
  }

  // It gives way.

  /**
   * Another node is to lead this generation: calls back once what this one accepted, if it leads an
   * older one, is settled, or after a while.
   */
  handOverBefore(generation: number, drained: () => void): void {
    const { leader } = this.#state;
    if (leader !== undefined && generationOf(leader.epoch) < generation) {
      leader.handOver(drained);
    } else {
      drained();
    }
  }

  /** Somebody leads this epoch or was promised it: whatever is older ends here. */
  yieldTo(epoch: number): void {
    const { leader } = this.#state;
    if (leader !== undefined && leader.epoch < epoch) {
      this.#stepDown();
    }
    this.#electionTimer?.reset();
    const candidate = this.#candidate;
    if (candidate !== undefined && !(candidate.manual && !candidate.voting)) {
      this.#leadAgainLater();
      this.#promotion?.reject(superseded());
      this.#promotion = undefined;
      this.#dropCandidate();
    }
    const { follower } = this.#state;
    if (follower.leadership !== undefined && follower.leadership.epoch < epoch) {
      follower.unfollow();
    }
  }

  /**
   * Where the group heals itself, a leader that reaches too few members to write, or not its own
   * disk, gives up: the few that hear it would else keep the others from leading.
   */
  #giveUp(): void {
    const { leader, storageFailure } = this.#state;
    if (leader === undefined || this.#electionTimer === undefined) {
      return;
    }
    const works = leader.reachesQuorum && storageFailure === undefined;
    this.#manual &&= !works;
    if (this.#electionTimer.shouldStepDown(works || this.#manual)) {
      this.#options.logger.warn("leader.gave_up", { epoch: generationOf(leader.epoch) });
      this.#stepDown();
    }
  }

  /**
   * This process ends: settles what it has accepted as the leader, and then gives the lead up, so
   * that another node takes it at once. It never stands again.
   */
  retire(): void {
    this.#retired = true;
    this.#state.follower.leave();
    const { leader } = this.#state;
    leader?.handOver(() => {
      if (this.#state.leader === leader && !this.#stopped) {
        this.#stepDown();
      }
    });
  }

  /** A follower of this leader has promised a higher epoch. */
  #fenced(promised: number): void {
    this.#state.update(see(this.#state.record, promised));
    this.#stepDown();
  }

  #stepDown(): void {
    const state = this.#state;
    const { leader, record } = state;
    if (leader === undefined) {
      return;
    }
    const { logger } = this.#options;
    const [epoch, promised] = [leader.epoch, record.promised].map(generationOf);
    if (leader.handsOver) {
      logger.info("leader.handed_over", { epoch, promised });
    } else if (record.promised > leader.epoch) {
      logger.warn("leader.deposed", { epoch, promised });
      this.#deposed += 1;
    }
    this.#options.changed();
    leader.end("deposed");
    state.stage(leader.takeChange());
    state.resetFollower(leader.holding);
    if (this.#retired) {
      state.follower.leave();
    }
    state.leader = undefined;
    this.#links?.stop();
    this.#links = undefined;
    this.#leadAgainLater();
    state.schedule();
  }

  #leadAgainLater(): void {
    const { clock, random, failoverMs = LEAD_AGAIN_AFTER_MS } = this.#options;
    const pauseMs = Math.min(LEAD_AGAIN_AFTER_MS, failoverMs);
    this.#leadAgainAtMs = clock.nowMs() + pauseMs * (1 + random.next());
  }

  // It was started with settings.

  /** Says once, as soon as it knows its group, that the group has others than it was told. */
  #compareSettings(): void {
    const { bootstrap, logger } = this.#options;
    const { record, blank, quorum } = this.#state;
    const { identity } = record;
    if (this.#settingsCompared || bootstrap === undefined || identity === undefined || blank) {
      return;
    }
    this.#settingsCompared = true;
    const writeQuorum = quorum.target;
    const moved = movedMembers(this.#state);
    for (const reason of settingsThatDiffer(bootstrap, { ...identity, writeQuorum }, moved)) {
      logger.warn("settings.differ", { reason });
    }
  }
}

/** Takes in what has changed within the generation that this leader leads. */
function applyAssignment(leader: GroupLeader, { learners, retained, earlier }: Assignment): void {
  leader.setLearners(learners);
  // A former member may be listed as retained only once the earlier generations are done with.
  leader.keepTombstones(retained.length > 0 || earlier.length > 0);
}
