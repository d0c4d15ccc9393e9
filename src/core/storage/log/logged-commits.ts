/**
 * The fast path for most commits. A commit goes into the log, at the cost of one write and one
 * fdatasync, and into an in-memory backlog. A checkpoint later copies the backlog into the tables
 * in key order, a few rows at a time. The log is divided into *spans*, and a frequently written key
 * is copied only once per span.
 *
 * Background steps keep the checkpoint ahead of its schedule. If they fall behind, commits do the
 * work that is due.
 *
 * At most two spans exist: the current one, and the previous one, which is being checkpointed. A
 * span may outgrow its limit if a single record exceeds the limit, or if the previous span is not
 * yet checkpointed. So an append's checkpoint work is always bounded by the append's own size.
 */

import { invariant } from "#base/invariant.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { NO_ROOM, tolerating } from "#base/tolerate.ts";
import type { DiskUse } from "../../contracts/interfaces/disk-space.ts";
import type {
  CheckpointPlanner,
  FileCheckpoint,
} from "../../contracts/interfaces/file-checkpoint.ts";
import type { Connected } from "../database/group-changes.ts";
import type { Tables } from "../database/tables.ts";
import type { Deferral } from "../disk/deferral.ts";
import { despiteFailingDisk } from "../disk/disk-error.ts";
import type { FilesInUse } from "../disk/files-in-use.ts";
import type { LoggedChange } from "../formats/log-record.ts";
import { CheckpointBacklog } from "./checkpoint-backlog.ts";
import { BACKGROUND_SCALE, checkpointSteps } from "./checkpoint-steps.ts";
import { CommitLog } from "./commit-log.ts";
import { LogSizing } from "./log-sizing.ts";
import { SpanCheckpoint } from "./span-checkpoint.ts";

/**
 * Background steps keep a checkpoint ahead of its schedule by this share of its work. A checkpoint
 * skips rows that have been overwritten since, so running further ahead would write more rows.
 */
const LEAD = 1 / 8;
/**
 * The background steps are keeping up if the checkpoint is ahead of schedule by at least this share
 * of its work. Otherwise they checkpoint the WAL only when it is full, because frequent short WAL
 * checkpoints would cost too much.
 */
const LEAD_MIN = 1 / 32;

interface LogOptions {
  readonly databasePath: string;
  readonly spanBytesMax: number;
  readonly fileSpanBytesMax: number;
  readonly deferral: Deferral;
  readonly filesInUse: FilesInUse;
}

export class LoggedCommits {
  planner: CheckpointPlanner | undefined;
  /** Cleared when the node is calm, and set by the next span that fills up. */
  isSustained = false;
  readonly #databasePath: string;
  readonly #sizing: LogSizing;
  readonly #deferral: Deferral;
  readonly #filesInUse: FilesInUse;
  #connected: Connected;
  /** Created at the first commit. */
  #log: CommitLog | undefined;
  #backlog = new CheckpointBacklog();
  #checkpointing: SpanCheckpoint | undefined;
  /**
   * Set if an append or a table transaction failed, but may have reached the disk anyway. The next
   * commit then goes to the tables, together with everything in the log, and the log restarts.
   * Appending instead would build on a state that crash recovery might bring back.
   */
  #failed = false;
  #appendedBytes = 0;
  /** Whether a commit has put off its checkpoint work since the last `catchingUp`. */
  #postponed = false;

  constructor(connected: Connected, options: LogOptions) {
    const { databasePath, spanBytesMax, fileSpanBytesMax, deferral, filesInUse } = options;
    this.#filesInUse = filesInUse;
    this.#deferral = deferral;
    this.#connected = connected;
    this.#databasePath = databasePath;
    this.#sizing = new LogSizing(databasePath, spanBytesMax, fileSpanBytesMax);
  }

  /** Returns false if the commit must go to the tables, because the log is unusable. */
  append(changes: readonly LoggedChange[], isUrgent: boolean): boolean {
    if (this.#sizing.spanBytesLimit === 0 || this.failed) return false;
    this.#log ??= this.#begin();
    const log = this.#log;
    const isDeferred = this.#deferral.isOn();
    if (!isDeferred) log.syncNow();
    const record = log.encode(changes);
    if (record.length > this.#sizing.spanBytesMax) {
      this.measure(record.length);
      // Make space for a large record: a checkpoint frees the pages of deleted rows, and lets the
      // log files shrink.
      if (this.#sizing.isDiskShort) runAtOnce(this.emptying());
    }
    if (isUrgent && log.spanBytes + record.length <= this.#sizing.urgentBytesMax) {
      this.#postponed = true;
    } else {
      // Checkpoint before appending, so that a failure is attributed to this commit.
      this.#checkpointShare(record.length);
      const { spanBytesMax } = this.#sizing;
      const isFull = log.spanBytes > 0 && log.spanBytes + record.length > spanBytesMax;
      if (isFull && this.#checkpointing === undefined) this.#turn(log, this.#beginFiles());
    }
    if (!isDeferred) log.reserve(record.length);
    this.#failed = true;
    if (isDeferred) log.appendUnsynced(record);
    else log.append(record);
    this.#failed = false;
    this.#appendedBytes += record.length;
    this.#backlog.add(changes, record);
    this.#checkpointing?.writeFiles(record.length);
    return true;
  }

  /** Switches to a new connection after a disk failure. Only synced checkpoint steps survived. */
  switchTables(connected: Connected): void {
    if (connected === this.#connected) return;
    this.#connected = connected;
    this.#failed = true;
  }

  /** Switches to the connection of a rewritten file, which has everything that the old one had. */
  continueWith(connected: Connected): void {
    this.#connected = connected;
  }

  get #tables(): Tables {
    return this.#connected.tables;
  }

  /** Whether a span is going into block files, or the current one probably will. */
  get usesFiles(): boolean {
    return this.#backlogs.some(({ isRaw }) => isRaw) || this.#checkpointing?.files !== undefined;
  }

  /** Turns a checkpoint into files into one of rows, or completes it if it is too late for that. */
  endFiles(): void {
    const checkpointing = this.#checkpointing;
    if (checkpointing?.files === undefined) return;
    if (!checkpointing.isAdopting) {
      this.#checkpointing = checkpointing.withRows();
      return;
    }
    const failed = this.#failed;
    this.#failed = true;
    checkpointing.finishAdoption();
    this.#checkpointing = undefined;
    this.#failed = failed;
  }

  /** Whether only `transaction` may write to the tables, because the disk has failed. */
  get failed(): boolean {
    return this.#failed || this.#log?.hasFailedSync === true || this.#tables.transactions.failed;
  }

  /** Undefined until the first commit. */
  get log(): Pick<CommitLog, "end" | "synced" | "syncNow" | "requestSync"> | undefined {
    return this.#log;
  }

  /** Whether the next step of a checkpoint would block on a sync that another thread has begun. */
  get awaitsSync(): boolean {
    if (this.failed) return false;
    return this.#tables.transactions.awaitsSync || this.#checkpointing?.awaitsLog === true;
  }

  get isBehind(): boolean {
    const checkpointing = this.#checkpointing;
    if (checkpointing?.isLagging !== true) return false;
    return this.awaitsSync || (checkpointing.files?.state === "syncing" && !this.failed);
  }

  /** Whether the log has a change of this row, which a checkpoint will write to the tables. */
  has(group: number, key: string): boolean {
    return this.#backlog.has(group, key) || this.#checkpointing?.backlog.has(group, key) === true;
  }

  /** The total size of all records so far. */
  get appendedBytes(): number {
    return this.#appendedBytes;
  }

  get fileBytes(): number {
    return this.#log?.fileBytes ?? 0;
  }

  /** Reads the use of the disk, and sizes the log and the WAL for it and for one more record. */
  measure(recordBytes = 0): DiskUse {
    const loggedBytes = (this.#log?.spanBytes ?? 0) + (this.#checkpointing?.spanBytes ?? 0);
    const { fileBytes } = this;
    return this.#sizing.measure(this.#tables, { fileBytes, loggedBytes, recordBytes });
  }

  /**
   * Checkpoints what is in the log without waiting for more commits, and truncates its files.
   * Commits may run between the steps.
   */
  *emptying(): Generator<undefined> {
    const log = this.#log;
    if (log === undefined) return;
    const isBetweenCheckpoints = () => !this.failed && this.#checkpointing === undefined;
    yield* this.#finishing();
    if (isBetweenCheckpoints() && (!this.#backlog.empty || this.usesFiles)) this.#turn(log);
    yield* this.#finishing();
    if (isBetweenCheckpoints()) log.trim();
  }

  /**
   * Checkpoints the spans that have outgrown their limit without waiting for more commits, which
   * frees their memory. Commits may run between the steps.
   */
  *catchingUp(): Generator<undefined> {
    const log = this.#log;
    const postponed = this.#postponed;
    this.#postponed = false;
    if (log === undefined || postponed || this.usesFiles) return;
    const isOversized = () => log.spanBytes > this.#sizing.spanBytesMax;
    if (isOversized() || this.#checkpointing?.isOversized) yield* this.#finishing();
    if (!isOversized() || this.failed || this.#checkpointing !== undefined) return;
    this.#turn(log);
    yield* this.#finishing();
  }

  /** Whether `checkpointAhead` has work to do. */
  get isCheckpointDue(): boolean {
    const checkpointing = this.#checkpointing;
    if (checkpointing === undefined || this.failed || this.awaitsSync) return false;
    return checkpointing.lead < LEAD;
  }

  /** Takes a short step of the checkpoint, if one is due, so that no commit has to. */
  checkpointAhead(): void {
    const checkpointing = this.#checkpointing;
    if (checkpointing === undefined || !this.isCheckpointDue) return;
    this.#advance(checkpointing, BACKGROUND_SCALE, checkpointing.lead >= LEAD_MIN);
    this.#tables.transactions.checkpointIfFull();
  }

  /**
   * Called after a background sync. Advances an overdue checkpoint until it needs another sync. A
   * sync is thus always pending, so writers keep waiting until the checkpoint has ended.
   */
  afterSync(): void {
    while (this.#checkpointing?.isOverdue && this.#checkpointing.hasStep) {
      if (this.failed || this.awaitsSync) return;
      this.#advance(this.#checkpointing, this.#sizing.stepScale, true);
    }
  }

  /** Whether the tables have everything. */
  get checkpointed(): boolean {
    return this.#backlog.empty && this.#checkpointing === undefined;
  }

  /**
   * Runs `work` in a synced table transaction that first checkpoints the whole log. The checkpoint
   * skips the rows of `droppedGroups`, whose entries `work` discards.
   */
  transaction(work: () => void, droppedGroups: readonly number[] = []): void {
    const log = this.#log;
    const finishCheckpoint = this.#beginFullCheckpoint(droppedGroups);
    const all = () => {
      if (log !== undefined) {
        finishCheckpoint();
        // Moving the log's start also ensures that the remains of a failed append are never
        // replayed.
        this.#tables.log = log.next;
      }
      work();
    };
    this.#failed = true;
    this.#tables.transaction(all, { synced: true });
    this.#assertTablesSynced();
    this.#failed = false;
    log?.skip();
    this.#checkpointing = undefined;
    this.#backlog = new CheckpointBacklog();
    // The commit has succeeded. After a failure here, the next one goes to the tables too.
    despiteFailingDisk(
      () => tolerating(NO_ROOM, () => this.#trimIfShort()),
      () => (this.#failed = true),
    );
  }

  /**
   * Writes rows in a synced transaction, without checkpointing the log first. After a crash, the
   * log is replayed on top of the changes of `work`, so the caller must ensure that this gives the
   * right state.
   */
  besideLog(work: () => void): void {
    this.#log?.syncNow();
    const needsLog = this.#log?.syncedEnd;
    const failed = this.#failed;
    this.#failed = true;
    this.#tables.transaction(work, { synced: true, isBackground: true, needsLog });
    this.#failed = failed;
  }

  /** Syncs and closes the log without the tables, whose connection could not be reopened. */
  leave(): void {
    const log = this.#log;
    this.#log = undefined;
    try {
      log?.syncNow();
    } finally {
      log?.close();
    }
  }

  /** Checkpoints everything and removes the log. If the disk fails, the log is kept. */
  close(): void {
    const log = this.#log;
    if (log === undefined) return;
    try {
      const finishCheckpoint = this.#beginFullCheckpoint();
      const all = () => {
        finishCheckpoint();
        this.#tables.log = undefined;
      };
      this.#tables.transaction(all, { synced: true });
      this.#assertTablesSynced();
      log.remove();
    } catch (error) {
      despiteFailingDisk(() => log.syncNow());
      throw error;
    } finally {
      this.#log = undefined;
      log.close();
    }
  }

  #assertTablesSynced(): void {
    invariant(
      this.#tables.transactions.isSynced,
      "the tables are synced before the log is dropped",
    );
  }

  #begin(): CommitLog {
    const tables = this.#tables;
    const { runId } = tables.transactions;
    const log = new CommitLog(this.#databasePath, runId, this.#deferral, this.#filesInUse);
    try {
      const note = () => {
        tables.log = log.start;
      };
      tables.transaction(note, { synced: true, needsLog: log.start });
    } catch (error) {
      log.close();
      throw error;
    }
    this.#sizeSpan();
    return log;
  }

  #beginFiles(): FileCheckpoint | undefined {
    const { isSustained } = this;
    this.isSustained = true;
    const { changes } = this.#backlog;
    if (changes.size === 0 || this.#sizing.isDiskShort) return undefined;
    return this.planner?.begin({
      changes,
      isSustained,
      onSynced: () => this.#deferral.syncEnded(),
    });
  }

  /** Starts a new span, and begins to checkpoint the old one, into these files or else as rows. */
  #turn(log: CommitLog, files?: FileCheckpoint): void {
    invariant(
      this.#checkpointing === undefined,
      "a span is checkpointed before its file is reused",
    );
    const { spanBytes } = log;
    const backlog = this.#backlog;
    this.#sizeSpan(files?.bytes);
    log.turn();
    this.#backlog = files ? backlog.nextRaw() : new CheckpointBacklog();
    const parts = {
      log,
      later: this.#backlog,
      deferral: this.#deferral,
      spanBytes,
      spanBytesMax: this.#sizing.spanBytesMax,
      connected: () => this.#connected,
    };
    this.#checkpointing = new SpanCheckpoint(backlog, parts, files);
  }

  #sizeSpan(fileBytes?: number): void {
    this.#sizing.sizeSpan(this.#tables.bytes, fileBytes);
    this.measure();
  }

  /** Truncates a log or WAL that exceeds its share of the disk. No checkpoint may be running. */
  #trimIfShort(): void {
    if (!this.#sizing.isDiskShort) return;
    const { transactions } = this.#tables;
    if (this.#sizing.isLogTooLarge(this.fileBytes)) this.#log?.trim();
    if (this.#sizing.isWalTooLarge(transactions)) transactions.emptyWal();
  }

  /**
   * Does the share of the running checkpoint that the schedule assigns to a record of this size.
   */
  #checkpointShare(recordBytes: number): void {
    if (this.#checkpointing?.mustUseRows) this.endFiles();
    const checkpointing = this.#checkpointing;
    if (checkpointing === undefined) return;
    const due = checkpointing.schedule(recordBytes);
    while (this.#checkpointing === checkpointing && checkpointing.weightDone <= due) {
      if (this.awaitsSync && this.#deferral.isOn()) break;
      this.#advance(checkpointing, this.#sizing.stepScale, false);
      if (this.#sizing.isDiskShort) this.#tables.transactions.checkpointIfFull();
    }
    this.#tables.transactions.checkpointIfFull();
  }

  /** Completes the checkpoint in progress, if any, unless a commit does so first or fails. */
  *#finishing(): Generator<undefined> {
    // Only commits write files, and the caller does not wait for commits.
    if (!this.failed && this.#checkpointing?.isAdopting === false) this.endFiles();
    const checkpointing = this.#checkpointing;
    if (this.awaitsSync) yield;
    while (checkpointing !== undefined && checkpointing === this.#checkpointing && !this.failed) {
      this.#advance(checkpointing, BACKGROUND_SCALE, true);
      yield;
    }
  }

  #advance(checkpointing: SpanCheckpoint, scale: number, isBackground: boolean): void {
    if (!checkpointing.isAdopting && checkpointing.files?.isInPlace() === false) {
      this.endFiles();
      return;
    }
    // Leave `#failed` set if the step throws. The step can't be repeated, so only the full
    // checkpoint in `transaction` can write its rows.
    this.#failed = true;
    if (checkpointing.advance(scale, isBackground)) {
      invariant(!this.#tables.transactions.awaitsSync, "a checkpoint ends after its last sync");
      this.#checkpointing = undefined;
      this.#trimIfShort();
    }
    this.#failed = false;
  }

  /**
   * Begins to checkpoint the whole log. Returns a function that does the rest, to be called within
   * a synced transaction.
   *
   * A single transaction is fastest, but its WAL may grow as large as the database. If the disk
   * lacks space for that, or after any failure, the rows are written in several transactions
   * instead. The log is then synced first, because after a crash only a replay of the log can
   * complete the partly written commits.
   */
  #beginFullCheckpoint(droppedGroups: readonly number[] = []): () => void {
    const log = this.#log;
    const tables = this.#tables;
    this.endFiles();
    if (log === undefined || this.checkpointed) return () => {};
    const { freeBytes, dataBytes, uncheckpointedBytes } = this.measure();
    const rows = this.#loggedRows(droppedGroups);
    if (!log.hasFailedSync && (this.failed || freeBytes < dataBytes + 2 * uncheckpointedBytes)) {
      this.#failed = true;
      log.syncNow();
      for (const write of rows) {
        tables.transaction(write, { synced: false, needsLog: log.syncedEnd });
        tables.transactions.checkpointIfFull();
      }
    }
    return () => {
      // This writes nothing if the loop above has already consumed `rows`.
      for (const write of rows) write();
      for (const backlog of this.#backlogs) backlog.writeRecords(this.#connected);
    };
  }

  /** Yields functions that each write a few rows. Together they write each key once. */
  *#loggedRows(droppedGroups: readonly number[]): Generator<() => void> {
    for (const backlog of this.#backlogs) {
      const steps = checkpointSteps(backlog.without(droppedGroups), () => this.#sizing.stepScale);
      for (const { group, keys } of steps) {
        const isLast = backlog === this.#backlog;
        const due = isLast ? keys : keys.filter((key) => !this.#backlog.has(group, key));
        if (due.length > 0) yield () => backlog.write(this.#connected, group, due);
      }
    }
  }

  /** From the older span to the newer one. */
  get #backlogs(): CheckpointBacklog[] {
    return this.#checkpointing ? [this.#checkpointing.backlog, this.#backlog] : [this.#backlog];
  }
}
