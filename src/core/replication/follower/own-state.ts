/**
 * The state that a follower reads from and votes with, and the view of it that clients get during
 * a catch-up. Every change to it is also collected for the disk. This file is pure.
 */
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { CatchUpPage } from "../../contracts/protocol/replica-state.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { METADATA_KEY } from "../../entries/group/group-metadata.ts";
import { QUORUM_KEY } from "../../entries/group/quorum-entry.ts";
import { ListedMoment } from "../../entries/moments/listed-moment.ts";
import type { Replica } from "../../entries/replica.ts";
import { assertRule } from "../assert-rule.ts";
import type { ReplicaContents } from "../replica-contents.ts";
import type { UnstoredChanges } from "./changes.ts";
import type { IncomingSnapshot } from "./incoming-snapshot.ts";
import type { Overlay } from "./overlay.ts";
import { type ReceivingState, Watermark } from "./watermark.ts";

/** The part of a replica that reads use. */
export type Shown = Pick<Replica, "get" | "walk"> & Partial<Pick<Replica, "peek">>;

/**
 * The replica as it was before a catch-up. Pages contain only the newest entry of each key, so a
 * client that read the replica between two pages could see half of a batch.
 */
interface ReadView {
  readonly moment: ListedMoment;
  /** The view contains everything up to this sequence number. */
  readonly watermark: number;
  /** Whether the leader has sent an entry since the view was created. */
  differs: boolean;
}

export class OwnState {
  target: ReceivingState;
  /**
   * This replica cannot reconstruct the group's states before this sequence number, because
   * catch-up sends only the newest entry of each key.
   */
  compactedTo = 0;
  /**
   * Whether clients may see part of a batch. That happens if the read view was lost during a
   * catch-up, through a restart or for lack of memory.
   */
  showsPartlyApplied: boolean;
  readonly #createReplica: () => Replica;
  readonly #changes: UnstoredChanges;
  /** What clients read while catch-up is incomplete. */
  #readView: ReadView | undefined;

  constructor(
    createReplica: () => Replica,
    changes: UnstoredChanges,
    contents: ReplicaContents | undefined,
  ) {
    this.#createReplica = createReplica;
    this.#changes = changes;
    this.showsPartlyApplied = contents?.partlyApplied ?? false;
    this.target = {
      epoch: contents?.epoch ?? 0,
      replica: contents?.replica ?? createReplica(),
      watermark: new Watermark(contents?.watermark ?? 0),
      since: 0,
      pagedTo: contents?.watermark ?? 0,
      commitWatermark: contents?.commitWatermark ?? 0,
      jump: undefined,
      jumped: true,
    };
  }

  /** The commit watermark reported by the leader, limited to this state's own watermark. */
  get commitWatermark(): number {
    return Math.min(this.target.commitWatermark, this.target.watermark.value);
  }

  get contents(): ReplicaContents {
    const { epoch, replica, watermark } = this.target;
    const { commitWatermark } = this;
    const partlyApplied = this.showsPartlyApplied || this.#readView?.differs === true;
    return { epoch, replica, watermark: watermark.value, commitWatermark, partlyApplied };
  }

  /** What clients read. It never contains a partial batch, unless `showsPartlyApplied` is set. */
  get shown(): Shown {
    const { replica } = this.target;
    return INJECTED_BUG === "shown-half-way" ? replica : (this.#readView?.moment ?? replica);
  }

  /** Clients see everything up to this sequence number. */
  get shownUpTo(): number {
    return this.#readView?.watermark ?? this.target.watermark.value;
  }

  get catchingUp(): boolean {
    return this.#readView !== undefined || this.showsPartlyApplied;
  }

  /** The memory of the clients' read view, in the unit of `Replica.bytes`. */
  get viewBytes(): number {
    return this.#readView?.moment.keptBytes ?? 0;
  }

  apply(entry: Entry): void {
    if (this.#readView !== undefined) {
      if (entry.epoch > 0) this.#readView.differs = true;
      else this.#readView.moment.putManually(entry);
    }
    const { replica } = this.target;
    if (INJECTED_BUG === "arrival-order") replica.replace(entry);
    else if (!replica.apply(entry, true)) return;
    this.#changes.put(entry);
  }

  /** Freezes the state that clients see, until the catch-up is complete. */
  keepView(): void {
    const { replica, watermark } = this.target;
    if (this.showsPartlyApplied || this.#readView !== undefined) return;
    const moment = new ListedMoment(replica);
    this.#readView = { moment, watermark: watermark.value, differs: false };
  }

  /** Prepares for a page. A page that completes the catch-up by itself needs no read view. */
  expectPage({ last, upTo, needs }: CatchUpPage): void {
    const isWhole = last && this.target.watermark.wouldReach(upTo, needs);
    if (isWhole && this.#readView?.differs !== true) {
      this.endView();
    } else {
      this.keepView();
    }
    this.compactedTo = Math.max(this.compactedTo, needs);
  }

  /** Frees the read view's memory. Local reads then fail until the catch-up is complete. */
  dropView(): void {
    if (this.#readView?.differs === true) {
      this.endView();
      this.showsPartlyApplied = true;
    }
  }

  caughtUp(): void {
    const { pagedTo, watermark } = this.target;
    assertRule(pagedTo <= watermark.value, "clients see a catch-up only when it is complete");
    this.endView();
    this.showsPartlyApplied = false;
  }

  /**
   * Frees the entries' memory, except for the quorum, metadata and manual entries. All entries stay
   * on disk.
   */
  unload(): void {
    const old = this.target.replica;
    const replica = this.#createReplica();
    for (const entry of [old.get(QUORUM_KEY), old.get(METADATA_KEY), ...old.manualEntries()]) {
      if (entry !== undefined) {
        replica.apply(entry);
      }
    }
    replica.raiseHorizon(old.horizon);
    this.target = { ...this.target, replica };
    this.endView();
  }

  /**
   * Switches to a snapshot. Manually inserted entries are kept, unless the snapshot has the same
   * keys.
   */
  adopt(snapshot: IncomingSnapshot): void {
    const { replica, horizon } = snapshot;
    this.#changes.adopt(this.target.replica.manualEntries().filter((each) => replica.apply(each)));
    replica.removals.keys.raise(Math.max(replica.newest, horizon));
    this.#switchTo(snapshot, horizon);
  }

  layOver(overlay: Overlay): void {
    const { replica } = this.target;
    this.endView();
    const { forgotten, entries } = overlay.layOver(replica);
    if (forgotten.length > 0) {
      replica.removals.keys.raise(replica.newest);
    }
    this.#changes.forget(forgotten);
    for (const entry of entries) {
      this.#changes.put(entry);
    }
    this.#switchTo(overlay.over(replica), overlay.horizon);
  }

  /** Ends the clients' read view. Must be called before any other class writes to the replica. */
  endView(): void {
    this.#readView?.moment[Symbol.dispose]();
    this.#readView = undefined;
  }

  #switchTo(target: ReceivingState, horizon: number): void {
    this.target = target;
    if (INJECTED_BUG !== "horizon-forgotten") target.replica.raiseHorizon(horizon);
    assertRule(target.replica.horizon >= horizon, "a new state inherits its leader's horizon");
    this.compactedTo = 0;
    this.endView();
    // The new state can be incomplete, because another catch-up may have begun while the snapshot
    // was loading.
    this.showsPartlyApplied = !target.jumped;
  }
}
