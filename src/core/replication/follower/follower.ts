/**
 * The follower's state machine. It applies entries in any order and reports what it holds.
 *
 * Three rules make its acknowledgements reliable:
 * - Its acknowledgements count only when it is *synced*, that is, when its state derives from the
 *   current leader's. Before that it may hold a mix of states, which no quorum may rely on.
 * - Its watermark has no gaps. A missing sequence number holds it back even if later entries have
 *   arrived.
 * - It ignores entries at or below the watermark, because it already has them or something newer. A
 *   long-delayed entry therefore cannot revive a key whose tombstone has been dropped.
 *
 * A new leader's state is built *next to* the current state and replaces it only when complete
 * (overlay.ts). The leader may fail halfway, and the next election may depend on the current
 * state. For the same reason, the current state never has part of an uncommitted batch
 * (uncommitted-tail.ts).
 *
 * This file is pure. The shell (group-follower.ts) passes in messages, stores the result of
 * `takeChange`, and then sends the result of `takeAcknowledgement`.
 */

import type { Step } from "#base/work/tasks.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { ReplicaChange } from "../../contracts/interfaces/storage.ts";
import type { HeartbeatMessage } from "../../contracts/protocol/messages.ts";
import type {
  Acknowledgement,
  Building,
  CatchUpPage,
  Compared,
  Comparison,
  Storing,
} from "../../contracts/protocol/replica-state.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import type { Replica } from "../../entries/replica.ts";
import { assertRule } from "../assert-rule.ts";
import { replaceReplica } from "../bug-effects.ts";
import type { ReplicaContents } from "../replica-contents.ts";
import type { Lookup } from "../rollback/missing-writes.ts";
import { TombstoneDropper } from "../tombstone-dropper.ts";
import { BulkReceiver } from "./bulk-receiver.ts";
import { AMPLE_BUDGET, type CatchUpBudget } from "./catch-up-budget.ts";
import { UnstoredChanges } from "./changes.ts";
import { IncomingSnapshot } from "./incoming-snapshot.ts";
import { KeptRemovals } from "./kept-removals.ts";
import { Overlay } from "./overlay.ts";
import { OwnState } from "./own-state.ts";
import { UncommittedTail } from "./uncommitted-tail.ts";
import type { ReceivingState } from "./watermark.ts";

type Destination = "uncommitted tail" | "kept removals" | "own state" | "snapshot" | "overlay";

export class Follower {
  readonly bulk: BulkReceiver;
  /** Why the catch-up was last restarted as a snapshot; see `takeRestarted`. */
  restartReason: "stale" | "snapshot" = "stale";
  readonly #createReplica: () => Replica;
  readonly #budget: CatchUpBudget;
  readonly #changes = new UnstoredChanges();
  readonly #dropper = new TombstoneDropper();
  readonly #own: OwnState;
  /** The state that will replace `#own`, while it is being built. */
  #incoming: IncomingSnapshot | Overlay | undefined;
  /**
   * The entries from catch-up pages that are not committed yet. They are kept out of the state that
   * this node votes with until they commit.
   */
  #tail = new UncommittedTail();
  /**
   * Entries that remove parts of large collections. They are applied to `#own` only when the
   * catch-up ends.
   */
  #removals = new KeptRemovals();
  #round = 0;
  #above: number[] = [];
  #ackDue = false;
  #restarted = false;
  #loaded = false;
  #hasLeader = false;
  /**
   * Returns whether the new state may replace the current one. Called again with each heartbeat
   * until it returns true. `lookup` reads a key from the new state. It is passed only for an
   * overlay, because a snapshot may lack the tombstones of deleted keys.
   */
  mayChangeOver: (lookup: Lookup | undefined) => boolean = () => true;

  /** `createReplica` returns an empty replica. `contents` is the state loaded from storage. */
  constructor(createReplica: () => Replica, contents?: ReplicaContents, budget = AMPLE_BUDGET) {
    this.#createReplica = createReplica;
    this.#budget = budget;
    this.#own = new OwnState(createReplica, this.#changes, contents);
    this.bulk = new BulkReceiver({
      budget,
      createReplica,
      targetOf: (epoch) => this.#targetOf(epoch),
      beginSnapshot: (epoch, since) => this.#beginSnapshot(epoch, since),
      reportState: () => ([this.#restarted, this.restartReason] = [true, "snapshot"]),
    });
  }

  /** The state that clients read, which may be older than `replica` during a catch-up. */
  get view(): Readonly<
    Pick<OwnState, "shown" | "showsPartlyApplied" | "shownUpTo" | "compactedTo">
  > {
    return this.#own;
  }

  get replica(): Replica {
    return this.#own.target.replica;
  }

  /** The memory that a catch-up takes in addition to `replica`, in the unit of `Replica.bytes`. */
  get stagedBytes(): number {
    const built = this.#snapshot?.bytes ?? this.#overlay?.replica.bytes;
    return (built ?? 0) + this.#own.viewBytes + this.#tail.bytes + this.#removals.bytes;
  }

  get #overlay(): Overlay | undefined {
    return this.#incoming instanceof Overlay ? this.#incoming : undefined;
  }

  get #snapshot(): IncomingSnapshot | undefined {
    return this.#incoming instanceof IncomingSnapshot ? this.#incoming : undefined;
  }

  /** Whether the follower is empty, that is, has never been synced. */
  get empty(): boolean {
    return this.#own.target.epoch === 0;
  }

  get synced(): boolean {
    return !this.empty && this.#incoming === undefined;
  }

  /** Whether the leader is still sending entries that this follower missed. */
  get catchingUp(): boolean {
    return !this.synced || this.#own.catchingUp;
  }

  /** Whether the follower is receiving or loading a snapshot. */
  get rebuilding(): boolean {
    return this.#incoming instanceof IncomingSnapshot;
  }

  /** Whether the old state has left memory, and the snapshot is not loaded yet. */
  get loading(): boolean {
    return this.#snapshot?.place === "loading";
  }

  get storing(): Storing | undefined {
    return this.#snapshot?.storing;
  }

  /** Whether the next turn has more entries to stage. */
  get busy(): boolean {
    return this.#hasLeader && this.#snapshot?.busy === true;
  }

  get mayDropTombstones(): boolean {
    return this.#dropper.busy;
  }

  get contents(): ReplicaContents {
    return this.#own.contents;
  }

  /** The progress of the new state that the follower is building, if any. */
  get building(): Building | undefined {
    const state = this.#incoming;
    return (
      state && { epoch: state.epoch, watermark: state.watermark.value, pagedTo: state.pagedTo }
    );
  }

  /** The commit watermark reported by the leader, limited to this follower's own watermark. */
  get commitWatermark(): number {
    return this.#own.commitWatermark;
  }

  /**
   * Handles a new connection from a leader. Acknowledgements on an earlier connection may have been
   * lost, so they are repeated. If the leader's epoch differs from that of this follower's state,
   * the follower starts building the leader's state.
   *
   * Up to sequence number `sharedUpTo`, everything that this follower considers committed is also
   * in the leader's state. Without forced elections that is true of all committed entries.
   */
  ledBy(epoch: number, sharedUpTo = Number.POSITIVE_INFINITY): void {
    // Restart a snapshot that has received no pages yet. The leader keeps tombstones for a snapshot
    // only from the start of the connection that brings its first page, so an earlier start is
    // unsafe.
    const hasNotBegun = this.rebuilding && !this.empty && this.#incoming?.pagedTo === 0;
    if (this.#incoming?.epoch !== epoch || hasNotBegun || this.#snapshot?.image) {
      if (this.rebuilding) {
        this.#changes.clearStaged();
      }
      const base = { ...this.contents, commitWatermark: this.#own.target.commitWatermark };
      this.#incoming =
        this.empty || this.#own.target.epoch === epoch
          ? undefined
          : new Overlay(epoch, this.#createReplica(), base, { sharedUpTo, ...this.#budget });
    }
    this.#hasLeader = true;
    this.bulk.reconnected();
    this.#overlay?.reconnected();
    if (this.synced) {
      this.#own.keepView();
    }
    this.#above = (this.#incoming ?? this.#own.target).watermark.above();
    this.#round = 0;
    this.#ackDue = false;
  }

  /**
   * Called when this node stops following its leader. Stops dropping tombstones and staging a
   * snapshot, because the node may now vote, and a vote must describe a state that does not change.
   */
  unfollow(): void {
    this.#hasLeader = false;
    this.#dropper.allow(undefined);
  }

  /**
   * Drops a snapshot that takes more disk space than an ordinary catch-up, if the disk has failed
   * or no longer has that space. After a result of true, the caller must ignore the leader's
   * remaining messages.
   */
  abandonsSnapshot(hasDiskFailed: boolean): boolean {
    const snapshot = this.#snapshot;
    if (snapshot === undefined || snapshot.claimedBytes === 0 || this.loading) return false;
    const bytes = Math.max(snapshot.claimedBytes, snapshot.replica.bytes);
    if (!hasDiskFailed && this.#budget.holdsRows(bytes)) return false;
    this.#incoming = undefined;
    this.#changes.clearStaged();
    this.bulk.abandoned();
    return true;
  }

  /**
   * Ends the clients' read view. Call this when a leader or another Follower takes over the
   * replica.
   */
  retire(): void {
    this.#own.endView();
  }

  takePage(epoch: number, page: CatchUpPage): void {
    if (this.bulk.discardImage(epoch)) return;
    if (page.reset && this.empty && this.#incoming?.epoch !== epoch) {
      this.#beginSnapshot(epoch, page.needs);
    }
    const target = this.#targetOf(epoch);
    if (target === undefined || page.from > Math.max(target.pagedTo, target.watermark.value)) {
      // An earlier page was lost. Applying this one would leave a gap below the watermark.
      return;
    }
    if (page.needs < target.since) {
      return;
    }
    if (needsSnapshot(target, page)) {
      // Start a new snapshot, unless one is loading. The loading snapshot must be kept, because
      // this follower has no other state to vote with.
      if (!this.loading) this.#beginSnapshot(epoch, page.needs);
      [this.#restarted, this.restartReason] = [true, "stale"];
      return;
    }
    const { commitWatermark = 0, horizon = 0 } = page;
    const incoming = this.#incoming;
    if (page.upTo > target.watermark.value) {
      // A complete state that gets more pages is inconsistent again until the last one.
      target.jumped = false;
    }
    const bypasses =
      incoming instanceof Overlay && incoming.replica.bytes > this.#budget.overlayBytes;
    if (target === this.#own.target && page.upTo > target.watermark.value) {
      this.#own.expectPage(page);
    } else if (bypasses) {
      this.#own.keepView();
      this.#own.compactedTo = Number.POSITIVE_INFINITY;
    }
    target.commitWatermark = Math.max(target.commitWatermark, commitWatermark);
    // Skip the entries at or below the watermark. An entry from a late page could revive a key
    // whose tombstone was dropped.
    const entries = page.entries.filter(
      ({ sequence }) => sequence > target.watermark.value && sequence <= page.upTo,
    );
    this.#removals.expectPage(page);
    if (!this.rebuilding) this.replica.prefetch(entries);
    this.#distribute(target, entries, bypasses ? commitWatermark : 0);
    if (incoming !== undefined) {
      incoming.horizon = Math.max(incoming.horizon, horizon);
    }
    this.#makeRoom();
    if (
      incoming instanceof IncomingSnapshot &&
      incoming.replica.bytes > this.#budget.stagedOnArrivalBytes
    ) {
      incoming.deferStaging();
    }
    target.pagedTo = Math.max(target.pagedTo, page.upTo);
    if (page.last) {
      target.jump = { to: page.upTo, needs: page.needs };
    }
    this.#advance(target);
    this.#ackDue = true;
  }

  /** Applies new entries from the leader of this epoch, in any order. */
  takeEntries(epoch: number, entries: readonly Entry[]): void {
    const target = this.#targetOf(epoch);
    if (target === undefined) {
      return;
    }
    if (this.#snapshot?.image && entries.some((entry) => entry.sequence > target.since)) {
      this.bulk.discardImage(epoch);
      return;
    }
    let sequence = 0;
    let isNew = false;
    for (const entry of entries) {
      // The entries of a batch are adjacent and share one sequence number.
      if (entry.sequence !== sequence) {
        ({ sequence } = entry);
        // Ignore entries from before the snapshot began. The snapshot may lack the tombstone that
        // followed such an entry, so applying it could revive a deleted key.
        isNew = sequence > target.since && target.watermark.add(sequence);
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

  /** Records the commit watermark reported by the leader of this epoch. */
  takeCommitted(epoch: number, commitWatermark: number): void {
    const target = this.#targetOf(epoch);
    if (target !== undefined) {
      target.commitWatermark = Math.max(target.commitWatermark, commitWatermark);
    }
  }

  /** Applies the leader's watermarks. A `round` above 0 must be acknowledged. */
  takeHeartbeat(heartbeat: Omit<HeartbeatMessage, "type" | "group">): void {
    const target = this.#targetOf(heartbeat.epoch);
    if (target === undefined) {
      return;
    }
    target.commitWatermark = Math.max(target.commitWatermark, heartbeat.commitWatermark);
    if (target === this.#own.target) {
      // Keep the tombstones above this follower's watermark, because an older entry for the same
      // key may still arrive there. During a catch-up, use the watermark of the state that clients
      // read, which may be lower.
      const stableWatermark = Math.min(heartbeat.stableWatermark, this.#own.shownUpTo);
      if (this.replica.tombstones > 0) this.#dropper.allow({ ...heartbeat, stableWatermark });
    } else {
      this.#advance(target);
    }
    if (heartbeat.round > 0) {
      this.#round = Math.max(this.#round, heartbeat.round);
      this.#ackDue = true;
    }
  }

  /**
   * Returns the next keys to compare with the new leader, if any. Each is sent once per connection.
   */
  takeComparison(): Comparison | undefined {
    return this.#overlay?.takeComparison();
  }

  takeCompared(epoch: number, compared: Compared): void {
    const target = this.#targetOf(epoch);
    if (target !== undefined && target === this.#incoming) {
      this.#overlay?.takeCompared(compared);
      this.#advance(target);
      this.#ackDue = true;
    }
  }

  /** Inserts an entry manually, with a version below all of the group's (see Version). */
  putManually(entry: Entry): void {
    this.#own.apply(entry);
  }

  /** Applies an entry of the snapshot that was read back from disk. */
  takeLoaded(entry: Entry): void {
    this.#incoming?.replica.apply(entry);
  }

  /** Makes the next `takeChange` switch to the snapshot. */
  loaded(): void {
    this.#loaded = true;
  }

  /**
   * Returns true, once, after the catch-up has been restarted as a snapshot. The caller must then
   * tell the leader.
   */
  takeRestarted(): boolean {
    if (this.loading) return false;
    const restarted = this.#restarted;
    this.#restarted = false;
    return restarted;
  }

  /** Does this share of a turn's work on indexing and staging the snapshot. */
  continueSnapshot(share: number): void {
    const snapshot = this.#hasLeader ? this.#snapshot : undefined;
    const outcome = snapshot?.continue(share * this.#budget.turnWorkMs, this.#changes);
    if (snapshot !== undefined && outcome === "invalid") {
      this.bulk.discardImage(snapshot.epoch);
    } else if (snapshot !== undefined && outcome === "done") {
      this.#advance(snapshot);
      this.#ackDue = true;
    }
  }

  /**
   * Returns what must be stored before any reply is sent, or undefined if nothing changed. If
   * `isPaced`, the caller continues the snapshot in background steps of its own.
   */
  takeChange(isPaced = false): ReplicaChange | undefined {
    if (!isPaced) this.continueSnapshot(1);
    if (this.#loaded && this.#incoming !== undefined) {
      this.#loaded = false;
      this.#changeOver(this.#incoming);
      this.#ackDue = true;
    }
    return this.#changes.take();
  }

  /** Returns the acknowledgement to send once this turn's changes are stored, if one is needed. */
  takeAcknowledgement(storedCommit = this.commitWatermark): Acknowledgement | undefined {
    if (!this.#ackDue) {
      return undefined;
    }
    this.#ackDue = false;
    const target = this.#incoming ?? this.#own.target;
    const { pagedTo } = target;
    const watermark = target.watermark.value;
    const synced = this.synced || INJECTED_BUG === "ack-unsynced";
    if (!synced) {
      return { synced, watermark, pagedTo, above: [], round: this.#round };
    }
    assertRule(target === this.#own.target, "only the state that votes acknowledges writes");
    const named = this.#above;
    this.#above = [];
    const above = named.length === 0 ? named : named.filter((sequence) => sequence > watermark);
    return { synced, watermark, pagedTo, above, round: this.#round, storedCommit };
  }

  /** Drops the next tombstones from memory. The next `takeChange` removes them from the disk. */
  dropTombstones(step: Step): void {
    const watermark = this.#own.target.watermark.value;
    this.#changes.forget(this.#dropper.drop(this.replica, watermark, step));
  }

  #beginSnapshot(epoch: number, since: number): IncomingSnapshot {
    const claimedBytes = this.#snapshot?.claimedBytes ?? 0;
    this.#incoming = new IncomingSnapshot(epoch, this.#createReplica(), since);
    this.#incoming.claimedBytes = claimedBytes;
    this.#changes.clearStaged();
    this.#dropper.allow(undefined);
    this.#above = [];
    if (INJECTED_BUG === "stale-wiped") replaceReplica(this.#own, this.#createReplica());
    return this.#incoming;
  }

  /** If memory is short, frees the clients' read view and builds any snapshot on disk only. */
  #makeRoom(): void {
    if (this.#budget.fits(this.stagedBytes)) {
      return;
    }
    this.#own.dropView();
    const incoming = this.#incoming;
    // Free the memory of the waiting removals by applying them, unless a new state is being built.
    // An overlay has already listed the keys in which the follower's state may differ from the
    // leader's, so that state must not change.
    if (incoming === undefined) this.#applyRemovals(Number.POSITIVE_INFINITY);
    const snapshot = this.#snapshot;
    if (snapshot?.place !== "memory" || this.replica.bytes === 0) return;
    const { offeredBytes } = this.bulk;
    const medium = this.bulk.mediumFor(offeredBytes);
    if (medium === "none") return;
    if (medium === "file") snapshot.deferStaging();
    snapshot.stageIn(medium, offeredBytes, this.#changes);
    snapshot.leaveMemory(this.#createReplica());
  }

  /**
   * Whether this node's next vote would be based on `target`. That includes a snapshot that is
   * loading, because votes wait until it is loaded.
   */
  #votesWith(target: ReceivingState): boolean {
    return target === this.#own.target || this.loading;
  }

  /**
   * Chooses where an entry of a page goes; DESIGN.md has the reasons as a table. Entries up to
   * `bypassUpTo` may bypass the overlay.
   */
  #destinationOf(target: ReceivingState, entry: Entry, bypassUpTo: number): Destination {
    const isCommitted = entry.sequence <= target.commitWatermark;
    if (!isCommitted && this.#votesWith(target) && INJECTED_BUG !== "half-inherited") {
      return "uncommitted tail";
    }
    if (this.#isKeptRemoval(target, entry)) return "kept removals";
    if (target === this.#own.target) return "own state";
    if (!(target instanceof Overlay)) return "snapshot";
    const bypasses =
      entry.sequence <= bypassUpTo &&
      target.mayBypass(entry) &&
      !this.#removals.shouldWait(entry, this.replica, target.replica.bytes);
    return bypasses ? "own state" : "overlay";
  }

  #isKeptRemoval(target: ReceivingState, entry: Entry): boolean {
    const removals = this.#removals;
    return target === this.#own.target && removals.shouldWait(entry, this.replica, removals.bytes);
  }

  /** Puts each entry of a page in its destination. */
  #distribute(target: ReceivingState, entries: readonly Entry[], bypassUpTo: number): void {
    this.#applyTail(target, target.commitWatermark);
    const uncommitted: Entry[] = [];
    for (const entry of entries) {
      const destination = this.#destinationOf(target, entry, bypassUpTo);
      if (destination === "uncommitted tail") {
        uncommitted.push(entry);
        continue;
      }
      const isSafe = entry.sequence <= target.commitWatermark || !this.#votesWith(target);
      assertRule(isSafe, "no uncommitted entry of a page enters the state that votes");
      if (destination === "kept removals") this.#removals.keep(entry);
      else if (destination === "own state") this.#own.apply(entry);
      else this.#apply(target, entry);
    }
    this.#tail.keep(uncommitted);
  }

  #applyTail(target: ReceivingState, upTo: number): void {
    for (const entry of this.#votesWith(target) ? this.#tail.take(upTo) : []) {
      if (entry.sequence <= target.watermark.value) continue;
      if (this.#isKeptRemoval(target, entry)) this.#removals.keep(entry);
      else this.#apply(target, entry);
    }
  }

  #applyRemovals(upTo: number): void {
    for (const entry of this.#removals.take(upTo)) {
      if (entry.sequence > this.#own.target.watermark.value) this.#own.apply(entry);
    }
  }

  #apply(target: ReceivingState, entry: Entry): void {
    if (target === this.#own.target) {
      this.#own.apply(entry);
    } else if (target instanceof IncomingSnapshot) {
      target.apply(entry, this.#changes);
    } else {
      target.replica.apply(entry);
    }
  }

  /**
   * Raises the watermark after the last page, and switches to the new state once it is complete.
   */
  #advance(target: ReceivingState): void {
    const { jump } = target;
    if (jump !== undefined) {
      const filled = target.watermark.wouldReach(jump.to, jump.needs);
      if (filled || INJECTED_BUG === "jump-early") {
        this.#applyTail(target, jump.to);
        if (target === this.#own.target) this.#applyRemovals(jump.to);
        target.watermark.raiseTo(jump.to);
        const { value } = target.watermark;
        assertRule(value >= jump.needs, "the watermark jumps only over writes that have arrived");
        target.jump = undefined;
        // The state is not complete if another catch-up began while this jump was waiting for
        // entries, and has applied pages above the watermark.
        target.jumped = target.pagedTo <= target.watermark.value;
        if (target.jumped && target === this.#own.target) {
          this.#own.caughtUp();
        } else if (target.jumped && target instanceof Overlay) {
          target.paged();
        }
      }
    }
    const incoming = this.#incoming;
    if (incoming === undefined || target !== incoming || !incoming.complete) {
      return;
    }
    if (incoming instanceof IncomingSnapshot && incoming.unstaged !== undefined) {
      // Choose between a file and database rows for the snapshot only now, when its size is known.
      const { bytes } = incoming;
      incoming.stageIn(this.bulk.mediumFor(bytes), bytes, this.#changes);
      return;
    }
    const lookup = (key: string) => incoming.replica.getStored(key);
    if (
      this.loading ||
      !this.mayChangeOver(incoming instanceof IncomingSnapshot ? undefined : lookup)
    ) {
      return;
    }
    this.#tail = new UncommittedTail();
    this.#removals = new KeptRemovals();
    if (incoming instanceof Overlay || incoming.place === "memory") {
      this.#changeOver(incoming);
    } else {
      this.#own.unload();
      incoming.place = "loading";
    }
  }

  #changeOver(incoming: IncomingSnapshot | Overlay): void {
    assertRule(incoming.complete || this.loading, "only a complete state replaces the old one");
    if (incoming instanceof IncomingSnapshot) {
      this.#own.adopt(incoming);
    } else {
      this.#own.layOver(incoming);
    }
    this.#incoming = undefined;
    this.bulk.synced();
  }

  #targetOf(epoch: number): ReceivingState | undefined {
    const target = this.#incoming ?? this.#own.target;
    return target.epoch === epoch && epoch > 0 ? target : undefined;
  }
}

/**
 * Whether the follower must start over with a snapshot: the leader has purged tombstones that this
 * page should have brought, or there are too many divergent keys to compare.
 */
function needsSnapshot(target: ReceivingState, { horizon = 0, upTo }: CatchUpPage): boolean {
  const has = Math.max(target.watermark.value, target.pagedTo, target.since);
  // The follower is stale if it lacks writes up to the leader's horizon, where tombstones are
  // purged. It may already have received those writes as new entries, outside the pages.
  let isStale = !target.watermark.wouldReach(has, Math.min(horizon, upTo));
  if (isStale && INJECTED_BUG === "stale-caught-up") isStale = false;
  return isStale || (target instanceof Overlay && target.isTooDivergent);
}
