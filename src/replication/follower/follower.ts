/**
 * A follower of a group: it takes entries in whatever order they come, and says what it holds.
 *
 * Three rules make its word reliable:
 * - It acknowledges only when it is *synced*, that is, when its state is based on the current
 *   leader's. Before that it may hold a mixture, on which no quorum may rest.
 * - Its watermark has no gaps: a missing sequence holds it back, even if later entries are here.
 * - It ignores entries at or below the watermark, since everything there is held or was replaced.
 *   So an entry that the network has delayed for long can't bring back a key whose tombstone is
 *   forgotten.
 *
 * The state of a new leader is built *beside* the present one, and replaces it when it is complete
 * (incoming.ts). A leader may die half-way, and the next takeover may rest on the present state.
 *
 * This file is pure. The shell (group-follower.ts) hands it messages, stores what `takeChange`
 * returns, and then sends what `takeAcknowledgement` returns.
 */

import { INJECTED_BUG } from "../../api/injected-bug.ts";
import type { GroupChange } from "../../api/storage.ts";
import type { Entry } from "../../entries/entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Acknowledgement, CatchUpPage } from "../leader/progress.ts";
import { Before, type Shown } from "./before.ts";
import type { Compared, Comparison, FollowerSummary, Holding, Target } from "./holding.ts";
import { FreshState, OverlayState } from "./incoming.ts";
import { Watermark } from "./watermark.ts";

/** What is collected for the next transaction. */
interface Change {
  clearIncoming: boolean;
  incoming: Entry[];
  adopt: boolean;
  forgotten: Set<string>;
  entries: Entry[];
}

export class Follower {
  readonly #createReplica: () => Replica;
  /** The state that serves reads and takeovers. */
  #base: Target;
  /** The state that is to replace it, while it is being built. */
  #incoming: FreshState | OverlayState | undefined;
  /** What readers see as long as catch-up has brought a part of the leader's state. */
  #before: Before | undefined;
  /** Its process ended in the middle of a catch-up, and what it showed until then is gone. */
  #half: boolean;
  #leaderSequence = 0;
  #compactedTo = 0;
  #round = 0;
  #above: number[] = [];
  #ackDue = false;
  #change = noChange();

  /** `createReplica` makes an empty replica; `holding` is what was stored in an earlier life. */
  constructor(createReplica: () => Replica, holding?: Holding) {
    this.#createReplica = createReplica;
    this.#half = holding?.half ?? false;
    this.#base = {
      epoch: holding?.epoch ?? 0,
      replica: holding?.replica ?? createReplica(),
      watermark: new Watermark(holding?.watermark ?? 0),
      pagedTo: holding?.watermark ?? 0,
      commitWatermark: holding?.commitWatermark ?? 0,
      jump: undefined,
      jumped: true,
    };
  }

  get replica(): Replica {
    return this.#base.replica;
  }

  /** What readers see: never a part of a batch (before.ts). */
  get shown(): Shown {
    return INJECTED_BUG === "shown-half-way" ? this.replica : (this.#before ?? this.replica);
  }

  /** It has nothing whole to show: a catch-up was interrupted by the end of its process. */
  get showsHalf(): boolean {
    return this.#half;
  }

  /** Readers see everything up to here. */
  get shownUpTo(): number {
    return this.#before?.watermark ?? this.#base.watermark.value;
  }

  /** It has never been synced, so it knows that it knows nothing. */
  get blank(): boolean {
    return this.#base.epoch === 0;
  }

  get synced(): boolean {
    return !this.blank && this.#incoming === undefined;
  }

  /** Its leader is still sending what it has missed. */
  get catchingUp(): boolean {
    return !this.synced || this.#before !== undefined;
  }

  /**
   * Catch-up brings only the newest entry of each key, so the group's states before this sequence
   * cannot be reconstructed here.
   */
  get compactedTo(): number {
    return this.#compactedTo;
  }

  get holding(): Holding {
    const { epoch, replica, watermark } = this.#base;
    const { commitWatermark } = this;
    const half = this.#half || this.#before?.differs === true;
    return { epoch, replica, watermark: watermark.value, commitWatermark, half };
  }

  get summary(): FollowerSummary {
    const { epoch, watermark, commitWatermark } = this.holding;
    const incoming = this.#incoming;
    const building = incoming && {
      epoch: incoming.epoch,
      watermark: incoming.watermark.value,
      pagedTo: incoming.pagedTo,
    };
    return { synced: epoch, watermark, commitWatermark, building };
  }

  /** Up to here writes are committed, as its leader has said; never above its own watermark. */
  get commitWatermark(): number {
    return Math.min(this.#base.commitWatermark, this.#base.watermark.value);
  }

  /** The newest sequence that its leader has told of. */
  get leaderSequence(): number {
    return this.#leaderSequence;
  }

  /**
   * A leader has connected. What was said on an earlier connection may not have arrived, so it is
   * said again. If the leader is of another epoch than this follower's state, the follower begins
   * to build that leader's state. `keeps`: up to this sequence, what this follower calls committed
   * is also in the leader's state. Without forced takeovers that is so everywhere.
   */
  ledBy(epoch: number, keeps = Number.POSITIVE_INFINITY): void {
    if (this.#base.epoch === epoch || this.#incoming?.epoch !== epoch) {
      this.#incoming = undefined;
    }
    if (!this.blank && this.#base.epoch !== epoch && this.#incoming === undefined) {
      const commitWatermark = Math.min(this.commitWatermark, keeps);
      const base = { ...this.holding, commitWatermark };
      this.#incoming = new OverlayState(epoch, this.#createReplica(), base);
    }
    this.#incoming?.reconnected();
    if (this.synced) {
      this.#keepShown();
    }
    this.#above = (this.#incoming ?? this.#base).watermark.above();
    this.#round = 0;
    this.#ackDue = false;
  }

  /** A page of catch-up from the leader of this epoch. */
  takePage(epoch: number, page: CatchUpPage): void {
    if (page.reset && this.blank && this.#incoming?.epoch !== epoch) {
      this.#incoming = new FreshState(epoch, this.#createReplica());
      this.#change.clearIncoming = true;
      this.#change.incoming = [];
      this.#above = [];
    }
    const target = this.#targetOf(epoch);
    if (target === undefined || page.from > Math.max(target.pagedTo, target.watermark.value)) {
      // A page before this one was lost, and its entries would be missing below the watermark.
      return;
    }
    if (target === this.#base && page.upTo > target.watermark.value) {
      this.#keepShownFor(page);
      this.#compactedTo = Math.max(this.#compactedTo, page.needs);
    }
    for (const entry of page.entries) {
      // Below the watermark a page that comes late could bring back a key that is forgotten.
      if (entry.sequence > target.watermark.value) {
        this.#apply(target, entry);
      }
    }
    target.pagedTo = Math.max(target.pagedTo, page.upTo);
    this.#leaderSequence = Math.max(this.#leaderSequence, page.needs);
    if (page.last) {
      target.jump = { to: page.upTo, needs: page.needs };
    }
    this.#advance(target);
    this.#ackDue = true;
  }

  /** New entries from the leader of this epoch, in whatever order the network delivers them. */
  takeEntries(epoch: number, entries: readonly Entry[]): void {
    const target = this.#targetOf(epoch);
    if (target === undefined) {
      return;
    }
    let sequence = 0;
    let isNew = false;
    for (const entry of entries) {
      // The entries of a batch have one sequence, and come behind one another.
      if (entry.sequence !== sequence) {
        ({ sequence } = entry);
        this.#leaderSequence = Math.max(this.#leaderSequence, sequence);
        isNew = target.watermark.add(sequence);
        if (isNew && sequence > target.watermark.value) {
          this.#above.push(sequence);
        }
      }
      if (isNew) {
        this.#apply(target, entry);
      }
    }
    this.#advance(target);
    this.#ackDue = true;
  }

  /** The leader of this epoch says that everything up to here is committed. */
  takeCommitted(epoch: number, commitWatermark: number): void {
    const target = this.#targetOf(epoch);
    if (target !== undefined) {
      target.commitWatermark = Math.max(target.commitWatermark, commitWatermark);
    }
  }

  /** The watermarks of the leader of this epoch, and a beat to answer (0: none). */
  takeHeartbeat(heartbeat: {
    epoch: number;
    sequence: number;
    commitWatermark: number;
    stableWatermark: number;
    round: number;
  }): void {
    const target = this.#targetOf(heartbeat.epoch);
    if (target === undefined) {
      return;
    }
    this.#leaderSequence = Math.max(this.#leaderSequence, heartbeat.sequence);
    target.commitWatermark = Math.max(target.commitWatermark, heartbeat.commitWatermark);
    if (target === this.#base) {
      // Never above its own watermark: an older entry could still come for what is not held yet.
      const upTo = Math.min(heartbeat.stableWatermark, target.watermark.value);
      for (const key of target.replica.dropTombstones(upTo)) {
        this.#change.forgotten.add(key);
      }
    }
    if (heartbeat.round > 0) {
      this.#round = Math.max(this.#round, heartbeat.round);
      this.#ackDue = true;
    }
  }

  /** The next keys to ask the new leader about, if any; each once on a connection. */
  takeComparison(): Comparison | undefined {
    return this.#incoming?.takeComparison();
  }

  /** The leader's entries at the keys that it was asked about. */
  takeCompared(epoch: number, compared: Compared): void {
    const target = this.#targetOf(epoch);
    if (target !== undefined && target === this.#incoming) {
      this.#incoming.takeCompared(compared);
      this.#advance(target);
      this.#ackDue = true;
    }
  }

  /** Puts an entry in by hand, below every version of the group (see Version). */
  putByHand(entry: Entry): void {
    this.#before?.putByHand(entry);
    this.#apply(this.#base, entry);
  }

  /** What to store of this turn before anything is said; undefined: no entry has changed. */
  takeChange(): Omit<GroupChange, "group" | "record"> | undefined {
    const { clearIncoming, incoming, adopt, forgotten, entries } = this.#change;
    const changed = incoming.length + forgotten.size + entries.length > 0;
    if (!changed && !clearIncoming && !adopt) {
      return undefined;
    }
    this.#change = noChange();
    // A tombstone that was dropped in the same turn in which it came must not get to the disk.
    const isPresent = (entry: Entry) => this.replica.get(entry.key) !== undefined;
    return {
      clearIncoming,
      incoming,
      adopt,
      forgotten: [...forgotten],
      entries: forgotten.size === 0 ? entries : entries.filter(isPresent),
    };
  }

  /** In the place of `takeChange`, where nothing is stored. */
  dropChange(): void {
    const change = this.#change;
    if (change.incoming.length + change.forgotten.size > 0) {
      this.#change = noChange();
    } else {
      // Spares nearly every turn a new Set.
      change.entries = [];
    }
  }

  /** What to tell the leader once this turn's messages are stored; undefined: nothing. */
  takeAcknowledgement(): Acknowledgement | undefined {
    if (!this.#ackDue) {
      return undefined;
    }
    this.#ackDue = false;
    const target = this.#incoming ?? this.#base;
    const { pagedTo } = target;
    const watermark = target.watermark.value;
    const synced = this.synced || INJECTED_BUG === "ack-unsynced";
    if (!synced) {
      return { synced, watermark, pagedTo, above: [], round: this.#round };
    }
    const named = this.#above;
    this.#above = [];
    const above = named.length === 0 ? named : named.filter((sequence) => sequence > watermark);
    return { synced, watermark, pagedTo, above, round: this.#round };
  }

  /** One page that brings all there is need not be hidden; it is taken in between two reads. */
  #keepShownFor({ last, upTo, needs }: CatchUpPage): void {
    const isWhole = last && this.#base.watermark.wouldReach(upTo, needs);
    if (isWhole && this.#before?.differs !== true) {
      this.#before = undefined;
    } else {
      this.#keepShown();
    }
  }

  /** Catch-up begins: readers see what stands now until it is over. */
  #keepShown(): void {
    const { replica, watermark } = this.#base;
    this.#before ??= new Before(replica, this.#createReplica(), watermark.value);
  }

  #apply(target: Target, entry: Entry): void {
    if (target === this.#base && entry.epoch > 0) {
      this.#before?.keep(entry.key);
    }
    if (!target.replica.apply(entry)) {
      return;
    }
    if (target === this.#base) {
      this.#change.entries.push(entry);
    } else if (this.#incoming instanceof FreshState) {
      this.#change.incoming.push(entry);
    }
  }

  /** Raises the watermark when the pages have ended, and changes over to a complete state. */
  #advance(target: Target): void {
    const { jump } = target;
    if (jump !== undefined) {
      const filled = target.watermark.wouldReach(jump.to, jump.needs);
      if (filled || INJECTED_BUG === "jump-early") {
        target.watermark.raiseTo(jump.to);
        target.jump = undefined;
        target.jumped = true;
        if (target === this.#base) {
          this.#isWhole();
        }
      }
    }
    const incoming = this.#incoming;
    if (incoming !== undefined && target === incoming && incoming.complete) {
      this.#changeOver(incoming);
    }
  }

  #changeOver(incoming: FreshState | OverlayState): void {
    const { replica } = this.#base;
    if (incoming instanceof FreshState) {
      // Entries that people put in by hand stay, below every version of the group.
      const handMade = [...replica.all()].filter((entry) => incoming.replica.apply(entry));
      this.#change = { ...this.#change, adopt: true, forgotten: new Set(), entries: handMade };
      this.#base = incoming;
      incoming.replica.mayLack(incoming.replica.newest);
    } else {
      const { forgotten, entries } = incoming.layOver(replica);
      if (forgotten.length > 0) {
        replica.mayLack(replica.newest);
      }
      const gone = new Set(forgotten);
      const kept = this.#change.entries.filter(({ key }) => !gone.has(key));
      this.#change.entries = [...kept, ...entries];
      for (const key of forgotten) {
        this.#change.forgotten.add(key);
      }
      this.#base = incoming.over(replica);
    }
    this.#incoming = undefined;
    this.#compactedTo = 0;
    this.#isWhole();
  }

  #isWhole(): void {
    this.#before = undefined;
    this.#half = false;
  }

  #targetOf(epoch: number): Target | undefined {
    const target = this.#incoming ?? this.#base;
    return target.epoch === epoch && epoch > 0 ? target : undefined;
  }
}

function noChange(): Change {
  return { clearIncoming: false, incoming: [], adopt: false, forgotten: new Set(), entries: [] };
}
