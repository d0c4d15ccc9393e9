/**
 * The new state of an empty or stale follower, which is built from nothing next to its own state.
 * This file is pure.
 */

import type { Storing } from "../../contracts/protocol/replica-state.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Medium, UnstoredChanges } from "./changes.ts";
import { DeferredStaging } from "./deferred-staging.ts";
import type { IncomingImage } from "./incoming-image.ts";
import { type Jump, type ReceivingState, Watermark } from "./watermark.ts";

export class IncomingSnapshot implements ReceivingState {
  readonly epoch: number;
  /** The snapshot's entries in memory. Unused while `place` is "disk". */
  replica: Replica;
  readonly watermark = new Watermark();
  readonly since: number;
  pagedTo = 0;
  commitWatermark = 0;
  jump: Jump | undefined;
  jumped = false;
  /** The highest horizon that the leader has reported. */
  horizon = 0;
  /**
   * Where the snapshot is being built.
   * - `memory`: in memory. A node with a disk also stages the entries on disk.
   * - `disk`: only on disk, because memory is short.
   * - `loading`: all entries have arrived on disk, and are being read into memory.
   */
  place: "memory" | "disk" | "loading" = "memory";
  /** Set while some of the snapshot's entries are not indexed, or not staged on disk yet. */
  unstaged: DeferredStaging | undefined;
  /** Set while an image of the leader's memory is arriving instead of pages. */
  image: IncomingImage | undefined;
  /**
   * The extra disk space that the snapshot needs, which is its expected size. It is 0 unless the
   * snapshot is staged in a file, or was chosen instead of an ordinary catch-up.
   */
  claimedBytes = 0;
  /** Staging is deferred only once, so that repeated catch-ups can't postpone the end forever. */
  #wasDeferred = false;
  #medium: Medium = "rows";
  #received = 0;

  constructor(epoch: number, replica: Replica, since: number) {
    this.epoch = epoch;
    this.replica = replica;
    this.since = since;
  }

  /**
   * Whether the snapshot is complete. That takes all pages, and the entries that overwrote keys
   * while the pages were being sent.
   */
  get complete(): boolean {
    return this.jumped;
  }

  /** The snapshot's memory, including entries that wait to be staged; see Replica.bytes. */
  get bytes(): number {
    const unstaged = this.unstaged?.replica;
    return (
      (this.image?.bytes ?? this.replica.bytes) +
      (unstaged === undefined || unstaged === this.replica ? 0 : unstaged.bytes)
    );
  }

  /** Whether `continue` has work to do. */
  get busy(): boolean {
    return this.image?.busy ?? this.unstaged?.collecting === false;
  }

  /** The progress of storing or loading the snapshot; undefined until the last page has arrived. */
  get storing(): Storing | undefined {
    if (this.place === "loading") return { done: this.replica.size, total: this.#received };
    return this.complete ? this.unstaged?.progress : undefined;
  }

  apply(entry: Entry, changes: UnstoredChanges): void {
    this.#received += 1;
    const isNew = this.place === "disk" || this.replica.apply(entry, true);
    if (isNew && this.unstaged?.collecting !== true) {
      changes.stage(entry, this.#medium);
    }
  }

  /** Stops indexing and staging entries as they arrive. */
  deferStaging(): void {
    if (this.place !== "memory" || this.#wasDeferred) return;
    this.#wasDeferred = true;
    this.unstaged = new DeferredStaging(this.replica);
  }

  /** Begins to stage the deferred entries, if any. `bytes` is the size that `medium` must hold. */
  stageIn(medium: Medium, bytes: number, changes: UnstoredChanges): void {
    if (this.unstaged?.collecting !== true) return;
    this.#medium = medium;
    if (medium === "file") {
      this.claimedBytes = bytes;
      changes.clearStaged();
    }
    this.unstaged.begin(medium, changes);
  }

  /** Does about `budgetMs` of work on restoring the image or staging the deferred entries. */
  continue(budgetMs: number, changes: UnstoredChanges): "done" | "invalid" | undefined {
    const { image } = this;
    if (image === undefined) {
      if (!this.unstaged?.continue(budgetMs)) return undefined;
      this.unstaged = undefined;
      return "done";
    }
    const outcome = image.continue(budgetMs, (block) => changes.stageBlock(block));
    if (outcome !== "done") return outcome;
    this.image = undefined;
    this.replica = image.replica;
    this.pagedTo = image.upTo;
    this.watermark.raiseTo(image.upTo);
    this.#received = image.replica.size;
    this.#wasDeferred = true;
    this.#medium = image.medium;
    return outcome;
  }

  /** Continues the snapshot on disk only. `empty` receives the entries when they are loaded. */
  leaveMemory(empty: Replica): void {
    this.place = "disk";
    this.replica = empty;
  }
}
