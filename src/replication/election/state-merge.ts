/**
 * What a takeover inherits: everything that the sources hold, merged by version. The sources are
 * the members with the highest synced epoch among those that promised. Where the candidate is one
 * of them, it needs only what lies above its own watermark; where it is not, its own state comes
 * from another leader and is replaced as a whole.
 *
 * Entries above the highest commit watermark of the sources get new versions in the new epoch, so
 * that nobody's uncommitted entry of an older epoch can win against them.
 */

import type { GroupRecord } from "../../api/group-record.ts";
import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type { GroupChange } from "../../api/storage.ts";
import { maxOf, pushAll } from "../../base/arrays.ts";
import type { Entry } from "../../entries/entry.ts";
import { METADATA_KEY } from "../../entries/group-metadata.ts";
import { isInternal } from "../../entries/internal-keys.ts";
import { QUORUM_KEY } from "../../entries/quorum-entry.ts";
import { Replica } from "../../entries/replica.ts";
import { keepVersion } from "../../entries/sealed-value.ts";
import type { Holding } from "../follower/holding.ts";
import type { ElectionDecision, VoteState } from "./vote-count.ts";

/** What a source sends of its entries. */
export interface FetchedPage {
  /** The page begins behind this sequence, as the candidate asked. */
  readonly above: number;
  /** The source has nothing else up to here. */
  readonly upTo: number;
  readonly last: boolean;
  readonly entries: readonly Entry[];
}

/** A candidate that has enough promises, and what it gets with them. */
export interface Victory {
  readonly epoch: number;
  readonly stateMerge: StateMerge;
  /** For the new leader's record, from those who promised. */
  readonly known: Pick<GroupRecord, "incarnationRecords" | "forcedEpoch">;
}

/** The candidate as its victory needs it. */
export interface Winner {
  readonly epoch: number;
  readonly slot: number;
  readonly holding: Holding;
  /** What each member said with its promise, by slot, the candidate itself included. */
  readonly votes: ReadonlyMap<number, VoteState | undefined>;
}

export function victoryOf(
  decision: Exclude<ElectionDecision, { step: "wait" }>,
  { epoch, slot: own, holding, votes }: Winner,
): Victory {
  const sources = decision.step === "merge" ? decision.sources : [own];
  const forcedEpoch = sources.map((source) => votes.get(source)?.forcedEpoch ?? 0);
  const forced = decision.step === "merge" && decision.mayLoseWrites;
  const stateMerge = new StateMerge({
    epoch,
    own: sources.includes(own) ? holding : undefined,
    sources: sources
      .filter((slot) => slot !== own)
      .map((slot) => ({ slot, watermark: votes.get(slot)?.watermark ?? 0 })),
    // What this node knows as committed is in every later leader's state, even if that leader has
    // not heard that it is committed.
    commitWatermark: Math.max(decision.commitWatermark, holding.commitWatermark),
    sequence: decision.sequence,
  });
  const known = {
    incarnationRecords: decision.incarnationRecords,
    forcedEpoch: forced ? epoch : maxOf(forcedEpoch),
  };
  return { epoch, stateMerge, known };
}

export interface StateMergeOptions {
  readonly epoch: number;
  /** What the candidate holds, if it is one of the sources. */
  readonly own: Holding | undefined;
  /** The other sources, in any order. */
  readonly sources: readonly Source[];
  readonly commitWatermark: number;
  /** The highest sequence that any of them has seen. */
  readonly sequence: number;
}

interface Source {
  readonly slot: number;
  readonly watermark: number;
}

/** What the new leader begins with. */
export interface Inherited {
  readonly replica: Replica;
  readonly sequence: number;
  /**
   * How many of the last sequences are not committed. Sequences that no entry has any more count
   * too: a later leader may never hear of this one and use them again, so nobody may take them for
   * committed before a quorum knows of them.
   */
  readonly inherited: number;
  readonly change: Pick<GroupChange, "adopt" | "entries">;
}

const UNBOUNDED = Number.POSITIVE_INFINITY;

/** The group's facts and its quorum are read as they are. */
function isInternalFact(key: string): boolean {
  return key === METADATA_KEY || key === QUORUM_KEY;
}

/** It is the idempotency key of a request. */
function isRemembered(key: string): boolean {
  return isInternal(key) && !isInternalFact(key);
}

export class StateMerge {
  readonly #options: StateMergeOptions;
  readonly #replica: Replica;
  readonly #left: Source[];
  /** Entries for the candidate's own state, which are applied at the end, all or nothing. */
  readonly #collected: Entry[] = [];
  /** Each source is asked for what it holds above this sequence. */
  #above: number;
  /** How far the source that is asked at present has answered. */
  #upTo: number;

  constructor(options: StateMergeOptions) {
    const { own, sources } = options;
    this.#options = options;
    this.#replica = own?.replica ?? new Replica();
    this.#left = [...sources].sort((a, b) => b.watermark - a.watermark);
    this.#above = own?.watermark ?? 0;
    this.#upTo = this.#above;
  }

  /** The candidate's own state is one of the sources; else it is replaced as a whole. */
  get keepsOwn(): boolean {
    return this.#options.own !== undefined;
  }

  /** The page to fetch now; undefined when nothing is left. */
  get next(): { readonly slot: number; readonly above: number } | undefined {
    const [source] = this.#left;
    return source === undefined ? undefined : { slot: source.slot, above: this.#upTo };
  }

  /** Takes a page; returns what is to be stored of it at once. */
  take(slot: number, page: FetchedPage): Pick<GroupChange, "incoming"> | undefined {
    const [source] = this.#left;
    if (source?.slot !== slot || page.above !== this.#upTo) {
      return undefined;
    }
    this.#upTo = page.upTo;
    if (page.last) {
      this.#left.shift();
      // A state that began with nothing is complete up to here now: other sources only add to it.
      this.#above = Math.max(this.#above, source.watermark);
      this.#upTo = this.#above;
    }
    if (this.keepsOwn) {
      pushAll(this.#collected, page.entries);
      return undefined;
    }
    return { incoming: page.entries.filter((entry) => this.#replica.apply(entry)) };
  }

  /**
   * The same entries in the new epoch, above `newest`; those of a batch stay one write. Where the
   * group holds what older builds can't keep, they stay under the versions that clients know.
   */
  #renamed(uncommitted: readonly Entry[], newest: number): Entry[] {
    const { epoch } = this.#options;
    const keeps = this.#replica.get(METADATA_KEY)?.value !== undefined;
    let sequence = newest;
    let last = 0;
    return uncommitted.map((entry): Entry => {
      if (entry.sequence !== last) {
        last = entry.sequence;
        sequence += 1;
      }
      const { key } = entry;
      const isForgotten = INJECTED_BUG === "once-forgotten" && isRemembered(key);
      const value = isForgotten ? undefined : entry.value;
      const kept = keeps && !isInternalFact(key) ? keepVersion({ ...entry, value }) : value;
      return { key, value: kept, epoch, sequence };
    });
  }

  /** The new leader's state; to be called once nothing is left to fetch. */
  finish(): Inherited {
    const { commitWatermark } = this.#options;
    const fetched = this.#collected.filter((entry) => this.#replica.apply(entry));
    const newest = Math.max(this.#options.sequence, this.#replica.newest, this.#above);
    if (!this.keepsOwn) {
      this.#replica.mayLack(newest);
    }
    const uncommitted = this.#replica.above(commitWatermark, UNBOUNDED, UNBOUNDED);
    const renamed = this.#renamed(uncommitted, newest);
    for (const entry of renamed) {
      this.#replica.apply(entry);
    }
    const sequence = renamed[renamed.length - 1]?.sequence ?? newest;
    return {
      replica: this.#replica,
      sequence,
      inherited: sequence - commitWatermark,
      change: { adopt: !this.keepsOwn, entries: [...fetched, ...renamed] },
    };
  }
}
