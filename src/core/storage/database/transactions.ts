/**
 * Runs the transactions of one database connection, and tracks how much of its WAL is durable.
 *
 * A failed sync can't be retried. The kernel marks the unwritten pages clean, so reads still see
 * them while they are cached, but the disk does not have them and no later sync reports it (Rebello
 * et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020). So after such a
 * failure the connection accepts no more work. `close` truncates the WAL to the last successful
 * sync, and the caller rewrites the rest after it reopens the database.
 *
 * The first and the last transaction of each WAL change the *stamp*, a row that ties the database
 * to its WAL and commit log (see stamp.ts).
 */

import { type Database, SQLiteError, type Statement } from "bun:sqlite";
import { FLUSHES_DRIVE } from "#base/files/drive.ts";
import { invariant } from "#base/invariant.ts";
import { CachedFile } from "../disk/cached-file.ts";
import { type Deferral, NO_DEFERRAL } from "../disk/deferral.ts";
import { despiteFailingDisk } from "../disk/disk-error.ts";
import { FilesInUse } from "../disk/files-in-use.ts";
import { readPragma } from "../formats/schema.ts";
import { type LogNeed, newRun, readStamp, type Stamp, writeStamp } from "../formats/stamp.ts";
import { abandon, DatabaseFiles, keepWal } from "./database-files.ts";
import { cutWal, HEADER_BYTES, walOf } from "./wal.ts";

/**
 * The WAL is checkpointed into the database when it reaches this many 4 KiB pages. The commit that
 * triggers the checkpoint waits for it. Each checkpoint costs several syncs, so a lower limit would
 * reduce throughput.
 */
export const CHECKPOINT_PAGES = 700;
/**
 * Background work checkpoints the WAL once it has this many pages. Such a short checkpoint takes
 * about as long as a background step.
 */
const BACKGROUND_PAGES = 100;

export interface TransactionOptions {
  /**
   * Whether the transaction is durable on return. If not, it becomes durable with the next synced
   * one, and a failure may undo it until then.
   */
  readonly synced: boolean;
  readonly isBackground?: boolean;
  readonly needsLog?: LogNeed | undefined;
}

export interface ConnectionOptions {
  /** Overrides the WAL size that triggers a checkpoint, for tests. */
  readonly checkpointPages?: number | undefined;
  readonly deferral?: Deferral;
  /** If set, the connection's files are added to it. */
  readonly filesInUse?: FilesInUse;
}

/** How many frames the WAL has, and how many of them are in the database file. */
type CheckpointColumns = [busy: number, frames: number, moved: number];
type CheckpointMode = "PASSIVE" | "TRUNCATE";
type SyncLevel = "FULL" | "NORMAL" | "OFF";

/** A WAL checkpoint that continues with `rest` once `file` is synced. */
interface PausedCheckpoint {
  readonly file: CachedFile;
  readonly rest: Generator<CachedFile>;
}

export class Transactions {
  /**
   * This connection's random ID. It is written into the stamp, the row that ties the files
   * together.
   */
  readonly runId = newRun();
  /** On a small or nearly full disk, the WAL is checkpointed at this size. */
  walBytesMax = Number.POSITIVE_INFINITY;
  readonly #database: Database;
  readonly #begin: Statement<void, []>;
  readonly #commit: Statement<void, []>;
  /**
   * Counts the WAL's frames without running a checkpoint. Undefined on macOS, whose SQLite would
   * run a checkpoint anyway. The count is not needed there, because every transaction is synced.
   */
  readonly #count: Statement<unknown, []> | undefined;
  readonly #pageBytes: number;
  readonly #checkpointPages: number;
  readonly #deferral: Deferral;
  /**
   * The descriptors for background syncs. Once opened, they stay open, because closing any
   * descriptor of the database would release SQLite's lock.
   */
  readonly #files: { wal?: CachedFile; database?: CachedFile } = {};
  readonly #watched: DatabaseFiles;
  #paused: PausedCheckpoint | undefined;
  /** Whether a background checkpoint has begun, and no checkpoint has ended since then. */
  #isCheckpointUnfinished = false;
  /** Whether the previous WAL is durably invalid, so that the next header needs no sync. */
  #isWalErased = false;
  #syncLevel: SyncLevel = "FULL";
  #frames = 0;
  /** How many WAL frames are known to be synced. 0 once all frames are in the database file. */
  #confirmed = 0;
  #failure: unknown;
  #stamp: Stamp;
  /**
   * Whether the database file itself, and not just its WAL, has a stamp with this `runId`. Such a
   * stamp distinguishes the file from any copy made before this connection.
   */
  #isClaimed = false;

  constructor(database: Database, options: ConnectionOptions = {}) {
    const { checkpointPages = CHECKPOINT_PAGES, deferral = NO_DEFERRAL, filesInUse } = options;
    this.#deferral = deferral;
    this.#database = database;
    this.#checkpointPages = checkpointPages;
    // Created with `query`, so that closing the database finalizes them.
    this.#begin = database.query("BEGIN IMMEDIATE");
    this.#commit = database.query("COMMIT");
    this.#count = FLUSHES_DRIVE ? undefined : database.query("PRAGMA wal_checkpoint(NOOP)");
    this.#pageBytes = Number(readPragma(database, "page_size"));
    this.#stamp = readStamp(database);
    this.#watched = new DatabaseFiles(database, filesInUse ?? new FilesInUse(false), {
      runId: this.runId,
      pageBytes: this.#pageBytes,
      syncedFrames: () => Math.min(this.#confirmed, this.#frames),
    });
    this.#note(true);
    if (this.#count !== undefined && this.#frames === 0) this.#watched.stored(this.#stamp);
  }

  get stamp(): Stamp {
    return this.#stamp;
  }

  /** Whether the disk failed. If so, the connection accepts no work and must be reopened. */
  get failed(): boolean {
    return this.#failure !== undefined;
  }

  /** Whether every transaction so far is durable. */
  get isSynced(): boolean {
    return this.#confirmed === this.#frames;
  }

  /**
   * Whether a background WAL checkpoint awaits a sync, which a transaction would have to finish.
   */
  get awaitsSync(): boolean {
    return this.#paused !== undefined;
  }

  /**
   * Opens the WAL at once if the previous connection may still be syncing it. If that sync finds
   * that a page was lost, the kernel reports the loss only to descriptors that are already open.
   */
  takeOverFrom(previous: Transactions): void {
    if (previous.#files.wal) this.#files.wal = new CachedFile(walOf(this.#database.filename));
  }

  /** Runs `work` atomically. If `synced`, it is durable on return. */
  run(work: () => void, { synced, isBackground, needsLog }: TransactionOptions): void {
    this.#guarded(() => {
      if (!this.#isClaimed) this.#ifRoom(() => this.#checkpoint("PASSIVE"));
      // Checkpoint before the transaction, so that a failed checkpoint fails a commit that has not
      // been acknowledged yet.
      const isDue = this.#isWalFull || (isBackground && this.#frames >= BACKGROUND_PAGES);
      const canWait = this.#deferral.isOn() && !synced && !this.#isCheckpointUnfinished;
      if (isDue && !canWait) this.#checkpoint("PASSIVE");
      const known = this.#stamp.log;
      const needsMore =
        needsLog && (needsLog.salt !== known.salt || needsLog.number > known.number);
      const next = { run: this.runId, log: needsMore ? needsLog : known };
      this.#transact(work, synced, needsMore || this.#frames === 0 ? next : undefined);
    });
    if (isBackground && !synced) this.checkpointIfFull();
  }

  /**
   * Starts a background checkpoint if the WAL is full and syncs are deferred. Call it after a
   * series of foreground transactions, which do not start one themselves.
   */
  checkpointIfFull(): void {
    const isDue = this.#isWalFull && this.#deferral.isOn() && !this.awaitsSync;
    if (isDue) this.checkpointInBackground("PASSIVE");
  }

  /** Begins a WAL checkpoint whose syncs run on another thread. */
  checkpointInBackground(mode: CheckpointMode): void {
    this.#guarded(() => {
      // The other thread's descriptors are opened by path.
      this.#verifyFiles();
      if (this.#watched.hasNamedWal) this.#continue(this.#checkpointing(mode));
      else this.#checkpoint(mode);
    });
  }

  /** Completes a background checkpoint on this thread. Throws if any sync has failed. */
  settle(): void {
    if (this.failed) throw this.#failure;
    const paused = this.#paused;
    if (paused === undefined) return;
    this.#paused = undefined;
    this.#guarded(() => {
      paused.file.syncNow();
      for (const file of paused.rest) file.syncNow();
    });
  }

  /** Moves the whole WAL into the database file, makes that durable, and truncates the WAL. */
  emptyWal(): void {
    this.#guarded(() => this.#checkpoint("TRUNCATE"));
  }

  /** Like `emptyWal`, but in the background while syncs are deferred. */
  emptyWalSoon(): void {
    if (this.#deferral.isOn()) this.checkpointInBackground("TRUNCATE");
    else this.emptyWal();
  }

  /**
   * Writes a stamp with a new run ID. Call it before a clean stop, so that the file is not taken
   * for a copy made while the node ran.
   */
  endRun(): void {
    if (this.#isClaimed) this.#guarded(() => this.#seal(newRun()));
  }

  /** Closes the connection. After a failure, unsynced frames are kept out of the database file. */
  close(): void {
    const watched = this.#watched;
    watched.check();
    if (this.#files.wal !== undefined) this.#endBackgroundSyncs();
    if (watched.loss || (this.failed && !watched.hasNamedWal)) abandon(this.#database);
    else if (!watched.hasNamedWal) keepWal(this.#database);
    else if (this.failed && this.#count !== undefined) {
      cutWal(this.#database.filename, this.#confirmed, this.#pageBytes);
    }
    this.#database.close(true);
    watched.close();
    for (const file of Object.values(this.#files)) file.close();
  }

  /**
   * Finishes the background syncs before a close. After a failure, it makes SQLite keep the WAL.
   * SQLite would otherwise delete a WAL that it has copied, even if the copy is not synced.
   */
  #endBackgroundSyncs(): void {
    despiteFailingDisk(() => this.settle());
    despiteFailingDisk(() => this.#setSyncLevel("FULL"));
    this.#paused = undefined;
    if (this.failed || this.#syncLevel !== "FULL") keepWal(this.#database);
  }

  /** Throws FilesLost if the connection would write to files that are no longer its own. */
  #verifyFiles(): void {
    this.#watched.check();
    if (this.#watched.loss) throw this.#watched.loss;
  }

  get #isWalFull(): boolean {
    return this.#frames >= Math.min(this.#checkpointPages, this.walBytesMax / this.#pageBytes);
  }

  #guarded(work: () => void): void {
    this.settle();
    try {
      work();
    } catch (error) {
      if (mayHaveFailedSync(error)) this.#failure = error;
      this.#undo();
      throw error;
    }
  }

  /**
   * Runs `work`, and ignores a disk-full error. Used for writing stamps: they only help to
   * recognize copied files, so failing to write one must not stop a node.
   */
  #ifRoom(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof SQLiteError) || mayHaveFailedSync(error)) throw error;
      this.#undo();
    }
  }

  #transact(work: () => void, synced: boolean, next?: Pick<Stamp, "run" | "log">): void {
    invariant(!this.awaitsSync, "no transaction runs during a background WAL checkpoint");
    if (this.#watched.loss) throw this.#watched.loss;
    // A transaction is still open if even its rollback failed.
    if (this.#database.inTransaction) this.#database.run("ROLLBACK");
    this.#setSyncLevel(synced ? "FULL" : this.#isWalErased ? "OFF" : "NORMAL");
    this.#begin.run();
    const stamp = next ? writeStamp(this.#database, this.#stamp, next) : this.#stamp;
    work();
    this.#commit.run();
    this.#stamp = stamp;
    if (synced && FLUSHES_DRIVE) this.#watched.syncWal();
    this.#note(synced);
  }

  /** Ends the WAL with a stamp that no earlier copy of the WAL has. */
  #seal(run: number): void {
    this.#ifRoom(() => this.#transact(() => {}, false, { run, log: this.#stamp.log }));
  }

  /**
   * Copies the WAL into the database file; SQLite's automatic checkpoint would hide a failure. The
   * WAL is synced first, because frames that are partly copied must never be truncated.
   */
  #checkpoint(mode: CheckpointMode): void {
    this.#beginCheckpoint();
    this.#syncWal();
    this.#confirmed = this.#frames;
    this.#setSyncLevel("NORMAL");
    this.#endCheckpoint(mode, this.#copyFrames(mode));
  }

  /**
   * Like `#checkpoint`, but yields each file that must be synced before it continues. No
   * transaction may run meanwhile.
   */
  *#checkpointing(mode: CheckpointMode): Generator<CachedFile> {
    const files = this.#files;
    files.wal ??= new CachedFile(walOf(this.#database.filename));
    files.database ??= new CachedFile(this.#database.filename);
    this.#isCheckpointUnfinished = true;
    this.#beginCheckpoint();
    yield files.wal;
    this.#confirmed = this.#frames;
    this.#setSyncLevel("OFF");
    const frames = this.#copyFrames("PASSIVE");
    yield files.database;
    this.#endCheckpoint(mode, frames);
    if (frames > 0) return;
    // Durably invalidate the old WAL before it is reused. If a power failure left only its later
    // frames overwritten, recovery would apply the earlier ones and bring back old pages.
    if (mode === "TRUNCATE") this.#copyFrames(mode);
    else files.wal.write(new Uint8Array(HEADER_BYTES), 0);
    yield files.wal;
    this.#isWalErased = true;
  }

  #continue(rest: Generator<CachedFile>): void {
    const step = rest.next();
    if (step.done) return;
    const paused = { file: step.value, rest };
    this.#paused = paused;
    paused.file.syncInBackground((error) => {
      if (error) this.#failure ??= error;
      if (this.#paused === paused) {
        this.#paused = undefined;
        // The next transaction throws a failure, or repeats a checkpoint that lacked room.
        despiteFailingDisk(() => this.#guarded(() => this.#continue(rest)));
      }
      this.#deferral.syncEnded(this.#failure);
    });
  }

  #beginCheckpoint(): void {
    if (this.#frames > 0 || !this.#isClaimed) this.#seal(this.runId);
    this.#isWalErased = false;
  }

  /** Returns the number of frames that the WAL keeps. */
  #copyFrames(mode: CheckpointMode): number {
    invariant(this.isSynced, "the WAL is synced before it is copied into the database");
    // A copy that was written over the database would be damaged, and then pass for this node's.
    this.#verifyFiles();
    const statement = this.#database.query(`PRAGMA wal_checkpoint(${mode})`);
    const [[, frames, moved]] = statement.values() as [CheckpointColumns];
    return moved === frames ? 0 : frames;
  }

  #endCheckpoint(mode: CheckpointMode, frames: number): void {
    this.#frames = frames;
    this.#confirmed = frames;
    this.#isCheckpointUnfinished = false;
    this.#isClaimed = this.#stamp.run === this.runId;
    if (frames === 0) this.#watched.stored(this.#stamp);
    invariant(mode === "PASSIVE" || this.#frames === 0, "no reader holds up a WAL checkpoint");
  }

  #note(synced: boolean): void {
    if (this.#count === undefined) return;
    const [[, frames]] = this.#count.values() as [CheckpointColumns];
    // SQLite skips the sync of a transaction that changes no page, as when its rows exist already.
    const skipped = synced && frames === this.#frames && frames > this.#confirmed;
    if (skipped) this.#syncWal();
    this.#frames = frames;
    if (synced) this.#confirmed = frames;
  }

  /**
   * Syncs the WAL, through the descriptor for background syncs if there is one. A new descriptor
   * would miss a failure that the background thread has seen, but not yet reported.
   */
  #syncWal(): void {
    if (this.#files.wal === undefined) this.#watched.syncWal();
    else this.#files.wal.syncNow();
  }

  #setSyncLevel(level: SyncLevel): void {
    if (level === this.#syncLevel) return;
    this.#database.run(`PRAGMA synchronous = ${level}`);
    this.#syncLevel = level;
  }

  #undo(): void {
    // If the rollback fails too, the next transaction retries it and reports the error.
    if (this.#database.inTransaction) despiteFailingDisk(() => this.#database.run("ROLLBACK"));
  }
}

/** Whether a sync may have failed. A full disk rejects a write, but does not lose earlier ones. */
function mayHaveFailedSync(error: unknown): boolean {
  if (error instanceof SQLiteError) return error.code !== "SQLITE_FULL";
  return (error as { syscall?: unknown } | null)?.syscall !== undefined;
}
