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
  HereMessage,
  VoteMessage,
} from "../messages.ts";
import { type Campaign, copyOf } from "./campaign.ts";
import {
  addressesOf,
  type Ending,
  LAST_LEADER_MS,
  newVoteCount,
  PreVote,
  whyUnsafe,
} from "./pre-vote.ts";
import { asksAround, overtaken, takingOver, tookTooLong } from "./refusals.ts";
import { type Victory, victoryOf } from "./state-merge.ts";
import { type Waits, waitsOf } from "./timeouts.ts";
import type { ElectionDecision, VoteCount } from "./vote-count.ts";
import { promise } from "./votes.ts";

/** How long one that a person told to tries before it gives up. */
const MANUAL_MS_MAX = 10_000;
/** The longest random pause before it begins again: rivals would else meet again and again. */
const AGAIN_AFTER_MS_MAX = 300;

/** How a candidacy ends: it has won, or the others' answers end it. */
export type Outcome = ({ readonly step: "lead" } & Victory) | Ending;

export interface CandidateOptions {
  readonly campaign: Campaign;
  readonly state: GroupState;
  readonly links: PeerLinks;
  /** Called once at most. */
  ended(outcome: Outcome): void;
}

export class Candidate {
  readonly #options: CandidateOptions;
  readonly #campaign: Campaign;
  readonly #state: GroupState;
  readonly #links: PeerLinks;
  readonly #startedMs: number;
  readonly #waits: Waits;
  #phase: "hearing" | "asking" | "fetching" | "over" = "hearing";
  #phaseStartedMs: number;
  #preVote: PreVote;
  /** The highest epoch that a fenced message told of. */
  #seen = 0;
  /** The epoch that it asks for. */
  #epoch = 0;
  /** Set from its own promise on. */
  #takeover: VoteCount | undefined;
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
    this.#waits = waitsOf(state.options.failoverMs);
    this.#preVote = new PreVote(options);
    this.#waitsFor = this.told ? tookTooLong() : asksAround(campaign.founding?.writeQuorum ?? 1);
  }

  /** It has promised itself an epoch and asks for the others'. */
  get asking(): boolean {
    return this.#phase === "asking" || this.#phase === "fetching";
  }

  /** Why it does not lead yet, for its clients. */
  get reason(): KvError {
    return this.told || this.asking ? takingOver() : this.#waitsFor;
  }

  /** A person asked for this takeover. */
  get told(): boolean {
    return this.#campaign.told !== undefined;
  }

  start(): void {
    this.#links.peers.forEach((peer, index) => {
      if (peer.connected) {
        this.peerUp(index);
      }
    });
    this.#hear();
    if (this.#campaign.appointed !== undefined && this.#phase === "hearing") {
      this.#state.options.clock.after(LAST_LEADER_MS, () => this.#hear());
    }
  }

  /** Nothing that comes later changes anything. */
  stop(): void {
    this.#phase = "over";
  }

  peerUp(index: number): void {
    if (this.#phase === "hearing") {
      this.#preVote.inquire(index);
    } else if (this.asking) {
      // Also while it fetches: a member that comes late may be needed in another one's place.
      this.#ask(this.#links.slotOf(index));
    }
  }

  peerDown(index: number): void {
    const slot = this.#links.slotOf(index);
    this.#preVote.forget(slot);
    if (this.#phase === "asking") {
      this.#takeover?.disconnected(slot);
    }
    if (this.#phase === "fetching" && this.#victory?.stateMerge.next?.slot === slot) {
      this.#again();
    }
  }

  message(index: number, message: AnswerMessage): void {
    const slot = this.#links.slotOf(index);
    if (message.type === "here") {
      this.#onHere(slot, message);
    } else if (message.epoch === this.#epoch && this.asking) {
      switch (message.type) {
        case "promise":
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
  beat(): void {
    const phaseMs = this.#nowMs - this.#phaseStartedMs;
    const { stepMs, sourceMs } = this.#waits;
    if (this.told && this.#nowMs - this.#startedMs > MANUAL_MS_MAX) {
      this.#options.ended({ step: "fail", reason: this.#waitsFor });
    } else if (this.#phase === "hearing") {
      this.#links.peers.forEach((_, index) => {
        this.#preVote.inquire(index);
      });
      this.#hear();
    } else if (this.#phase === "fetching" && phaseMs >= sourceMs && this.#leavesSource()) {
      return;
    } else if (phaseMs > stepMs) {
      this.#sayWhy();
      this.#again();
    } else if (this.#phase === "asking") {
      this.#count();
    }
  }

  // It hears the others out.

  #onHere(slot: number, here: HereMessage): void {
    if (this.#phase === "hearing" && this.#preVote.onHere(slot, here)) {
      this.#hear();
    }
  }

  #hear(): void {
    const heard = this.#phase === "hearing" ? this.#preVote.decide() : undefined;
    if (heard === undefined) {
      return;
    }
    switch (heard.step) {
      case "wait":
        this.#waitBecause(heard.reason);
        return;
      case "ask":
        this.#beginAsking();
        return;
      case "found":
        this.#phase = "over";
        if (heard.silent.length > 0) {
          this.#warnOfAbsent(heard.silent);
        }
        this.#options.ended(heard);
        return;
      default:
        this.#options.ended(heard);
    }
  }

  #warnOfAbsent(slots: readonly number[]): void {
    const warning =
      `A new group began without ${addressesOf(this.#campaign, slots).join(", ")}: if they ` +
      "hold data of an earlier group, it is left out.";
    if (this.#campaign.appointed?.begun === true) {
      // The controller knows that this partition has taken writes before.
      this.#state.possibleLoss(warning);
      return;
    }
    const advice = "On a first installation, start them: this warning ends when they join empty.";
    this.#state.possibleLoss(`${warning} ${advice}`, slots);
  }

  // It promises itself an epoch, and asks for the others' promises.

  #beginAsking(): void {
    const state = this.#state;
    const epoch = this.#newEpoch();
    if (epoch === undefined) {
      this.#waitBecause(overtaken());
      return;
    }
    this.#enter("asking");
    this.#epoch = epoch;
    this.#takeover = undefined;
    const promised = promise(state.record, { epoch });
    if (promised === undefined) {
      return;
    }
    state.follower.unfollow();
    state.update(promised);
    state.afterwards(() => {
      if (this.#phase === "asking" && this.#epoch === epoch) {
        this.#takeover = newVoteCount(this.#options);
        this.#links.peers.forEach((_, index) => {
          this.#ask(this.#links.slotOf(index));
        });
        this.#count();
      }
    });
  }

  /** Above all epochs that it has heard of; undefined where its generation is over. */
  #newEpoch(): number | undefined {
    const { members, slot, appointed } = this.#campaign;
    const random = this.#state.options.random.next();
    const seen = Math.max(this.#state.record.promised, this.#seen, this.#preVote.promised);
    return appointed === undefined
      ? nextEpoch({ seen, slot, members: members.length, random })
      : epochWithin({ generation: appointed.generation, seen, random });
  }

  #ask(slot: number): void {
    const { identity, incarnation } = this.#state.record;
    const peer = this.#links.at(slot);
    if (this.#takeover === undefined || identity === undefined || !peer?.connected) {
      return;
    }
    peer.send({
      type: "ask",
      group: this.#state.options.group,
      epoch: this.#epoch,
      identity,
      slot,
      copy: copyOf(this.#campaign, slot),
      number: this.#takeover.ask(slot),
      candidate: this.#campaign.slot,
      incarnation,
      blank: this.#state.blank,
    });
  }

  /** Somebody has promised a higher epoch. */
  #onFenced({ promised }: FencedMessage): void {
    this.#seen = Math.max(this.#seen, promised);
    this.#again();
  }

  // It counts the promises.

  #onVote(slot: number, { number, voteState }: VoteMessage): void {
    const inDoubt = this.#takeover?.promised(slot, number, voteState) ?? [];
    for (const other of inDoubt) {
      this.#ask(other);
    }
    this.#count();
  }

  #count(): void {
    const takeover = this.#takeover;
    if (takeover === undefined || this.#phase !== "asking") {
      return;
    }
    const forced = this.#campaign.told?.force === true;
    const patient = this.#nowMs - this.#phaseStartedMs < this.#waits.patienceMs;
    let decision = takeover.decide({ force: forced && !patient });
    if (decision.step === "wait") {
      this.#waitBecause(whyUnsafe(decision, this.#options));
      const canAnswer = (slot: number) => this.#links.at(slot)?.connected ?? false;
      if (!forced || decision.missing.some(canAnswer)) {
        return;
      }
      decision = takeover.decide({ force: true });
    }
    this.#beginFetching(decision);
  }

  // It fetches what the others hold and it does not.

  #beginFetching(decision: ElectionDecision): void {
    if (decision.step === "wait") {
      return;
    }
    const epoch = this.#epoch;
    if (decision.step === "merge" && decision.beyondPromise) {
      const missing = addressesOf(this.#campaign, decision.missing).join(", ");
      this.#state.possibleLoss(
        `Took over in epoch ${Math.floor(epoch)} with fewer nodes than it takes to lose ` +
          `nothing: acknowledged writes that only ${missing || "nodes without their data"} held ` +
          "are lost.",
      );
    }
    const { members, slot } = this.#campaign;
    const { holding, voteState } = this.#state;
    const promises = new Map(
      members.map((member) => [member.slot, this.#takeover?.answerOf(member.slot)]),
    ).set(slot, voteState);
    this.#victory = victoryOf(decision, { epoch, slot, holding, promises });
    if (this.told) {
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
      this.#phase = "over";
      this.#options.ended({ step: "lead", ...victory });
      return;
    }
    const peer = this.#links.at(next.slot);
    if (peer?.connected) {
      const { group } = this.#state.options;
      peer.send({ type: "fetch", group, epoch: this.#epoch, above: next.above });
    } else {
      this.#again();
    }
  }

  #onFetched(slot: number, page: FetchedMessage): void {
    const victory = this.#victory;
    const next = victory?.stateMerge.next;
    if (this.#phase !== "fetching" || victory === undefined || next?.slot !== slot) {
      return;
    }
    if (page.incarnation !== this.#takeover?.answerOf(slot)?.incarnation) {
      // It has lost what it promised; whatever it says now is no part of this takeover.
      this.#again();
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
  #leavesSource(): boolean {
    const without = this.#victory?.stateMerge.next?.slot;
    const decision = without === undefined ? undefined : this.#takeover?.decide({ without });
    const isEnough =
      decision?.step === "again" || (decision?.step === "merge" && !decision.beyondPromise);
    if (decision !== undefined && isEnough) {
      this.#beginFetching(decision);
    }
    return isEnough;
  }

  /** Back to hearing everybody out, a little later. */
  #again(): void {
    const { clock, random } = this.#state.options;
    this.#enter("hearing");
    this.#preVote = new PreVote(this.#options);
    this.#takeover = undefined;
    this.#victory = undefined;
    clock.after(random.next() * AGAIN_AFTER_MS_MAX, () => {
      if (this.#phase === "hearing") {
        this.beat();
      }
    });
  }

  #enter(phase: "hearing" | "asking" | "fetching"): void {
    this.#phase = phase;
    this.#phaseStartedMs = this.#nowMs;
  }

  get #nowMs(): number {
    return this.#state.options.clock.nowMs();
  }

  #waitBecause(reason: KvError): void {
    this.#waitsFor = reason;
    // While promises come in, the next may be enough: that is no news yet.
    if (!this.asking) {
      this.#sayWhy();
    }
  }

  /** In the log, unless somebody waits for the answer. */
  #sayWhy(): void {
    const { message } = this.#waitsFor;
    if (message !== this.#lastReason && !this.told) {
      this.#lastReason = message;
      this.#state.options.logger.warn("takeover.waits", { reason: message });
    }
  }
}
