/** A node's time as leader: it starts a GroupLeader after an election, and steps down again. */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { Assignment } from "../../contracts/protocol/assignment.ts";
import type { GroupIdentity } from "../../contracts/protocol/group-record.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import { hasNeverVoted } from "../../entries/group/membership.ts";
import type { Member } from "../../links/peer-link.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import type { LeaderClock } from "../clock/leader-clock.ts";
import { GroupLeader } from "../leader/group-leader.ts";
import { see } from "../votes.ts";
import type { LeaderRoleHost } from "./hosts.ts";
import type { Inherited } from "./state-merge.ts";
import { Succession } from "./succession.ts";

/** What a successful candidate passes on once its new state is stored. */
export interface Elected {
  readonly epoch: number;
  readonly identity: GroupIdentity;
  readonly inherited: Inherited;
  /** Whether the node has just created the group. */
  readonly bootstrapped: boolean;
  /** Whether an operator started the election. */
  readonly manual: boolean;
  /** Whether the previous leader named this node as its successor. */
  readonly wasNamed: boolean;
  /** The candidate's links, which now belong to the leader. */
  readonly links: PeerLinks;
  readonly leaderClock: LeaderClock;
}

/** What Roles provides to the candidate and the leader alike. */
export interface RoleParts {
  linksTo(members: readonly Member[], slot: number): PeerLinks;
  /** Delays this node's next automatic campaign. */
  backOff(): void;
}

type LeaderRoleParts = RoleParts & { readonly state: LeaderRoleHost };

export class LeaderRole {
  /** How often this node was elected, and how often a higher epoch deposed it. */
  readonly counters = { elections: 0, fenced: 0 };
  /** Set while this node is the leader. */
  links: PeerLinks | undefined;
  /** Whether the process is shutting down, so that this node must not lead again. */
  retired = false;
  readonly #parts: LeaderRoleParts;
  readonly #state: LeaderRoleHost;
  readonly #succession: Succession;
  /**
   * Set from a manual election until the leader first has a quorum. Until then, the leader does not
   * step down for lack of a quorum, so that the operator has time to lower it.
   */
  #manual = false;
  /** Since when this leader has had no quorum; undefined while it has one. */
  #shortSinceMs: number | undefined;
  #stopped = false;

  constructor(parts: LeaderRoleParts) {
    this.#parts = parts;
    this.#state = parts.state;
    this.#succession = new Succession(parts.state);
  }

  start({ links: voterLinks, leaderClock, ...elected }: Elected): void {
    const { epoch, identity, inherited, bootstrapped, manual } = elected;
    const state = this.#state;
    const { options, quorum } = state;
    const { slot, incarnation, forcedEpoch } = state.record;
    this.#manual = manual;
    if (INJECTED_BUG !== "timer-outlives-term") this.#shortSinceMs = undefined;
    const assignment = state.assigned?.assignment;
    const members =
      assignment?.members ?? state.roster.members.filter((one) => !hasNeverVoted(one));
    // The campaign's links may include former members, which had to vote but do not become
    // followers. So reuse those links only if they match the members. The leader adds links to
    // learners itself.
    const others = members.filter((member) => member.slot !== slot);
    const isLinked = ({ slot, address }: Member) => voterLinks.at(slot)?.address === address;
    const areSame = others.length === voterLinks.peers.length && others.every(isLinked);
    const links =
      assignment === undefined && areSame ? voterLinks : this.#parts.linksTo(members, slot);
    this.links = links;
    this.#succession.elected(elected.wasNamed);
    const leader = new GroupLeader(
      {
        ...inherited,
        epoch,
        identity,
        slot,
        incarnation,
        quorum,
        forcedEpoch,
        bootstrapped,
        members: members.map((member) => member.slot),
        copies: new Map(assignment?.members.map((member) => [member.slot, member.copy])),
      },
      {
        ...options,
        links,
        leaderClock,
        host: state,
        fenced: (promised) => this.#fenced(promised),
        handOver: () => this.#handOverIfPossible(),
      },
    );
    state.startLeading(leader);
    if (links !== voterLinks) {
      links.start();
      voterLinks.stop();
    }
    const { sequence, inherited: uncommitted } = inherited;
    options.logger.info("leader.leads", { epoch: generationOf(epoch), sequence, uncommitted });
    this.counters.elections += 1;
    leader.start();
    if (assignment !== undefined) {
      applyAssignment(leader, assignment);
    }
    options.changed();
  }

  stop(): void {
    this.#stopped = true;
    this.#state.leader?.end("stops");
    this.links?.stop();
  }

  /**
   * With automatic failover, a leader steps down if it has too few followers to write or its disk
   * has failed. Otherwise the few followers that still reach it would block an election.
   */
  checkQuorum(): void {
    const { leader, storageFailure, options } = this.#state;
    if (leader === undefined || options.failoverMs === undefined) {
      return;
    }
    const works = leader.reachesQuorum && storageFailure === undefined;
    this.#manual &&= !works;
    const work = options.clock.longWork;
    const nowMs = work.ownClock.nowMs();
    const isExcused = this.#manual || (leader.awaitsTransfer && storageFailure === undefined);
    this.#shortSinceMs = works || isExcused ? undefined : (this.#shortSinceMs ?? nowMs);
    if (work.silentMs(this.#shortSinceMs ?? nowMs) >= options.failoverMs) {
      options.logger.warn("leader.gave_up", { epoch: generationOf(leader.epoch) });
      this.stepDown();
    }
  }

  /** With automatic failover, a leader makes way for a follower that should lead instead. */
  checkSuccession(): void {
    const { leader, options } = this.#state;
    const { failoverMs, copy } = options;
    if (!leader || !this.links || failoverMs === undefined || copy > 0 || leader.handsOver) return;
    if (this.#succession.isDue(leader, this.links, failoverMs)) this.#handOver();
  }

  /** Hands over for good, because the process is shutting down. */
  retire(): void {
    this.retired = true;
    this.#state.follower.leave();
    this.#handOver();
  }

  /** Commits the pending writes, steps down and calls back, unless the leader is deposed first. */
  drainAndStepDown(steppedDown: () => void): void {
    this.#whenDrained(() => {
      this.stepDown();
      steppedDown();
    });
  }

  /** Becomes a follower without a leader, and fails the requests that are still waiting. */
  stepDown(): void {
    const state = this.#state;
    const { leader, record, options } = state;
    if (leader === undefined) {
      return;
    }
    const [epoch, promised] = [leader.epoch, record.promised].map(generationOf);
    if (leader.handsOver) {
      options.logger.info("leader.handed_over", { epoch, promised });
    } else if (record.promised > leader.epoch) {
      options.logger.warn("leader.deposed", { epoch, promised });
      this.counters.fenced += 1;
    }
    options.changed();
    leader.end("deposed");
    state.stopLeading();
    if (this.retired) {
      state.follower.leave();
    }
    this.links?.stop();
    this.links = undefined;
    this.#parts.backOff();
    state.schedule();
  }

  #handOverIfPossible(): boolean {
    const { leader } = this.#state;
    if (!leader || !this.links || !this.#succession.successor(leader, this.links)) return false;
    if (!leader.handsOver) this.#handOver();
    return true;
  }

  /**
   * Commits the pending writes, names a successor and steps down. The choice comes last, because a
   * follower may fail meanwhile. Without an up-to-date voter, an ordinary election follows.
   */
  #handOver(): void {
    this.#whenDrained((leader) => {
      const { links } = this;
      const successor = links && this.#succession.successor(leader, links)?.slot;
      if (successor !== undefined && INJECTED_BUG !== "successor-unnamed") {
        leader.nameSuccessor(successor);
      }
      this.stepDown();
    });
  }

  #whenDrained(stepDown: (leader: GroupLeader) => void): void {
    const { leader } = this.#state;
    leader?.handOver(() => {
      if (this.#state.leader === leader && !this.#stopped) {
        stepDown(leader);
      }
    });
  }

  /** Steps down, because a follower has voted in the higher epoch `promised`. */
  #fenced(promised: number): void {
    this.#state.update(see(this.#state.record, promised));
    this.stepDown();
  }
}

/** Applies the parts of an assignment that can change within the leader's generation. */
export function applyAssignment(leader: GroupLeader, assignment: Assignment): void {
  const { learners, retained, earlier } = assignment;
  leader.setLearners(learners);
  // Keep tombstones while a former replica may return. That includes the members of earlier
  // generations, which the controller may list as `retained` only after it drops those generations.
  leader.keepTombstones(retained.length > 0 || earlier.length > 0);
}
