/**
 * The fast path for most commits. A commit goes into the log, at the cost of one write and one
 * fdatasync, and into an in-memory backlog. A checkpoint later copies the backlog into the tables
 * in key order, a few rows at a time. A frequently written key is copied only once per span.
 *
 * Background steps keep the checkpoint ahead of its schedule. A commit does what they have not.
 *
 * At most two spans exist: the current one, and the previous one, which is being checkpointed.
 * A span outgrows its limit if one record does, or if the previous span is not yet checkpointed. So
 * an append never has to do more of a checkpoint than its own size warrants.
 */
import { attempt } from "#base/attempt.ts";
import { CheckpointBacklog } from "./checkpoint-backlog.ts";
import { checkpointSteps } from "./checkpoint-steps.ts";
import { CommitLog, removeLog } from "./commit-log.ts";
import type { Deferral } from "./deferral.ts";
import { LaterRows } from "./later-rows.ts";
import type { LoggedChange } from "./log-record.ts";
import { readLog } from "./read-log.ts";
import { SpanCheckpoint } from "./span-checkpoint.ts";
import type { Tables } from "./tables.ts";

/** A span is half the size of the database, within these limits; see `#measure`. */
const SPAN_BYTES_MIN = 8 * 1024 * 1024;
const SPAN_BYTES_MAX = 32 * 1024 * 1024;
/** Urgent commits do no checkpoint work until their span has this size. */
const URGENT_SPAN_BYTES = 256 * 1024 * 1024;
/** Two spans are in memory. A member needs more of that for its links. */
const SPAN_MEMORY_SHARE = { single: 1 / 32, member: 1 / 64 };
/** Background steps stay this share of a checkpoint ahead. With more, fewer rows are skipped. */
const LEAD = 1 / 8;
/** With less of a lead, they are not keeping up, and short WAL checkpoints would cost too much. */
const LEAD_MIN = 1 / 32;
/** The size of a background step, relative to one in a commit. */
const BACKGROUND_SCALE = 1 / 4;

/** The maximum size of a span in a process with this memory limit. */
export function spanBytesFor(maxMemoryBytes = Number.POSITIVE_INFINITY, isSingle = false): number {
  const share = SPAN_MEMORY_SHARE[isSingle ? "single" : "member"];
  return Math.min(URGENT_SPAN_BYTES, Math.floor(share * maxMemoryBytes));
}

export class LoggedCommits {
  readonly #databasePath: string;
  /** The upper limit of `#spanBytesMax`, and of a span of urgent commits. 0 disables the log. */
  readonly #spanBytesLimit: number;
  readonly #deferral: Deferral;
  #tables: Tables;
  /** Created at the first commit. */
  #log: CommitLog | undefined;
  #spanBytesMax = 0;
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

  constructor(tables: Tables, databasePath: string, spanBytesLimit: number, deferral: Deferral) {
    this.#deferral = deferral;
    this.#tables = tables;
    this.#databasePath = databasePath;
    this.#spanBytesLimit = spanBytesLimit;
  }

  /**
   * Replays into the tables whatever a crash left in the log, in short steps. Like a checkpoint, it
   * counts only once its last transaction is synced, so it may be interrupted anywhere.
   *
   * The last commit belongs to that transaction. If its append failed, it may be readable without
   * being on disk, and after a power failure nothing would complete a part of it.
   */
  *replay(isSingle: boolean): Generator<undefined> {
    const tables = this.#tables;
    const start = tables.log;
    if (start !== undefined) {
      const found = new CheckpointBacklog();
      const need = tables.transactions.stamp.log;
      const laterRows = isSingle && need.salt === start.salt ? new LaterRows() : undefined;
      let last: readonly LoggedChange[] = [];
      for (const commit of readLog(this.#databasePath, start, need)) {
        for (const change of last) found.add(change);
        last = commit;
        laterRows?.note(commit);
        yield;
      }
      if (laterRows !== undefined) yield* laterRows.checking(tables, this.#databasePath);
      for (const { side, keys } of checkpointSteps(found)) {
        const some = () => found.write(tables.writer, side, keys);
        if (keys.length > 0) tables.transaction(some, { synced: false });
        yield;
      }
      const lastCommit = new CheckpointBacklog();
      for (const change of last) lastCommit.add(change);
      const rest = () => {
        for (const [group, text] of found.records) tables.putRecord(group, text);
        this.#checkpoint(lastCommit);
        tables.log = undefined;
      };
      tables.transaction(rest, { synced: true });
    }
    removeLog(this.#databasePath);
  }

  /** Returns false if the commit must go to the tables, because the log is unusable. */
  append(changes: readonly LoggedChange[], isUrgent: boolean): boolean {
    if (this.#spanBytesLimit === 0 || this.failed) return false;
    this.#log ??= this.#begin();
    const log = this.#log;
    const isDeferred = this.#deferral.isOn();
    if (!isDeferred) log.syncNow();
    const record = log.encode(changes);
    if (isUrgent && log.spanBytes + record.length <= this.#spanBytesLimit) {
      this.#postponed = true;
    } else {
      // Checkpoint before appending, so that a failure is attributed to this commit.
      this.#checkpointShare(record.length);
      const isFull = log.spanBytes > 0 && log.spanBytes + record.length > this.#spanBytesMax;
      if (isFull && this.#checkpointing === undefined) this.#turn(log);
    }
    if (!isDeferred) log.reserve(record.length);
    this.#failed = true;
    if (isDeferred) log.appendUnsynced(record);
    else log.append(record);
    this.#failed = false;
    this.#appendedBytes += record.length;
    for (const change of changes) this.#backlog.add(change);
    return true;
  }

  /** Switches to a new connection after a disk failure. Only synced checkpoint steps survived. */
  switchTables(tables: Tables): void {
    if (tables === this.#tables) return;
    this.#tables = tables;
    this.#failed = true;
  }

  /** Switches to the connection of a rewritten file, which has everything that the old one had. */
  continueWith(tables: Tables): void {
    this.#tables = tables;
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
    return this.#checkpointing?.isLagging === true && this.awaitsSync;
  }

  /** Whether a checkpoint is responsible for this row. */
  has(side: number, key: string): boolean {
    return this.#backlog.has(side, key) || this.#checkpointing?.backlog.has(side, key) === true;
  }

  /** The total size of all records so far. */
  get appendedBytes(): number {
    return this.#appendedBytes;
  }

  get fileBytes(): number {
    return this.#log?.fileBytes ?? 0;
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
    if (isBetweenCheckpoints() && !this.#backlog.empty) this.#turn(log);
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
    if (log === undefined || postponed) return;
    const isOversized = () => log.spanBytes > this.#spanBytesMax;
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

  /** Takes an overdue checkpoint up to its next sync, so that writers wait until it has ended. */
  afterSync(): void {
    while (this.#checkpointing?.isOverdue && !this.failed && !this.awaitsSync) {
      this.#advance(this.#checkpointing, 1, true);
    }
  }

  /** Whether the tables have everything. */
  get checkpointed(): boolean {
    return this.#backlog.empty && this.#checkpointing === undefined;
  }

  /**
   * Runs `work` in a synced table transaction that first checkpoints the whole log, except for the
   * rows of the sides that `work` drops.
   */
  transaction(work: () => void, droppedSides: readonly number[] = []): void {
    const log = this.#log;
    const all = () => {
      if (log !== undefined) {
        this.#checkpointAll(droppedSides);
        // This also ensures that whatever a failed append left in the log is never replayed.
        this.#tables.log = log.next;
      }
      work();
    };
    this.#failed = true;
    this.#tables.transaction(all, { synced: true });
    this.#failed = false;
    log?.skip();
    this.#checkpointing = undefined;
    this.#backlog = new CheckpointBacklog();
  }

  /** Runs `work` in a synced transaction of its own. The log must still apply afterward. */
  besideLog(work: () => void, { writesRows = false } = {}): void {
    if (writesRows) this.#log?.syncNow();
    const needsLog = writesRows ? this.#log?.end : undefined;
    const failed = this.#failed;
    this.#failed = true;
    this.#tables.transaction(work, { synced: true, isBackground: true, needsLog });
    this.#failed = failed;
  }

  /** Checkpoints everything and removes the log. If the disk fails, the log is kept. */
  close(): void {
    const log = this.#log;
    if (log === undefined) return;
    this.#log = undefined;
    const all = () => {
      this.#checkpointAll();
      this.#tables.log = undefined;
    };
    try {
      this.#tables.transaction(all, { synced: true });
      removeLog(this.#databasePath);
    } catch (error) {
      attempt(() => log.syncNow());
      throw error;
    } finally {
      log.close();
    }
  }

  #begin(): CommitLog {
    const tables = this.#tables;
    const log = new CommitLog(this.#databasePath, tables.transactions.runId, this.#deferral);
    try {
      const note = () => {
        tables.log = log.start;
      };
      tables.transaction(note, { synced: true, needsLog: log.start });
    } catch (error) {
      log.close();
      throw error;
    }
    this.#measure();
    return log;
  }

  /** Starts a new span, and the checkpoint of the current one. No other may be in progress. */
  #turn(log: CommitLog): void {
    const { spanBytes } = log;
    const backlog = this.#backlog;
    log.turn();
    this.#backlog = new CheckpointBacklog();
    this.#measure();
    this.#checkpointing = new SpanCheckpoint(backlog, {
      log,
      later: this.#backlog,
      deferral: this.#deferral,
      spanBytes,
      spanBytesMax: this.#spanBytesMax,
      tables: () => this.#tables,
    });
  }

  /**
   * Sizes the span. In a larger one, more rows share a page or are overwritten before the
   * checkpoint. A smaller one makes crash recovery and shutdown faster.
   */
  #measure(): void {
    const bytes = Math.max(SPAN_BYTES_MIN, this.#tables.bytes / 2);
    this.#spanBytesMax = Math.min(bytes, SPAN_BYTES_MAX, this.#spanBytesLimit);
  }

  /** Does the part of the checkpoint that is due with the next record. */
  #checkpointShare(recordBytes: number): void {
    const checkpointing = this.#checkpointing;
    if (checkpointing === undefined) return;
    const due = checkpointing.schedule(recordBytes);
    while (this.#checkpointing !== undefined && checkpointing.weightDone <= due) {
      if (this.awaitsSync && this.#deferral.isOn()) break;
      this.#advance(checkpointing, 1, false);
    }
    this.#tables.transactions.checkpointIfFull();
  }

  /** Completes the checkpoint in progress, if any, unless a commit does so first or fails. */
  *#finishing(): Generator<undefined> {
    const checkpointing = this.#checkpointing;
    if (this.awaitsSync) yield;
    while (checkpointing !== undefined && checkpointing === this.#checkpointing && !this.failed) {
      this.#advance(checkpointing, BACKGROUND_SCALE, true);
      yield;
    }
  }

  #advance(checkpointing: SpanCheckpoint, scale: number, isBackground: boolean): void {
    // If this throws, a step is lost, and only `transaction` can make up for it.
    this.#failed = true;
    if (checkpointing.advance(scale, isBackground)) this.#checkpointing = undefined;
    this.#failed = false;
  }

  #checkpointAll(droppedSides: readonly number[] = []): void {
    if (this.#checkpointing !== undefined)
      this.#checkpoint(this.#checkpointing.backlog.without(droppedSides), this.#backlog);
    this.#checkpoint(this.#backlog.without(droppedSides));
  }

  /** Writes a whole backlog to the tables, except for the rows that `later` also has. */
  #checkpoint(backlog: CheckpointBacklog, later?: CheckpointBacklog): void {
    for (const { side, keys } of checkpointSteps(backlog)) {
      const due = keys.filter((key) => !later?.has(side, key));
      backlog.write(this.#tables.writer, side, due);
    }
    for (const [group, text] of backlog.records) this.#tables.putRecord(group, text);
  }
}
