/**
 * How a node comes to lead, from top to bottom: it *hears* the other members out, which binds
 * nobody (hearing.ts); when enough of them are there it *asks* for their promises; it *counts*
 * those (takeover.ts); with enough of them it *fetches* what the members hold and it does not
 * (inheritance.ts); then it *leads* (succession.ts).
 *
 * One that a person told to (`kvnode promote`) goes through this once, whoever leads, and fails
 * with who is missing. One that led last, or that begins without memory, waits for as long as it
 * takes, and stands back for any living leader. One that a controller appointed asks at once, for
 * as long as it takes: it only hears out the last leader, so that this one can settle what it has
 * accepted.
 */

import type { KvError } from "../../base/errors.ts";
import { epochWithin, nextEpoch } from "../../entries/epoch.ts";
import type { GroupState } from "../group-state.ts";
import type { PeerLinks } from "../links/peer-links.ts";
import type {
  AnswerMessage,
  FencedMessage,
  FetchedMessage,
  StateMessage,
  VoteMessage,
} from "../messages.ts";
import { type Campaign, copyOf } from "./campaign.ts";
import {
  addressesOf,
  LAST_LEADER_MS,
  newVoteCount,
  PreVote,
  type PreVoteEnd,
  whyUnsafe,
} from "./pre-vote.ts";
import { electionInProgress, lookingForLeader, overtaken, tookTooLong } from "./refusals.ts";
import { type Victory, victoryOf } from "./state-merge.ts";
import { type ElectionTimeouts, electionTimeouts } from "./timeouts.ts";
import type { ElectionDecision, VoteCount } from "./vote-count.ts";
import { grantVote } from "./votes.ts";

/** How long one that a person told to tries before it gives up. */
const MANUAL_MS_MAX = 10_000;
/** The longest random pause before it begins again: rivals would else meet again and again. */
const RETRY_DELAY_MS_MAX = 300;

/** How a candidacy ends: it has won, or the others' answers end it. */
export type Outcome = ({ readonly step: "lead" } & Victory) | PreVoteEnd;

export interface CandidateOptions {
  readonly campaign: Campaign;
  readonly state: GroupState;
  readonly links: PeerLinks;
  /** Called once at most. */
  onOutcome(outcome: Outcome): void;
}

export class Candidate {
  readonly #options: CandidateOptions;
  readonly #campaign: Campaign;
  readonly #state: GroupState;
  readonly #links: PeerLinks;
  readonly #startedMs: number;
  readonly #timeouts: ElectionTimeouts;
  #phase: "pre-vote" | "voting" | "fetching" | "done" = "pre-vote";
  #phaseStartedMs: number;
  #preVote: PreVote;
  /** The highest epoch that a fenced message told of. */
  #seen = 0;
  /** The epoch that it asks for. */
  #epoch = 0;
  /** Set from its own promise on. */
  #voteCount: VoteCount | undefined;
  /** Set while it fetches. */
  #victory: Victory | undefined;
  /** Why it does not lead yet; where a person told it to, also what they hear if it fails. */
  #waitsFor: KvError;
  #lastReason = "";

  constructor(options: CandidateOptions) {
    this.#options = options;
    const { campaign, state, links } = options;
    this.#campaign = campaign;
    this.#state = state;
    this.#links = links;
    this.#startedMs = this.#nowMs;
    this.#phaseStartedMs = this.#startedMs;
    this.#timeouts = electionTimeouts(state.options.failoverMs);
    this.#preVote = new PreVote(options);
    this.#waitsFor = this.manual
      ? tookTooLong()
      : lookingForLeader(campaign.bootstrap?.writeQuorum ?? 1);
  }

  /** It has promised itself an epoch and asks for the others'. */
  get voting(): boolean {
    return this.#phase === "voting" || this.#phase === "fetching";
  }

  /** Why it does not lead yet, for its clients. */
  get reason(): KvError {
    return this.manual || this.voting ? electionInProgress() : this.#waitsFor;
  }

  /** A person asked for this takeover. */
  get manual(): boolean {
    return this.#campaign.manual !== undefined;
  }

  start(): void {
    this.#links.peers.forEach((peer, index) => {
      if (peer.connected) {
        this.peerUp(index);
      }
    });
    this.#evaluatePreVote();
    if (this.#campaign.assigned !== undefined && this.#phase === "pre-vote") {
      this.#state.options.clock.after(LAST_LEADER_MS, () => this.#evaluatePreVote());
    }
  }

  /** Nothing that comes later changes anything. */
  stop(): void {
    this.#phase = "done";
  }

  peerUp(index: number): void {
    if (this.#phase === "pre-vote") {
      this.#preVote.query(index);
    } else if (this.voting) {
      // Also while it fetches: a member that comes late may be needed in another one's place.
      this.#requestVote(this.#links.slotOf(index));
    }
  }

  peerDown(index: number): void {
    const slot = this.#links.slotOf(index);
    this.#preVote.forget(slot);
    if (this.#phase === "voting") {
      this.#voteCount?.disconnected(slot);
    }
    if (this.#phase === "fetching" && this.#victory?.stateMerge.next?.slot === slot) {
      this.#restart();
    }
  }

  message(index: number, message: AnswerMessage): void {
    const slot = this.#links.slotOf(index);
    if (message.type === "state") {
      this.#onState(slot, message);
    } else if (message.epoch === this.#epoch && this.voting) {
      switch (message.type) {
        case "vote":
          this.#onVote(slot, message);
          break;
        case "fenced":
          this.#onFenced(message);
          break;
        case "fetched":
          this.#onFetched(slot, message);
          break;
        default:
          break;
      }
    }
  }

  /** Called now and then. */
  tick(): void {
    const phaseMs = this.#nowMs - this.#phaseStartedMs;
    const { stepMs, sourceMs } = this.#timeouts;
    if (this.manual && this.#nowMs - this.#startedMs > MANUAL_MS_MAX) {
      this.#options.onOutcome({ step: "fail", reason: this.#waitsFor });
    } else if (this.#phase === "pre-vote") {
      this.#links.peers.forEach((_, index) => {
        this.#preVote.query(index);
      });
      this.#evaluatePreVote();
    } else if (this.#phase === "fetching" && phaseMs >= sourceMs && this.#skipSource()) {
      return;
    } else if (phaseMs > stepMs) {
      this.#logReason();
      this.#restart();
    } else if (this.#phase === "voting") {
      this.#count();
    }
  }

  // It hears the others out.

  #onState(slot: number, reply: StateMessage): void {
    if (this.#phase === "pre-vote" && this.#preVote.onState(slot, reply)) {
      this.#evaluatePreVote();
    }
  }

  #evaluatePreVote(): void {
    const result = this.#phase === "pre-vote" ? this.#preVote.decide() : undefined;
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
      `A new group began without ${addressesOf(this.#campaign, slots).join(", ")}: if they ` +
      "hold data of an earlier group, it is left out.";
    if (this.#campaign.assigned?.begun === true) {
      // The controller knows that this partition has taken writes before.
      this.#state.possibleLoss(warning);
      return;
    }
    const advice = "On a first installation, start them: this warning ends when they join empty.";
    this.#state.possibleLoss(`${warning} ${advice}`, slots);
  }

  // It promises itself an epoch, and asks for the others' promises.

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
    if (promised === undefined) {
      return;
    }
    state.follower.unfollow();
    state.update(promised);
    state.afterwards(() => {
      if (this.#phase === "voting" && this.#epoch === epoch) {
        this.#voteCount = newVoteCount(this.#options);
        this.#links.peers.forEach((_, index) => {
          this.#requestVote(this.#links.slotOf(index));
        });
        this.#count();
      }
    });
  }

  /** Above all epochs that it has heard of; undefined where its generation is over. */
  #newEpoch(): number | undefined {
    const { members, slot, assigned } = this.#campaign;
    const random = this.#state.options.random.next();
    const seen = Math.max(this.#state.record.promised, this.#seen, this.#preVote.promised);
    return assigned === undefined
      ? nextEpoch({ seen, slot, members: members.length, random })
      : epochWithin({ generation: assigned.generation, seen, random });
  }

  #requestVote(slot: number): void {
    const { identity, incarnation } = this.#state.record;
    const peer = this.#links.at(slot);
    if (this.#voteCount === undefined || identity === undefined || !peer?.connected) {
      return;
    }
    peer.send({
      type: "requestVote",
      group: this.#state.options.group,
      epoch: this.#epoch,
      identity,
      slot,
      copy: copyOf(this.#campaign, slot),
      number: this.#voteCount.requestVote(slot),
      candidate: this.#campaign.slot,
      incarnation,
      blank: this.#state.blank,
    });
  }

  /** Somebody has promised a higher epoch. */
  #onFenced({ promised }: FencedMessage): void {
    this.#seen = Math.max(this.#seen, promised);
    this.#restart();
  }

  // It counts the promises.

  #onVote(slot: number, { number, voteState }: VoteMessage): void {
    const inDoubt = this.#voteCount?.addVote(slot, number, voteState) ?? [];
    for (const other of inDoubt) {
      this.#requestVote(other);
    }
    this.#count();
  }

  #count(): void {
    const voteCount = this.#voteCount;
    if (voteCount === undefined || this.#phase !== "voting") {
      return;
    }
    const forced = this.#campaign.manual?.force === true;
    const mayWait = this.#nowMs - this.#phaseStartedMs < this.#timeouts.allRepliesMs;
    let decision = voteCount.decide({ force: forced && !mayWait });
    if (decision.step === "wait") {
      this.#waitBecause(whyUnsafe(decision, this.#options));
      const canAnswer = (slot: number) => this.#links.at(slot)?.connected ?? false;
      if (!forced || decision.missing.some(canAnswer)) {
        return;
      }
      decision = voteCount.decide({ force: true });
    }
    this.#beginFetching(decision);
  }

  // It fetches what the others hold and it does not.

  #beginFetching(decision: ElectionDecision): void {
    if (decision.step === "wait") {
      return;
    }
    const epoch = this.#epoch;
    if (decision.step === "merge" && decision.mayLoseWrites) {
      const missing = addressesOf(this.#campaign, decision.missing).join(", ");
      this.#state.possibleLoss(
        `Took over in epoch ${Math.floor(epoch)} with fewer nodes than it takes to lose ` +
          `nothing: acknowledged writes that only ${missing || "nodes without their data"} held ` +
          "are lost.",
      );
    }
    const { members, slot } = this.#campaign;
    const { holding, voteState } = this.#state;
    const votes = new Map(
      members.map((member) => [member.slot, this.#voteCount?.answerOf(member.slot)]),
    ).set(slot, voteState);
    this.#victory = victoryOf(decision, { epoch, slot, holding, votes });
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

  /** Fetches the next page; with the last one the candidacy is won. */
  #fetch(victory: Victory): void {
    const { next } = victory.stateMerge;
    if (next === undefined) {
      this.#phase = "done";
      this.#options.onOutcome({ step: "lead", ...victory });
      return;
    }
    const peer = this.#links.at(next.slot);
    if (peer?.connected) {
      const { group } = this.#state.options;
      peer.send({ type: "fetch", group, epoch: this.#epoch, above: next.above });
    } else {
      this.#restart();
    }
  }

  #onFetched(slot: number, page: FetchedMessage): void {
    const victory = this.#victory;
    const next = victory?.stateMerge.next;
    if (this.#phase !== "fetching" || victory === undefined || next?.slot !== slot) {
      return;
    }
    if (page.incarnation !== this.#voteCount?.answerOf(slot)?.incarnation) {
      // It has lost what it promised; whatever it says now is no part of this takeover.
      this.#restart();
      return;
    }
    if (page.above !== next.above) {
      return;
    }
    this.#phaseStartedMs = this.#nowMs;
    const kept = victory.stateMerge.take(slot, page);
    if (kept !== undefined) {
      this.#state.stage(kept);
      this.#state.schedule();
    }
    this.#fetch(victory);
  }

  /**
   * Goes on without the source that it waits for, if the promises of the others are enough: that
   * one's large messages may get lost while its small ones arrive.
   */
  #skipSource(): boolean {
    const without = this.#victory?.stateMerge.next?.slot;
    const decision = without === undefined ? undefined : this.#voteCount?.decide({ without });
    const isEnough =
      decision?.step === "again" || (decision?.step === "merge" && !decision.mayLoseWrites);
    if (decision !== undefined && isEnough) {
      this.#beginFetching(decision);
    }
    return isEnough;
  }

  /** Back to hearing everybody out, a little later. */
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
    return this.#state.options.clock.nowMs();
  }

  #waitBecause(reason: KvError): void {
    this.#waitsFor = reason;
    // While promises come in, the next may be enough: that is no news yet.
    if (!this.voting) {
      this.#logReason();
    }
  }

  /** In the log, unless somebody waits for the answer. */
  #logReason(): void {
    const { message } = this.#waitsFor;
    if (message !== this.#lastReason && !this.manual) {
      this.#lastReason = message;
      this.#state.options.logger.warn("takeover.waits", { reason: message });
    }
  }
}
