/**
 * Runs the transactions of one database connection, and tracks how much of its WAL is durable.
 *
 * A failed sync can't be retried. The kernel marks the unwritten pages clean, so reads still see
 * them while they are cached, but the disk does not have them and no later sync reports it (Rebello
 * et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020). So after such a
 * failure the connection accepts no more work. `close` truncates the WAL to the last successful
 * sync, and the caller rewrites the rest after it reopens the database.
 *
 * The first and the last transaction of each WAL change the stamp (see stamp.ts).
 */
import { type Database, SQLiteError, type Statement } from "bun:sqlite";
import { FLUSHES_DRIVE } from "#base/files/drive.ts";
import { invariant } from "#base/invariant.ts";
import { readPragma } from "./schema.ts";
import { type LogNeed, newRun, readStamp, type Stamp, writeStamp } from "./stamp.ts";
import { cutWal, syncWal } from "./wal.ts";

/**
 * The WAL is checkpointed into the database when it reaches this many 4 KiB pages, and the commit
 * that triggers it waits. Each checkpoint costs several syncs, so fewer would lower throughput.
 */
export const CHECKPOINT_PAGES = 700;
/** Background work checkpoints the WAL earlier, which takes about as long as a step. */
const BACKGROUND_PAGES = 100;

export interface TransactionOptions {
  /** If not, it becomes durable with the next one that is. Until then a failure may undo it. */
  readonly synced: boolean;
  readonly isBackground?: boolean;
  readonly needsLog?: LogNeed | undefined;
}

/** How many frames the WAL has, and how many of them are in the database file. */
type CheckpointColumns = [busy: number, frames: number, moved: number];

export class Transactions {
  /** The run in the stamps of this connection. */
  readonly runId = newRun();
  readonly #database: Database;
  readonly #begin: Statement<void, []>;
  readonly #commit: Statement<void, []>;
  /** Only counts WAL frames. Unset on macOS, whose SQLite would checkpoint; all is synced there. */
  readonly #count: Statement<unknown, []> | undefined;
  readonly #pageBytes: number;
  readonly #checkpointPages: number;
  #synced = true;
  #frames = 0;
  /** How many frames are known to be synced. 0 if the database file has all of them. */
  #confirmed = 0;
  #failure: unknown;
  #stamp: Stamp;
  /** Whether the database file itself has a stamp of this run, which no earlier copy has. */
  #isClaimed = false;

  constructor(database: Database, checkpointPages = CHECKPOINT_PAGES) {
    this.#database = database;
    this.#checkpointPages = checkpointPages;
    // Created with `query`, so that closing the database finalizes them.
    this.#begin = database.query("BEGIN IMMEDIATE");
    this.#commit = database.query("COMMIT");
    this.#count = FLUSHES_DRIVE ? undefined : database.query("PRAGMA wal_checkpoint(NOOP)");
    this.#pageBytes = Number(readPragma(database, "page_size"));
    this.#stamp = readStamp(database);
    this.#note(true);
  }

  get stamp(): Stamp {
    return this.#stamp;
  }

  /** Whether the disk failed. If so, the connection accepts no work and must be reopened. */
  get failed(): boolean {
    return this.#failure !== undefined;
  }

  /** Runs `work` atomically. If `synced`, it is durable on return. */
  run(work: () => void, { synced, isBackground, needsLog }: TransactionOptions): void {
    this.#guarded(() => {
      if (!this.#isClaimed) this.#ifRoom(() => this.#checkpoint("PASSIVE"));
      // Checkpoint first, so that a failure hits a commit that has not been acknowledged.
      const isDue = isBackground && this.#frames >= BACKGROUND_PAGES;
      if (isDue || this.#frames >= this.#checkpointPages) this.#checkpoint("PASSIVE");
      const known = this.#stamp.log;
      const needsMore =
        needsLog && (needsLog.salt !== known.salt || needsLog.number > known.number);
      const next = { run: this.runId, log: needsMore ? needsLog : known };
      this.#transact(work, synced, needsMore || this.#frames === 0 ? next : undefined);
    });
  }

  /** Moves the whole WAL into the database file, makes that durable, and truncates the WAL. */
  emptyWal(): void {
    this.#guarded(() => this.#checkpoint("TRUNCATE"));
  }

  /** Call it before a clean stop, so that the file is not taken for a copy made during the run. */
  endRun(): void {
    if (this.#isClaimed) this.#guarded(() => this.#seal(newRun()));
  }

  /** Closes the connection. After a failure, unsynced frames are kept out of the database file. */
  close(): void {
    if (this.failed && this.#count !== undefined) {
      cutWal(this.#database.filename, this.#confirmed, this.#pageBytes);
    }
    this.#database.close(true);
  }

  #guarded(work: () => void): void {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      work();
    } catch (error) {
      if (mayHaveFailedSync(error)) this.#failure = error;
      this.#undo();
      throw error;
    }
  }

  /** For work that only helps to recognize copies, and must not stop a node on a full disk. */
  #ifRoom(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!(error instanceof SQLiteError) || mayHaveFailedSync(error)) throw error;
      this.#undo();
    }
  }

  #transact(work: () => void, synced: boolean, next?: Pick<Stamp, "run" | "log">): void {
    // A transaction is still open if even its rollback failed.
    if (this.#database.inTransaction) this.#database.run("ROLLBACK");
    this.#sync(synced);
    this.#begin.run();
    const stamp = next ? writeStamp(this.#database, this.#stamp, next) : this.#stamp;
    work();
    this.#commit.run();
    this.#stamp = stamp;
    if (synced && FLUSHES_DRIVE) syncWal(this.#database.filename);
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
  #checkpoint(mode: "PASSIVE" | "TRUNCATE"): void {
    if (this.#frames > 0 || !this.#isClaimed) this.#seal(this.runId);
    syncWal(this.#database.filename);
    this.#confirmed = this.#frames;
    const statement = this.#database.query(`PRAGMA wal_checkpoint(${mode})`);
    const [[, frames, moved]] = statement.values() as [CheckpointColumns];
    this.#frames = moved === frames ? 0 : frames;
    this.#confirmed = this.#frames;
    this.#isClaimed = this.#stamp.run === this.runId;
    invariant(mode === "PASSIVE" || this.#frames === 0, "no reader holds up a WAL checkpoint");
  }

  #note(synced: boolean): void {
    if (this.#count === undefined) return;
    const [[, frames]] = this.#count.values() as [CheckpointColumns];
    // SQLite skips the sync of a transaction that changes no page, as when its rows exist already.
    const skipped = synced && frames === this.#frames && frames > this.#confirmed;
    if (skipped) syncWal(this.#database.filename);
    this.#frames = frames;
    if (synced) this.#confirmed = frames;
  }

  #sync(synced: boolean): void {
    if (synced === this.#synced) return;
    this.#database.run(`PRAGMA synchronous = ${synced ? "FULL" : "NORMAL"}`);
    this.#synced = synced;
  }

  #undo(): void {
    try {
      if (this.#database.inTransaction) this.#database.run("ROLLBACK");
    } catch {
      // The rollback failed too. The next transaction retries it and reports the error.
    }
  }
}

/** Whether a sync may have failed. A full disk rejects a write, but does not lose earlier ones. */
function mayHaveFailedSync(error: unknown): boolean {
  if (error instanceof SQLiteError) return error.code !== "SQLITE_FULL";
  return (error as { syscall?: unknown } | null)?.syscall !== undefined;
}

/** Holds the objects that use a connection, and replaces them after a disk failure. */
export class Reconnecting<Users extends { readonly transactions: Transactions }> {
  readonly #connect: (before: Users | undefined) => Users;
  #last: Users;
  #isOpen = true;

  /** `connect` receives the objects that used the previous connection, which is closed by then. */
  constructor(connect: (before: Users | undefined) => Users) {
    this.#connect = connect;
    this.#last = connect(undefined);
  }

  /**
   * Returns the objects of a healthy connection. If reconnecting fails, it throws the disk's error
   * and tries again on the next call.
   */
  get(): Users {
    if (this.#last.transactions.failed) this.close();
    if (!this.#isOpen) {
      this.#last = this.#connect(this.#last);
      this.#isOpen = true;
    }
    return this.#last;
  }

  /** Unlike `get`, this never opens a connection. */
  get current(): Users | undefined {
    return this.#isOpen ? this.#last : undefined;
  }

  close(): void {
    if (!this.#isOpen) return;
    this.#last.transactions.close();
    this.#isOpen = false;
  }
}
