/**
 * A model member as candidate. It requests votes, counts them with `VoteCount`, and fetches
 * entries.
 */
import type { IncarnationRecord } from "../../../src/api/group-record.ts";
import type { VoteState } from "../../../src/api/replica-state.ts";
import { compareVersions } from "../../../src/entries/version.ts";
import {
  type ElectionDecision,
  everybody,
  VoteCount,
} from "../../../src/replication/election/vote-count.ts";
import type { FetchedMessage, Item, Send, State } from "./messages.ts";

export interface Inherited {
  readonly items: Map<string, Item>;
  /** The synced epoch of the sources. */
  readonly basedOn: number;
  readonly sequence: number;
  readonly commitWatermark: number;
  readonly incarnationRecords: readonly IncarnationRecord[];
}

export class Campaign {
  readonly epoch: number;
  readonly #slot: number;
  readonly #members: number;
  readonly #own: VoteState;
  readonly #ownState: State;
  readonly #send: Send;
  readonly votes: VoteCount;
  #decision: Exclude<ElectionDecision, { step: "wait" }> | undefined;
  readonly #fetched = new Map<number, State>();

  constructor(options: {
    epoch: number;
    slot: number;
    members: number;
    own: VoteState;
    ownState: State;
    send: Send;
  }) {
    this.epoch = options.epoch;
    this.#slot = options.slot;
    this.#members = options.members;
    this.#own = options.own;
    this.#ownState = options.ownState;
    this.#send = options.send;
    this.votes = new VoteCount({ ...options, electorates: everybody(options.members) });
  }

  /** Repeats the requests for missing votes, or for missing entries. */
  retry(): Inherited | undefined {
    if (this.#decision !== undefined) {
      return this.#fetch();
    }
    const decision = this.votes.decide();
    if (decision.step === "wait") {
      const { counted } = decision;
      for (let slot = 0; slot < this.#members; slot++) {
        if (slot !== this.#slot && !counted.includes(slot)) {
          this.#ask(slot);
        }
      }
    }
    return this.#consider();
  }

  promised(from: number, number: number, answer: VoteState): Inherited | undefined {
    if (this.#decision !== undefined) {
      return undefined;
    }
    for (const slot of this.votes.addVote(from, number, answer)) {
      this.#ask(slot);
    }
    return this.#consider();
  }

  fetched(from: number, message: FetchedMessage): Inherited | undefined {
    const decision = this.#decision;
    if (decision?.step !== "merge" || !decision.sources.includes(from)) {
      return undefined;
    }
    if (message.incarnation !== this.votes.answerOf(from)?.incarnation) {
      // The voter has lost its data, so its vote is invalid.
      this.votes.forget(from);
      this.#decision = undefined;
      this.#fetched.clear();
      return this.retry();
    }
    this.#fetched.set(from, message.state);
    return this.#inherited();
  }

  #ask(slot: number): void {
    const { incarnation, blank } = this.#own;
    const number = this.votes.requestVote(slot);
    this.#send(slot, { type: "requestVote", epoch: this.epoch, number, incarnation, blank });
  }

  #consider(): Inherited | undefined {
    const decision = this.votes.decide();
    if (decision.step === "wait") {
      return undefined;
    }
    this.#decision = decision;
    return this.#fetch();
  }

  #sources(): readonly number[] {
    return this.#decision?.step === "merge" ? this.#decision.sources : [this.#slot];
  }

  #fetch(): Inherited | undefined {
    for (const slot of this.#sources()) {
      if (slot !== this.#slot && !this.#fetched.has(slot)) {
        this.#send(slot, { type: "fetch", epoch: this.epoch });
      }
    }
    return this.#inherited();
  }

  /** The newest entry of each key across all sources, once they have all responded. */
  #inherited(): Inherited | undefined {
    const decision = this.#decision;
    const items = new Map<string, Item>();
    for (const slot of this.#sources()) {
      const state = slot === this.#slot ? this.#ownState : this.#fetched.get(slot);
      if (state === undefined || decision === undefined) {
        return undefined;
      }
      for (const item of state.values()) {
        const known = items.get(item.key);
        if (known === undefined || compareVersions(known, item) < 0) {
          items.set(item.key, item);
        }
      }
    }
    if (decision === undefined) {
      return undefined;
    }
    const basedOn = decision.step === "merge" ? decision.epoch : this.#own.synced;
    return { ...decision, items, basedOn };
  }
}
