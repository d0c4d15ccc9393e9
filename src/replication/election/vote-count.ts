/**
 * How a candidate counts promises: whom it has asked, whose promise counts, whether it may lead,
 * and from whose entries. This file is pure: the shell (candidate.ts) stores the candidate's own
 * promise first, asks the others, and fetches the entries of the sources.
 *
 * Why it is right (N members; C = writes + 1 nodes hold an acknowledged write; R = N − takeovers):
 * - Any R nodes share one with the holders of any acknowledged write, and after its promise that
 *   one acknowledges nothing to an older leader. So the R know all that was acknowledged.
 * - The quorum that the sources tell of may be used, although it is learned from the very answers
 *   that it counts. A change of the quorum is two entries (quorum-entry.ts). Writes are
 *   acknowledged with fewer holders only after the higher quorum has acknowledged the first of
 *   these entries, so whoever counts by the old quorum meets a holder of it, at this epoch or in a
 *   later leader's state. Fewer promises are counted only after the first entry *and all before it*
 *   are held by the higher quorum. Sources that differ are at most one step apart, and the least of
 *   them holds for both.
 * - `writes` is at least the `takeovers` that any rival can be counting by: it is so for
 *   neighbouring steps, and a commit stands between steps further apart. Hence C nodes share one
 *   with any rival's R, even without the one node on which neither can rely.
 * - Each memory counts once. An address may lead to another node for a while, so the same node may
 *   answer for two slots, one after the other.
 * - An answer is in doubt when somebody has noted a new memory that the answer does not mention,
 *   unless it was asked for after that note was heard: its sender may have forgotten the promise
 *   and acknowledge to another leader. The slot in the note proves nothing, since that node may
 *   have been found under another name.
 */

import type { IncarnationRecord } from "../../api/group-record.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import { maxOf, minOf } from "../../base/arrays.ts";
import { generationOf } from "../../entries/epoch.ts";
import type { QuorumState } from "../../entries/quorum-entry.ts";
import { newestIncarnationRecords } from "./votes.ts";

/** What a member says of itself with its promise, and what a candidate knows of itself. */
export interface VoteState {
  readonly blank: boolean;
  readonly incarnation: string;
  /** Epochs, see GroupRecord. */
  readonly before: number;
  readonly led: number;
  readonly synced: number;
  readonly watermark: number;
  readonly commitWatermark: number;
  /** The highest sequence that it holds or has ever seen used. */
  readonly sequence: number;
  /** See GroupRecord. */
  readonly forcedEpoch: number;
  /** As its quorum entry says. */
  readonly quorum: QuorumState;
  readonly incarnationRecords: readonly IncarnationRecord[];
}

/** What a new leader starts with, beside the entries. */
export interface StateMerge {
  /** Everything up to here is committed and held by every source. */
  readonly commitWatermark: number;
  /** The highest sequence that anybody told of; the next one may be used. */
  readonly sequence: number;
  /**
   * For the new leader's record, in the transaction in which it becomes leader. Followers take
   * their notes from it when it syncs them; without these they would not know what other members
   * had noted and then forgot.
   */
  readonly incarnationRecords: readonly IncarnationRecord[];
}

export type ElectionDecision =
  | {
      readonly step: "wait";
      /** How many promises must count. */
      readonly needed: number;
      /** Slots of the members whose promise counts. */
      readonly counted: readonly number[];
      /** Slots that have answered and remember nothing. */
      readonly blank: readonly number[];
      /** Slots that have not answered, or whose answer is in doubt. */
      readonly missing: readonly number[];
      /** Nothing would be lost, but too few are there to write with; see Candidacy.heals. */
      readonly tooFewReachable?: true;
    }
  /** This node led last, and nobody has led since: its own state is the group's. */
  | ({ readonly step: "again" } & StateMerge)
  | ({
      readonly step: "merge";
      /** The synced epoch of the sources. */
      readonly epoch: number;
      /** Slots of the members whose entries count; this node's own may be among them. */
      readonly sources: readonly number[];
      /** Too few promises count to be sure that nothing is lost: people must be told. */
      readonly mayLoseWrites: boolean;
      /** Slots that have not answered, or whose answer is in doubt. */
      readonly missing: readonly number[];
    } & StateMerge);

interface Received {
  readonly answer: VoteState;
  /** The number of the ask that this answers. */
  readonly number: number;
}

/** How far the promises of one electorate are. */
interface Tally {
  /** Slots whose promise counts. */
  readonly counted: readonly number[];
  /** How many must. */
  readonly needed: number;
  /** How many must if the candidate's own state is the group's. */
  readonly forAgain: number;
  /** How many must be there, with their data or without it; see Candidacy.heals. */
  readonly together: number;
}

export class VoteCount {
  readonly #slot: number;
  readonly #electorates: readonly (readonly number[])[];
  readonly #own: VoteState;
  readonly #inMemory: boolean;
  readonly #assigned: boolean;
  readonly #quorate: boolean;
  #requests = 0;
  /** The number of the last ask to each slot. */
  readonly #lastRequest = new Map<number, number>();
  readonly #received = new Map<number, Received>();
  /** For each memory that somebody has noted: how many asks had been sent when it was heard of. */
  readonly #firstSeen = new Map<string, number>();
  #incarnationRecords: readonly IncarnationRecord[];

  constructor(options: {
    readonly slot: number;
    /**
     * The slots of those whose promises count; enough of each electorate must promise. Without a
     * controller there is one: all members. With one, there is an electorate for each generation
     * that may hold acknowledged writes which the later ones lack.
     */
    readonly electorates: readonly (readonly number[])[];
    /** What the candidate says of itself, after its own promise; it may be blank. */
    readonly own: VoteState;
    /**
     * No member has a disk: once everybody has answered, nobody can come back with more, so the
     * candidate goes on with what there is.
     */
    readonly inMemory?: boolean;
    /** A controller appoints: all epochs of a generation belong to one node. */
    readonly assigned?: boolean;
    /** It takes as many nodes as a write needs; see Candidacy.heals. */
    readonly quorate?: boolean;
  }) {
    this.#slot = options.slot;
    this.#electorates = options.electorates;
    this.#own = options.own;
    this.#inMemory = options.inMemory ?? false;
    this.#assigned = options.assigned ?? false;
    this.#quorate = options.quorate ?? false;
    this.#incarnationRecords = options.own.incarnationRecords;
    this.#trackIncarnations(options.own.incarnationRecords);
  }

  /** The number to send with an ask to this slot. Only the answer to the last ask counts. */
  requestVote(slot: number): number {
    this.#requests += 1;
    this.#lastRequest.set(slot, this.#requests);
    return this.#requests;
  }

  /** Takes a promise; returns the slots to ask again, because their answer is in doubt. */
  addVote(slot: number, number: number, answer: VoteState): readonly number[] {
    if (slot === this.#slot || number !== this.#lastRequest.get(slot)) {
      return [];
    }
    if (INJECTED_BUG !== "by-address") {
      if (answer.incarnation === this.#own.incarnation) {
        return [];
      }
      this.#forgetElsewhere(slot, answer.incarnation);
    }
    this.#received.set(slot, { answer, number });
    this.#incarnationRecords = newestIncarnationRecords([
      ...this.#incarnationRecords,
      ...answer.incarnationRecords,
    ]);
    this.#trackIncarnations(answer.incarnationRecords);
    return [...this.#received]
      .filter(([voter, { answer: given }]) => {
        return (this.#lastRequest.get(voter) ?? 0) <= this.#doubtedUpTo(given);
      })
      .map(([voter]) => voter);
  }

  /** The answer of this slot holds no more; it is to be asked again. */
  forget(slot: number): void {
    this.#received.delete(slot);
    this.#lastRequest.delete(slot);
  }

  /**
   * The connection to this slot is lost. What was promised there stays promised. But that somebody
   * there remembered nothing says nothing of who is found there next: the address may have led to
   * another node, which has forgotten since that it answered.
   */
  disconnected(slot: number): void {
    const received = this.#received.get(slot);
    if (received !== undefined && !hasState(received.answer)) {
      this.forget(slot);
    }
  }

  /** The last answer of this slot, whether it counts or not; undefined where none holds. */
  answerOf(slot: number): VoteState | undefined {
    return this.#received.get(slot)?.answer;
  }

  /**
   * `force`: go on with what there is, as long as one member remembers anything. `without`: decide
   * as if this slot had not answered.
   */
  decide(options: { readonly force?: boolean; readonly without?: number } = {}): ElectionDecision {
    const counted = this.#counted();
    if (options.without !== undefined) {
      counted.delete(options.without);
    }
    const answers = [...counted.values()];
    const epoch = maxOf(
      answers.map((answer) => answer.synced),
      0,
    );
    const newest = [...counted].filter(([, answer]) => answer.synced === epoch);
    const quorums = newest.map(([, answer]) => answer.quorum);
    const tallies = this.#electorates.map((slots) => this.#tally(slots, counted, quorums));
    const present = 1 + this.#received.size;
    const alone = this.#quorate && tallies.find(({ together }) => present < together);
    if (alone) {
      return { ...this.#wait({ ...alone, needed: alone.together }), tooFewReachable: true };
    }
    if (
      this.#ledLast(answers) &&
      tallies.every((tally) => tally.counted.length >= tally.forAgain)
    ) {
      return { step: "again", ...this.#stateMerge([this.#own]) };
    }
    const missing = this.#missing();
    const everybody = missing.length === 0 && options.without === undefined;
    const short = tallies.find((tally) => tally.counted.length < tally.needed);
    const proceeds = options.force === true || (this.#inMemory && everybody);
    if (answers.length === 0 || (short !== undefined && !proceeds)) {
      return this.#wait(short ?? { needed: 1, counted: [] });
    }
    const sources = chooseSources(counted, newest);
    return {
      step: "merge",
      epoch,
      sources: sources.map(([slot]) => slot),
      mayLoseWrites: short !== undefined,
      missing,
      ...this.#stateMerge(sources.map(([, answer]) => answer)),
    };
  }

  #wait({ needed, counted }: Pick<Tally, "needed" | "counted">) {
    const missing = this.#missing();
    const blank = [...this.#received]
      .filter(([slot, { answer }]) => answer.blank && !missing.includes(slot))
      .map(([slot]) => slot);
    return { step: "wait", needed, counted, blank, missing } as const;
  }

  /** This memory answers for this slot now, and for no other one. */
  #forgetElsewhere(slot: number, incarnation: string): void {
    for (const [other, { answer }] of this.#received) {
      if (other !== slot && answer.incarnation === incarnation) {
        this.forget(other);
      }
    }
  }

  /** The promises that count, by slot. */
  #counted(): Map<number, VoteState> {
    const counted = new Map<number, VoteState>();
    if (hasState(this.#own)) {
      counted.set(this.#slot, this.#own);
    }
    for (const [slot, { answer }] of this.#received) {
      if (hasState(answer) && !this.#inDoubt(slot)) {
        counted.set(slot, answer);
      }
    }
    return counted;
  }

  #missing(): number[] {
    return [...new Set(this.#electorates.flat())].filter((slot) => {
      return slot !== this.#slot && (!this.#received.has(slot) || this.#inDoubt(slot));
    });
  }

  /** Computes C and R for this electorate from the quorums that the newest members tell of. */
  #tally(
    slots: readonly number[],
    counted: ReadonlyMap<number, VoteState>,
    quorums: readonly QuorumState[],
  ): Tally {
    const manual = quorums.length === 0 ? [this.#own.quorum] : quorums;
    const least = slots.length - minOf(manual.map((quorum) => quorum.elections));
    const votes = Math.max(1, INJECTED_BUG === "r-minus-1" ? least - 1 : least);
    const copies = maxOf(manual.map((quorum) => quorum.writes)) + 1;
    const recordsNeeded =
      this.#own.blank && this.#missing().length > 0 && INJECTED_BUG !== "blank-votes";
    const together = Math.max(votes, copies);
    return {
      counted: slots.filter((slot) => counted.has(slot)),
      needed: recordsNeeded ? together : votes,
      forAgain: Math.min(lessForAgain(copies), votes),
      together,
    };
  }

  /**
   * This node led the epoch that its state comes from, and no member that counts had promised a
   * higher one before. If C members say so, nobody can have led since; if R do, nobody has had a
   * write acknowledged since.
   *
   * Where a controller appoints, a higher epoch of the same generation was this node's own attempt,
   * and it failed: else this node would have led in that epoch.
   */
  #ledLast(counted: readonly VoteState[]): boolean {
    const { blank, led, synced } = this.#own;
    const own = (epoch: number) => this.#assigned && generationOf(epoch) <= generationOf(led);
    return (
      !blank &&
      synced > 0 &&
      led === synced &&
      counted.every(({ before }) => before <= led || own(before))
    );
  }

  #stateMerge(sources: readonly VoteState[]): StateMerge {
    const received = [...this.#received.values()].map(({ answer }) => answer.sequence);
    return {
      commitWatermark: maxOf(sources.map((source) => source.commitWatermark)),
      sequence: maxOf(received, this.#own.sequence),
      incarnationRecords: this.#incarnationRecords,
    };
  }

  #trackIncarnations(incarnationRecords: readonly IncarnationRecord[]): void {
    for (const { incarnation } of incarnationRecords) {
      if (!this.#firstSeen.has(incarnation)) {
        this.#firstSeen.set(incarnation, this.#requests);
      }
    }
  }

  #inDoubt(slot: number): boolean {
    const received = this.#received.get(slot);
    return received !== undefined && received.number <= this.#doubtedUpTo(received.answer);
  }

  /** The number of the last ask whose answer would be in doubt if it said this; 0: none. */
  #doubtedUpTo({ incarnation, incarnationRecords }: VoteState): number {
    if (INJECTED_BUG === "notes-ignored") {
      return 0;
    }
    const known = new Set([
      incarnation,
      ...incarnationRecords.map((incarnationRecord) => incarnationRecord.incarnation),
    ]);
    const unknown = [...this.#firstSeen].filter(([firstSeen]) => !known.has(firstSeen));
    return maxOf(
      unknown.map(([, requests]) => requests),
      0,
    );
  }
}

/** The one electorate of a group without a controller: all its members. */
export function everybody(members: number): readonly (readonly number[])[] {
  return [Array.from({ length: members }, (_, slot) => slot)];
}

function hasState(answer: VoteState): boolean {
  return !answer.blank || INJECTED_BUG === "blank-votes";
}

function lessForAgain(copies: number): number {
  return INJECTED_BUG === "again-c-minus-1" ? Math.max(1, copies - 1) : copies;
}

type Source = readonly [slot: number, answer: VoteState];

/** All members with the newest state: acknowledgements come out of order, so none is complete. */
function chooseSources(
  counted: ReadonlyMap<number, VoteState>,
  newest: readonly Source[],
): readonly Source[] {
  if (INJECTED_BUG === "merge-all") {
    return [...counted];
  }
  if (INJECTED_BUG === "most-advanced") {
    const sequence = maxOf(newest.map(([, answer]) => answer.sequence));
    return newest.filter(([, answer]) => answer.sequence === sequence).slice(0, 1);
  }
  return newest;
}
