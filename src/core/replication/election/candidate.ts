/**
 * Runs an election campaign. The steps appear in this file in order: a pre-vote that changes no
 * state (pre-vote.ts), vote requests once enough members are reachable, the vote count
 * (vote-count.ts), and fetching the entries that the voters have and the candidate lacks
 * (state-merge.ts). Once no other leader can hold a read lease (lease-wait.ts), the node becomes
 * leader (leader-role.ts).
 *
 * A manual campaign (`kvnode promote`) proceeds even if there is a leader, and fails with a list of
 * the missing members. The last leader, or an empty node that bootstraps the group, retries
 * indefinitely and defers to any live leader. An assigned primary also retries indefinitely, but
 * its pre-vote waits only for the previous leader, so that this leader can commit its pending
 * writes.
 */

import type { Cancel } from "#base/clock.ts";
import type { KvError } from "#base/errors.ts";
import { invariant } from "#base/invariant.ts";
import { maxOf } from "#base/structures/arrays.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type {
  AnswerMessage,
  FetchedMessage,
  StateMessage,
  VoteMessage,
} from "../../contracts/protocol/messages.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import { withKeptData } from "../../contracts/protocol/replica-state.ts";
import { EPOCH_MODULUS, epochWithin, nextEpoch } from "../../entries/formats/epoch.ts";
import type { Link } from "../../links/network.ts";
import { ADVANCING_MS, type Member, type PeerLink } from "../../links/peer-link.ts";
import type { PeerLinks } from "../../links/peer-links.ts";
import { assertRule } from "../assert-rule.ts";
import type { LeaderClock } from "../clock/leader-clock.ts";
import { isSuspect } from "../rollback/rollback-check.ts";
import { grantVote } from "../votes.ts";
import { addressesOf, type Campaign, copyOf, newVoteCount } from "./campaign.ts";
import type { CandidateHost } from "./hosts.ts";
import { LeaseWait } from "./lease-wait.ts";
import { LAST_LEADER_MS, PreVote, type PreVoteEnd, type PreVoteOptions } from "./pre-vote.ts";
import {
  electionInProgress,
  lookingForLeader,
  overtaken,
  tookTooLong,
  whyUnsafe,
} from "./refusals.ts";
import { type Victory, victoryOf } from "./state-merge.ts";
import { type ElectionTimeouts, electionTimeouts } from "./timeouts.ts";
import type { ElectionDecision, VoteCount } from "./vote-count.ts";

/** How long a manual campaign runs before it fails, not counting time in which data is arriving. */
const MANUAL_MS_MAX = 10_000;
/** Upper limit of the random delay before a retry, which keeps rivals from colliding repeatedly. */
const RETRY_DELAY_MS_MAX = 300;
/** The first and the last interval at which `hurry` repeats the pre-vote. It doubles each time. */
const HURRY_FIRST_MS = 25;
const HURRY_LAST_MS = 200;

/**
 * The request number of a `requestVote` that only restarts a voter's election timer. VoteCount
 * never uses this number, so the vote that answers it is ignored.
 */
const REMINDER = 0;

/** How a campaign ends: with a victory, or with a result of the pre-vote. */
export type CampaignOutcome = ({ readonly step: "lead" } & Victory) | PreVoteEnd;

export interface CandidateOptions extends PreVoteOptions {
  readonly state: CandidateHost;
  /** Collects the members' clock reports, from which the new leader determines the downtime. */
  readonly leaderClock: LeaderClock;
  /** Called with the campaign's outcome, at most once. */
  onOutcome(outcome: CampaignOutcome): void;
}

export class Candidate {
  readonly campaign: Campaign;
  readonly links: PeerLinks;
  readonly leaderClock: LeaderClock;
  readonly #options: CandidateOptions;
  readonly #state: CandidateHost;
  readonly #leaseWait: LeaseWait;
  #manualEndsMs: number;
  #tickedAtMs: number;
  #fetchedAtMs = Number.NEGATIVE_INFINITY;
  readonly #timeouts: ElectionTimeouts;
  #phase: "pre-vote" | "voting" | "fetching" | "done" = "pre-vote";
  #phaseStartedMs: number;
  #preVote: PreVote;
  /** The highest epoch reported in a `fenced` message. */
  #seen = 0;
  /** The epoch for which votes are being requested. */
  #epoch = 0;
  /** Set once the candidate's own vote is stored. */
  #voteCount: VoteCount | undefined;
  /** Set while entries are being fetched. */
  #victory: Victory | undefined;
  /** The votes that decided the election, by slot. A member may have voted again since. */
  #decisiveVotes: ReadonlyMap<number, VoteState | undefined> | undefined;
  /** Why this node is not leader yet. A manual campaign that times out fails with this error. */
  #waitsFor: KvError;
  #lastReason = "";
  #cancelHurry: Cancel = () => {};

  constructor(options: CandidateOptions) {
    this.#options = options;
    const { campaign, state, links } = options;
    this.campaign = campaign;
    this.#state = state;
    this.links = links;
    this.leaderClock = options.leaderClock;
    this.#phaseStartedMs = this.#tickedAtMs = this.#nowMs;
    this.#manualEndsMs = this.#nowMs + MANUAL_MS_MAX;
    this.#timeouts = electionTimeouts(state.options.failoverMs);
    this.#preVote = new PreVote(options);
    this.#leaseWait = new LeaseWait(state, () => this.#winIfReady());
    this.#waitsFor = this.manual
      ? tookTooLong()
      : lookingForLeader(campaign.bootstrap?.writeQuorum ?? 1);
  }

  /** Whether the candidate has voted for itself and is collecting votes or entries. */
  get voting(): boolean {
    return this.#phase === "voting" || this.#phase === "fetching";
  }

  /**
   * Whether data is arriving: fetched pages, or a large message that holds up an awaited answer.
   */
  get isAdvancing(): boolean {
    if (this.#phase === "pre-vote") return this.#preVote.awaitsTransfer;
    const isFetching = this.#nowMs - this.#fetchedAtMs < ADVANCING_MS;
    return this.voting && (isFetching || this.#awaited.some((peer) => peer.isDelayed));
  }

  /** Whether the handshake with some member is making progress. */
  get isConnecting(): boolean {
    return this.links.peers.some(
      (peer) => !peer.isReachable && peer.hasAdvancedWithin(ADVANCING_MS),
    );
  }

  /** The error that clients get while this node is not leader yet. */
  get reason(): KvError {
    return this.manual || this.voting ? electionInProgress() : this.#waitsFor;
  }

  /** Whether an operator started this election. */
  get manual(): boolean {
    return this.campaign.manual !== undefined;
  }

  start(): void {
    this.links.peers.forEach((peer, index) => {
      if (peer.connected) {
        this.peerUp(index);
      }
    });
    this.#evaluatePreVote();
    if (this.campaign.assigned !== undefined && this.#phase === "pre-vote") {
      this.#state.options.clock.after(LAST_LEADER_MS, () => this.#evaluatePreVote());
    }
  }

  /**
   * Repeats the pre-vote at short intervals, without waiting for the next tick. Members that still
   * reported a leader are about to lose it too.
   */
  hurry(delayMs = HURRY_FIRST_MS): void {
    const preVote = this.#preVote;
    this.#cancelHurry();
    this.#cancelHurry = this.#state.options.clock.after(delayMs, () => {
      if (this.#phase === "pre-vote" && this.#preVote === preVote) {
        preVote.queryFollowers();
        if (delayMs < HURRY_LAST_MS) this.hurry(2 * delayMs);
      }
    });
  }

  /**
   * Called when part of a large message has arrived on this link, which may extend the pre-vote.
   */
  delayed(link: Link): void {
    this.#preVote.delayed(link);
  }

  /** Ends the campaign; later messages are ignored. */
  stop(): void {
    this.#phase = "done";
  }

  peerUp(index: number): void {
    if (this.#phase === "pre-vote") {
      this.#preVote.query(index);
    } else if (this.voting) {
      // Also request votes while fetching entries. If the voter that is sending them stalls, a late
      // voter may have to take its place.
      this.#requestVote(this.links.slotOf(index));
    }
  }

  peerDown(index: number): void {
    const slot = this.links.slotOf(index);
    this.#preVote.forget(slot);
    if (this.#phase === "voting") {
      this.#voteCount?.disconnected(slot);
    }
    if (this.#phase === "fetching" && this.#victory?.stateMerge.next?.slot === slot) {
      this.#restart();
    }
  }

  message(index: number, message: AnswerMessage): void {
    const slot = this.links.slotOf(index);
    if (this.#hears(message)) {
      return;
    }
    this.leaderClock.receive(message);
    if (message.type === "state") {
      this.#onState(slot, message);
    } else if (message.epoch === this.#epoch && this.voting) {
      if (message.type === "vote") {
        this.#onVote(slot, message);
      } else if (message.type === "fenced") {
        this.#seen = Math.max(this.#seen, message.promised);
        this.#restart();
      } else if (message.type === "fetched") {
        this.#onFetched(slot, message);
      }
    }
  }

  /** Called periodically to handle timeouts and resend requests. */
  tick(): void {
    const nowMs = this.#nowMs;
    if (this.isAdvancing) {
      this.#manualEndsMs += nowMs - this.#tickedAtMs;
      this.#remindVoters();
    }
    this.#tickedAtMs = nowMs;
    const phaseMs = nowMs - this.#activeAtMs(true);
    const { stepMs, sourceMs } = this.#timeouts;
    // The source is the voter that entries are being fetched from. If it is ahead of all other
    // voters, it times out even while its page is still arriving. Otherwise an arriving page counts
    // as activity, because another voter would take just as long to send the same entries, and
    // might be dropped in turn.
    const sourceWaitMs = this.#isSourceAhead() ? nowMs - this.#activeAtMs(false) : phaseMs;
    if (this.manual && nowMs > this.#manualEndsMs) {
      this.#options.onOutcome({ step: "fail", reason: this.#waitsFor });
    } else if (this.#widens()) {
      return;
    } else if (this.#phase === "pre-vote") {
      this.links.peers.forEach((_, index) => {
        this.#preVote.query(index);
      });
      this.#evaluatePreVote();
    } else if (this.#phase === "fetching" && sourceWaitMs >= sourceMs && this.#skipSource()) {
      return;
    } else if (phaseMs > stepMs) {
      this.#logReason();
      this.#restart();
    } else if (this.#phase === "voting") {
      this.#count();
    }
  }

  get #awaited(): PeerLink[] {
    return this.links.peers.filter(({ slot }) =>
      this.#phase === "fetching"
        ? slot === this.#victory?.stateMerge.next?.slot
        : this.#voteCount?.answerOf(slot) === undefined,
    );
  }

  /**
   * Returns the start of the phase, or the last sign of life of an awaited voter if that is later.
   */
  #activeAtMs(countsTransfers: boolean): number {
    const work = this.#state.options.clock.longWork;
    const startedMs = this.#phaseStartedMs;
    return this.#awaited.reduce((atMs, { peer, delayedAtMs }) => {
      const heardAtMs = countsTransfers ? Math.max(startedMs, delayedAtMs) : startedMs;
      return Math.max(atMs, work.aliveAtMs(peer?.instance, heardAtMs));
    }, startedMs);
  }

  /**
   * Whether the voter that entries are being fetched from has a higher watermark than every other
   * voter.
   */
  #isSourceAhead(): boolean {
    const source = this.#victory?.stateMerge.next?.slot ?? -1;
    const watermarkOf = (slot: number) => this.#voteCount?.answerOf(slot)?.watermark ?? 0;
    return this.links.peers.every(
      ({ slot }) => slot === source || watermarkOf(slot) < watermarkOf(source),
    );
  }

  /**
   * Restarts the voters' election timers. The voters could otherwise elect a rival, which would
   * have to fetch the entries from the start.
   */
  #remindVoters(): void {
    for (const { slot } of this.links.peers) {
      if (this.#voteCount?.answerOf(slot) !== undefined) this.#requestVote(slot, REMINDER);
    }
  }

  /** Records the membership in a reply. Returns true if that membership has ended this campaign. */
  #hears(message: AnswerMessage): boolean {
    const { record, roster } = this.#state;
    const isOurs =
      message.type === "vote" ||
      (message.type === "state" && message.identity?.groupId === record.identity?.groupId);
    const membership = isOurs ? message.voteState.quorum.membership : undefined;
    roster.hear(membership);
    return membership !== undefined && this.#widens();
  }

  /**
   * Ends the campaign, so that it can start again with the current members, if it lacks a link to a
   * voter or this node no longer has its slot. Returns whether it did.
   */
  #widens(): boolean {
    const { roster, record, kept } = this.#state;
    const { assigned, members, slot } = this.campaign;
    if (assigned !== undefined || record.identity === undefined) return false;
    if (kept.epoch === 0 && record.slot !== slot) return false;
    const hasOtherSlot = kept.epoch > 0 && roster.place.slot !== slot;
    const isLinked = (elector: Member) =>
      members.some((member) => member.slot === elector.slot && member.address === elector.address);
    const isRemoved = roster.removed && INJECTED_BUG !== "removed-gets-votes";
    const mayRestart = this.#phase === "pre-vote" || this.#phase === "voting";
    const ends = mayRestart && (isRemoved || hasOtherSlot || !roster.electors.every(isLinked));
    if (ends) {
      this.#options.onOutcome({ step: "widen" });
    }
    return ends;
  }

  // Step 1: the pre-vote.

  #onState(slot: number, reply: StateMessage): void {
    if (this.#phase === "pre-vote" && this.#preVote.onState(slot, reply)) {
      this.#evaluatePreVote();
    }
  }

  #evaluatePreVote(): void {
    const isReady = this.#phase === "pre-vote" && !this.#state.follower.core.loading;
    const result = isReady ? this.#preVote.decide() : undefined;
    if (result === undefined) {
      return;
    }
    switch (result.step) {
      case "wait":
        this.#waitBecause(result.reason);
        return;
      case "vote":
        this.#beginVoting();
        return;
      case "bootstrap":
        this.#phase = "done";
        if (result.silent.length > 0) {
          this.#warnOfAbsent(result.silent);
        }
        this.#options.onOutcome(result);
        return;
      default:
        this.#options.onOutcome(result);
    }
  }

  #warnOfAbsent(slots: readonly number[]): void {
    const warning =
      `A new group was created without ${addressesOf(this.campaign, slots).join(", ")}: ` +
      "any data that they hold from an earlier group is not included.";
    if (this.campaign.assigned?.begun === true) {
      // Report a possible loss of writes, because the controller knows that this partition has
      // accepted some.
      this.#state.possibleLoss(warning);
      return;
    }
    const advice = "On a first installation, start them; this warning clears when they join empty.";
    this.#state.possibleLoss(`${warning} ${advice}`, slots);
  }

  // Step 2: vote for itself in a new epoch, and request the other members' votes.

  #beginVoting(): void {
    const state = this.#state;
    const epoch = this.#newEpoch();
    if (epoch === undefined) {
      this.#waitBecause(overtaken());
      return;
    }
    this.#enter("voting");
    this.#epoch = epoch;
    this.#voteCount = undefined;
    const promised = grantVote(state.record, { epoch });
    invariant(promised !== undefined, "a candidate's epoch is not below any that it has seen");
    state.follower.unfollow();
    // Store the campaign's slot now and no earlier. The pre-vote needed the previously stored slot
    // to detect a rollback; see Roster.place.
    state.update({ ...promised, slot: this.campaign.slot });
    state.afterwards(() => {
      if (this.#phase === "voting" && this.#epoch === epoch) {
        this.#voteCount = newVoteCount(this.campaign, this.#options.state);
        this.links.peers.forEach((_, index) => {
          this.#requestVote(this.links.slotOf(index));
        });
        this.#count();
      }
    });
  }

  /**
   * Picks an epoch above all known ones. Returns undefined if the assigned generation has been
   * superseded.
   */
  #newEpoch(): number | undefined {
    const { members, slot, assigned, manual } = this.campaign;
    const random = this.#state.options.random.next();
    // The voters of a forced election may have forgotten later epochs. Below a known position, the
    // new leader would count as rolled back at once.
    const known = manual?.force ? (this.#state.knownPositions?.members ?? []) : [];
    const promises = [this.#state.record.promised, this.#seen, this.#preVote.promised];
    const seen = maxOf([...promises, ...known.map(({ syncedEpoch }) => syncedEpoch)]);
    // Once the members have changed, a slot can exceed the number of members, because slots are not
    // reused. A fixed modulus then keeps the candidates' epochs distinct.
    const modulus = this.#state.roster.newest === undefined ? members.length : EPOCH_MODULUS;
    return assigned === undefined
      ? nextEpoch({ seen, slot, members: modulus, random })
      : epochWithin({ generation: assigned.generation, seen, random });
  }

  #requestVote(slot: number, number?: number): void {
    const { identity, incarnation } = this.#state.record;
    const peer = this.links.at(slot);
    if (this.#voteCount === undefined || identity === undefined || !peer?.connected) {
      return;
    }
    assertRule(this.#state.storedPromise >= this.#epoch, "a candidate stores its own vote first");
    peer.send({
      type: "requestVote",
      group: this.#state.options.group,
      epoch: this.#epoch,
      identity,
      slot,
      copy: copyOf(this.campaign, slot),
      number: number ?? this.#voteCount.requestVote(slot),
      candidate: this.campaign.slot,
      incarnation,
      empty: this.#state.empty,
      membership: this.#state.roster.newest,
      positions: this.#state.knownPositions,
    });
  }

  // Step 3: count the votes.

  #onVote(slot: number, { number, voteState }: VoteMessage): void {
    const inDoubt = this.#voteCount?.addVote(slot, number, voteState) ?? [];
    for (const other of inDoubt) {
      this.#requestVote(other);
    }
    this.#recheckVoters();
    if (this.#phase === "fetching") this.#leaseWait.voted(voteState);
    this.#count();
  }

  /**
   * Requests a vote again if it shows less data than its voter is known to have confirmed. That
   * voter may have been rolled back, and the new request lets it find out.
   */
  #recheckVoters(): void {
    for (const { slot } of this.campaign.members) {
      const vote = this.#voteCount?.answerOf(slot);
      if (vote !== undefined && isSuspect(this.#state, vote)) {
        this.#voteCount?.forget(slot);
        this.#requestVote(slot);
      }
    }
  }

  #count(): void {
    const voteCount = this.#voteCount;
    if (voteCount === undefined || this.#phase !== "voting") {
      return;
    }
    const forced = this.campaign.manual?.force === true;
    const mayWait = this.#nowMs - this.#phaseStartedMs < this.#timeouts.allRepliesMs;
    let decision = voteCount.decide({ force: forced && !mayWait });
    if (decision.step === "wait") {
      this.#waitBecause(whyUnsafe(decision, this.campaign, this.#options.state));
      const canAnswer = (slot: number) => this.links.at(slot)?.connected ?? false;
      if (!forced || decision.missing.some(canAnswer)) {
        return;
      }
      decision = voteCount.decide({ force: true });
    }
    if (decision.step === "wait") return;
    // If a member has data from a later forced election, wait a while for that member's vote. The
    // forced election had no quorum, so a quorum of other votes may still miss its leader's writes.
    const newest = decision.step === "merge" ? decision.epoch : this.#state.voteState.syncedEpoch;
    if (!(mayWait && this.#preVote.knowsForcedAfter(newest))) this.#beginFetching(decision);
  }

  // Step 4: fetch the entries that the voters have and this node lacks.

  #beginFetching(decision: Exclude<ElectionDecision, { step: "wait" }>): void {
    const epoch = this.#epoch;
    if (decision.step === "merge" && decision.mayLoseWrites) {
      const missing = addressesOf(this.campaign, decision.missing).join(", ");
      this.#state.possibleLoss(
        `This node became leader in epoch ${Math.floor(epoch)} with too few votes to rule ` +
          "out data loss. Acknowledged writes stored only on " +
          `${missing || "nodes that lost their data"} are lost.`,
      );
    }
    const { members, slot } = this.campaign;
    const { kept: contents, voteState } = this.#state;
    const votes = new Map(
      members.map((member) => {
        const vote = member.slot === slot ? voteState : this.#voteCount?.answerOf(member.slot);
        return [member.slot, vote && withKeptData(vote)];
      }),
    );
    this.#decisiveVotes = votes;
    const lastEpoch = decision.step === "merge" ? decision.epoch : voteState.led;
    this.#leaseWait.begin(lastEpoch, votes.values());
    this.#victory = victoryOf(decision, { epoch, slot, contents, votes });
    if (this.manual) {
      this.#waitsFor = tookTooLong();
    }
    this.#enter("fetching");
    if (!this.#victory.stateMerge.keepsOwn) {
      this.#state.stage({ clearIncoming: true });
      this.#state.schedule();
    }
    this.#fetch(this.#victory);
  }

  /** Requests the next page. */
  #fetch(victory: Victory): void {
    const { next } = victory.stateMerge;
    if (next === undefined) {
      this.#winIfReady();
      return;
    }
    const peer = this.links.at(next.slot);
    if (peer?.connected) {
      const { group } = this.#state.options;
      peer.send({ type: "fetch", group, epoch: this.#epoch, above: next.above });
    } else {
      this.#restart();
    }
  }

  #winIfReady(): void {
    const victory = this.#victory;
    if (this.#phase !== "fetching" || victory === undefined) return;
    if (victory.stateMerge.next !== undefined || !this.#leaseWait.isOver) return;
    this.#phase = "done";
    this.#options.onOutcome({ step: "lead", ...victory });
  }

  #onFetched(slot: number, page: FetchedMessage): void {
    const victory = this.#victory;
    const next = victory?.stateMerge.next;
    if (this.#phase !== "fetching" || victory === undefined || next?.slot !== slot) {
      return;
    }
    if (page.incarnation !== this.#decisiveVotes?.get(slot)?.incarnation) {
      // The source has lost the state that it voted with, so its entries cannot be used.
      this.#restart();
      return;
    }
    if (page.above !== next.above) {
      return;
    }
    this.#phaseStartedMs = this.#fetchedAtMs = this.#nowMs;
    const kept = victory.stateMerge.take(slot, page);
    if (kept !== undefined) {
      this.#state.stage(kept);
      this.#state.schedule();
    }
    this.#fetch(victory);
  }

  /**
   * Drops the voter that entries are being fetched from, if the other votes are enough without it,
   * and returns whether it did. That voter's large messages may be getting lost while its small
   * ones arrive.
   */
  #skipSource(): boolean {
    const without = this.#victory?.stateMerge.next?.slot;
    const decision = without === undefined ? undefined : this.#voteCount?.decide({ without });
    const isEnough =
      decision?.step === "again" || (decision?.step === "merge" && !decision.mayLoseWrites);
    if (isEnough) {
      this.#beginFetching(decision);
    }
    return isEnough;
  }

  /** Returns to the pre-vote after a random delay. */
  #restart(): void {
    const { clock, random } = this.#state.options;
    this.#enter("pre-vote");
    this.#preVote = new PreVote(this.#options);
    this.#voteCount = undefined;
    this.#victory = undefined;
    clock.after(random.next() * RETRY_DELAY_MS_MAX, () => {
      if (this.#phase === "pre-vote") {
        this.tick();
      }
    });
  }

  #enter(phase: "pre-vote" | "voting" | "fetching"): void {
    this.#phase = phase;
    this.#phaseStartedMs = this.#nowMs;
  }

  get #nowMs(): number {
    return this.#state.options.clock.longWork.ownClock.nowMs();
  }

  #waitBecause(reason: KvError): void {
    this.#waitsFor = reason;
    // Do not log while votes are arriving, because the next one may be enough.
    if (!this.voting) {
      this.#logReason();
    }
  }

  /** Logs why the campaign is waiting. A manual campaign reports this to its caller instead. */
  #logReason(): void {
    const { message } = this.#waitsFor;
    if (message !== this.#lastReason && !this.manual) {
      this.#lastReason = message;
      this.#state.options.logger.warn("takeover.waits", { reason: message });
    }
  }
}
