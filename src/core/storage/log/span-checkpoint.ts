/**
 * The checkpoint of one span of the log: its schedule, and the order of its steps and syncs.
 *
 * Progress is recorded only when the checkpoint is complete; after a crash the span is replayed
 * from the log, which is idempotent. Rows that the current span also has are skipped. A checkpoint
 * into block files writes no rows; see ../FILE-CHECKPOINTS.md.
 */

import { invariant } from "#base/invariant.ts";
import type { FileCheckpoint } from "../../contracts/interfaces/file-checkpoint.ts";
import { FILES_GROUP } from "../../contracts/interfaces/storage.ts";
import { applyToTables, type Connected } from "../database/group-changes.ts";
import type { Deferral } from "../disk/deferral.ts";
import type { LogNeed } from "../formats/stamp.ts";
import type { CheckpointBacklog } from "./checkpoint-backlog.ts";
import {
  type CheckpointStep,
  checkpointSteps,
  checkpointWeight,
  PACK_WEIGHT,
} from "./checkpoint-steps.ts";
import type { CommitLog } from "./commit-log.ts";

/** A checkpoint should finish by the time the current span is this full. */
const DONE_AT = 0.875;
/** The same for writing block files, which leaves time for their syncs. */
const FILES_DONE_AT = 0.625;
/**
 * Each commit owes checkpoint work in proportion to its size. To catch up after a large record, a
 * commit does up to this multiple of that work.
 */
const CATCH_UP = 2;
/** The share of its work by which a checkpoint may fall behind while it awaits background syncs. */
const LAG_MAX = 1 / 2;

interface Parts {
  /** The log, which has just begun the next span. `later` collects that span's changes. */
  readonly log: CommitLog;
  readonly later: CheckpointBacklog;
  readonly deferral: Deferral;
  /** The size of the span to checkpoint, and the limit of the next one. */
  readonly spanBytes: number;
  readonly spanBytesMax: number;
  /** Returns the current connection's tables. Compaction may replace them between two steps. */
  connected(): Connected;
}

export class SpanCheckpoint {
  readonly backlog: CheckpointBacklog;
  /** The files that take the place of rows. Commits write them, through `writeFiles`. */
  readonly files: FileCheckpoint | undefined;
  /** Set once the transaction that adopts the files has begun, and so may be on disk. */
  isAdopting = false;
  /** Whether the span outgrew its limit. */
  readonly isOversized: boolean;
  /** How much of the checkpoint's work is done, in the units of `checkpointWeight`. */
  weightDone = 0;
  readonly #parts: Parts;
  readonly #steps = this.#run();
  readonly #weight: number;
  /** How much weight becomes due with each byte written to the current span. */
  readonly #weightPerByte: number;
  #weightDue = 0;
  /** The records that must be durable before the next step. */
  #needs: LogNeed;
  /** The size and the kind of the step that is being taken. */
  #scale = 1;
  #isBackground = false;

  constructor(backlog: CheckpointBacklog, parts: Parts, files?: FileCheckpoint) {
    const { log, deferral, spanBytes, spanBytesMax } = parts;
    this.backlog = backlog;
    this.files = files;
    this.isOversized = spanBytes > spanBytesMax;
    this.#parts = parts;
    this.#weight = Math.max(1, checkpointWeight(backlog));
    // With deferred syncs, a span grows beyond its limit while the previous span's checkpoint lags.
    // Leave that growth out of the schedule, or each span would be larger than the one before.
    const usualBytes = deferral.isOn() ? spanBytes / (1 + LAG_MAX) : spanBytes;
    this.#weightPerByte = this.#weight / (DONE_AT * Math.max(usualBytes, spanBytesMax));
    // Sync the span before its first row is written. Rows go in key order, so after a crash, only a
    // replay of the whole span can complete the commits that are partly in the tables.
    this.#needs = log.requestSync();
  }

  get spanBytes(): number {
    return this.#parts.spanBytes;
  }

  /** How far the checkpoint is ahead of its schedule, as a share of all its work. */
  get lead(): number {
    if (this.files) return this.hasStep ? 0 : Number.POSITIVE_INFINITY;
    return (this.weightDone - this.#weightDue) / this.#weight;
  }

  get isLagging(): boolean {
    return this.lead < -LAG_MAX || this.isOverdue;
  }

  /**
   * Whether the current span has grown far beyond its limit, as large records can cause. The
   * checkpoint must then end soon, because both spans are in memory.
   */
  get isOverdue(): boolean {
    const { log, spanBytesMax } = this.#parts;
    return log.spanBytes > (1 + LAG_MAX) * spanBytesMax;
  }

  /** Whether `advance` may be called. With files, it only adopts them. */
  get hasStep(): boolean {
    return this.files === undefined || this.files.state === "durable";
  }

  /**
   * Whether the files must be given up. Without deferred syncs, nothing holds writers back while
   * the files' syncs lag behind.
   */
  get mustUseRows(): boolean {
    const state = this.files?.state;
    return (
      state === "failed" || (state === "syncing" && this.isOverdue && !this.#parts.deferral.isOn())
    );
  }

  get awaitsLog(): boolean {
    return this.#parts.log.synced < this.#needs.number;
  }

  /**
   * Advances the schedule, so that the work that is due follows the size of the current span. Each
   * call adds at most an amount proportional to `recordBytes`, the next record's size. Returns the
   * `weightDone` that this record's commit should exceed.
   */
  schedule(recordBytes: number): number {
    if (this.files) return this.hasStep ? Number.POSITIVE_INFINITY : -1;
    const share = CATCH_UP * recordBytes * this.#weightPerByte;
    if (this.isOverdue) {
      this.#weightDue += share;
      return this.#weightDue;
    }
    const due = Math.min(this.#parts.log.spanBytes * this.#weightPerByte, this.#weightDue + share);
    this.#weightDue = due;
    return Math.min(due, Math.max(this.weightDone + share, due - LAG_MAX * this.#weight));
  }

  /** Writes the share of the files that a record of this size owes, after it was appended. */
  writeFiles(recordBytes: number): void {
    const { files } = this;
    if (files === undefined) return;
    const share = recordBytes / (FILES_DONE_AT * this.#parts.spanBytesMax);
    // Values that have grown since the estimate make the files larger by at most this span.
    files.write(this.isOverdue ? Number.POSITIVE_INFINITY : share * files.bytes + recordBytes);
  }

  /** Returns a checkpoint that writes this span as rows, in place of this one's files. */
  withRows(): SpanCheckpoint {
    invariant(!this.isAdopting, "files that may be adopted are kept");
    this.files?.cancel();
    return new SpanCheckpoint(this.backlog, this.#parts);
  }

  /** Completes the adoption of the files now. It repeats one that a failure may have undone. */
  finishAdoption(): void {
    const options = { synced: true, needsLog: this.#needs };
    this.#parts.connected().tables.transaction(() => this.#moveStart(), options);
    this.#end();
  }

  /**
   * Runs one step, and returns whether the span's file may be reused. A step that throws can't be
   * repeated.
   */
  advance(scale: number, isBackground: boolean): boolean {
    this.#scale = scale;
    this.#isBackground = isBackground;
    if (this.awaitsLog) this.#parts.log.syncNow();
    return this.#steps.next().done === true;
  }

  *#run(): Generator<undefined> {
    const { log, deferral, connected } = this.#parts;
    if (this.files === undefined) yield* this.#writingRows();
    // Sync the current span before the old one is given up. Only that span has the rows that this
    // checkpoint has skipped, and the rest of the commits that are partly in its files.
    this.#needs = log.requestSync();
    if (this.awaitsLog) yield;
    invariant(!this.awaitsLog, "the next span is synced before a checkpoint ends");
    invariant(this.hasStep, "files are synced before they are adopted");
    this.isAdopting = this.files !== undefined;
    const synced = !deferral.isOn();
    connected().tables.transaction(() => this.#moveStart(), { synced, needsLog: this.#needs });
    if (!synced) {
      connected().tables.transactions.checkpointInBackground("PASSIVE");
      yield;
      connected().tables.transactions.settle();
    }
    this.#end();
  }

  #moveStart(): void {
    const { files, backlog } = this;
    const connected = this.#parts.connected();
    backlog.writeRecords(connected);
    connected.tables.log = this.#parts.log.start;
    if (files === undefined) return;
    invariant(!this.#parts.later.records.has(FILES_GROUP), "no replay names the earlier files");
    for (const group of files.groups) connected.sides.clear(group);
    applyToTables(files.naming(), connected);
  }

  #end(): void {
    this.files?.adopted();
    this.backlog.free();
  }

  *#writingRows(): Generator<undefined> {
    for (const backlog of [this.backlog, this.#parts.later]) {
      for (const count of backlog.packing()) {
        this.weightDone += PACK_WEIGHT * count;
        yield;
      }
    }
    for (const step of checkpointSteps(this.backlog.rows, () => this.#scale)) {
      this.weightDone += step.weight;
      this.#write(step);
      yield;
    }
  }

  #write({ group, keys }: CheckpointStep): void {
    const connected = this.#parts.connected();
    const due = keys.filter((key) => !this.#parts.later.has(group, key));
    if (due.length === 0) return;
    invariant(!this.awaitsLog, "a span is synced before its rows are written");
    const options = { synced: false, isBackground: this.#isBackground, needsLog: this.#needs };
    connected.tables.transaction(() => this.backlog.write(connected, group, due), options);
  }
}
