/**
 * The way of most commits: into the log, which takes one write and one fdatasync, and into a map in
 * memory; the tables get them later, a few rows at a time and in order. A key that is written often
 * is folded once for many times.
 *
 * Two spans are there at most, the one that is written and the one before it, which is folded
 * meanwhile. What is folded of it is not noted until all of it is: after a crash it is folded once
 * more, from the log, which changes nothing. A row that the later span has too need not be folded.
 */
import { randomBytes } from "node:crypto";
import { CheckpointBacklog } from "./checkpoint-backlog.ts";
import { type CheckpointStep, checkpointSteps, checkpointWeight } from "./checkpoint-steps.ts";
import { CommitLog, readLog, removeLog } from "./commit-log.ts";
import type { LoggedChange } from "./log-record.ts";
import type { Tables } from "./tables.ts";

/** A span is half as large as the database, within these bounds: see `#spanBytesMax`. */
const SPAN_BYTES_MIN = 8 * 1024 * 1024;
export const SPAN_BYTES_MAX = 32 * 1024 * 1024;
/** Folding is to be done when the span that is written is full to this share. */
const DONE_AT = 0.75;

/** The span before the one that is written. */
interface Checkpoint {
  readonly backlog: CheckpointBacklog;
  readonly steps: Iterator<CheckpointStep>;
  /** How much of `foldWeight` each byte of the later span owes. */
  readonly weightPerByte: number;
  weightDone: number;
}

export interface LoggedCommitsOptions {
  readonly tables: Tables;
  readonly databasePath: string;
  /** A span is not larger than this; 0: nothing is logged. */
  readonly spanBytesMax: number;
}

export class LoggedCommits {
  readonly #options: LoggedCommitsOptions;
  #tables: Tables;
  /** Made at the first commit. */
  #log: CommitLog | undefined;
  #spanBytesMax = 0;
  /** Of the span that is written. */
  #backlog = new CheckpointBacklog();
  #checkpointing: Checkpoint | undefined;
  /**
   * An append, or a transaction of the tables, has failed, and may be on the disk all the same: the
   * next commit goes into the tables, over it or with all that is in the log, which begins anew
   * behind it. Appended to the log, it would follow on a state that a crash may bring back.
   */
  #failed = false;

  /** Brings into the tables what a crash has left in the log. */
  constructor(options: LoggedCommitsOptions) {
    this.#options = options;
    this.#tables = options.tables;
    const { tables, databasePath } = options;
    const start = tables.log;
    if (start !== undefined) {
      const found = new CheckpointBacklog();
      for (const change of readLog(databasePath, start)) found.takeIn(change);
      const all = () => {
        this.#checkpoint(found);
        tables.log = undefined;
      };
      tables.transaction(all, { synced: true });
    }
    removeLog(databasePath);
  }

  /** False where the commit has to go into the tables: too large, or they are to be asked. */
  append(changes: readonly LoggedChange[]): boolean {
    const { spanBytesMax } = this.#options;
    if (spanBytesMax === 0 || this.#failed) return false;
    this.#log ??= this.#begin();
    const log = this.#log;
    // Before the record and not after it, so that a failure is one of this commit.
    this.#checkpointTo(log, log.spanBytes);
    let record = log.encode(changes);
    if (record.length > this.#spanBytesMax) return false;
    if (log.spanBytes + record.length > this.#spanBytesMax) {
      this.#turn(log);
      record = log.encode(changes);
    }
    log.reserve(record.length);
    this.#failed = true;
    log.append(record);
    this.#failed = false;
    for (const change of changes) this.#backlog.takeIn(change);
    return true;
  }

  /**
   * If they are others, the disk has failed the old ones: of what was folded the synced is there.
   */
  resetFollower(tables: Tables): void {
    if (tables === this.#tables) return;
    this.#tables = tables;
    this.#failed = true;
  }

  /** The tables have everything. */
  get checkpointed(): boolean {
    return this.#backlog.empty && this.#checkpointing === undefined;
  }

  /** A transaction of the tables, synced, that begins with everything that is in the log. */
  transaction(work: () => void): void {
    const log = this.#log;
    const all = () => {
      if (log !== undefined) {
        this.#checkpointAll();
        // Also what an append that failed may have left there must never be read again.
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

  /** Leaves all in the tables and no log; where the disk refuses that, the log stays. */
  close(): void {
    const log = this.#log;
    if (log === undefined) return;
    const { databasePath } = this.#options;
    this.#log = undefined;
    const all = () => {
      this.#checkpointAll();
      this.#tables.log = undefined;
    };
    try {
      this.#tables.transaction(all, { synced: true });
      removeLog(databasePath);
    } finally {
      log.close();
    }
  }

  #begin(): CommitLog {
    const { tables, databasePath } = this.#options;
    const log = new CommitLog(databasePath, randomBytes(4).readUInt32LE());
    try {
      const note = () => {
        tables.log = log.start;
      };
      tables.transaction(note, { synced: true });
    } catch (error) {
      log.close();
      throw error;
    }
    this.#measure();
    return log;
  }

  /** Begins another span; this one is folded from now on. */
  #turn(log: CommitLog): void {
    this.#checkpointTo(log, Number.POSITIVE_INFINITY);
    const backlog = this.#backlog;
    log.turn();
    this.#backlog = new CheckpointBacklog();
    this.#measure();
    const weightPerByte = checkpointWeight(backlog) / (this.#spanBytesMax * DONE_AT);
    this.#checkpointing = {
      backlog,
      steps: checkpointSteps(backlog),
      weightPerByte,
      weightDone: 0,
    };
  }

  /**
   * The larger a span, the more of its rows share a page or are replaced before they are folded;
   * the smaller, the sooner a node starts after a crash and ends when it is told to.
   */
  #measure(): void {
    const bytes = Math.max(SPAN_BYTES_MIN, this.#tables.bytes / 2);
    this.#spanBytesMax = Math.min(bytes, this.#options.spanBytesMax);
  }

  /** So far as is owed when the span that is written has so many bytes. */
  #checkpointTo(log: CommitLog, spanBytes: number): void {
    const checkpointing = this.#checkpointing;
    if (checkpointing === undefined) return;
    // Unless it comes through, a step is missing, and only `transaction` makes up for it.
    this.#failed = true;
    while (checkpointing.weightDone <= spanBytes * checkpointing.weightPerByte) {
      const step = checkpointing.steps.next();
      if (step.done === true) {
        this.#finish(log, checkpointing.backlog);
        break;
      }
      checkpointing.weightDone += step.value.weight;
      this.#checkpointStep(checkpointing.backlog, step.value);
    }
    this.#failed = false;
  }

  #checkpointStep({ rows }: CheckpointBacklog, { side, keys }: CheckpointStep): void {
    const bySide = rows.get(side);
    const later = this.#backlog.rows.get(side);
    const due = later === undefined ? keys : keys.filter((key) => !later.has(key));
    if (due.length === 0) return;
    const some = () => {
      for (const key of due) this.#checkpointRow(side, key, bySide?.get(key));
    };
    this.#tables.transaction(some, { synced: false });
  }

  /** The log begins with the span that is written. */
  #finish(log: CommitLog, { records }: CheckpointBacklog): void {
    const rest = () => {
      for (const [group, text] of records) this.#tables.putRecord(group, text);
      this.#tables.log = log.start;
    };
    this.#tables.transaction(rest, { synced: true });
    this.#checkpointing = undefined;
  }

  #checkpointAll(): void {
    if (this.#checkpointing !== undefined)
      this.#checkpoint(this.#checkpointing.backlog, this.#backlog);
    this.#checkpoint(this.#backlog);
  }

  /** All of it, but for the rows that are there later. */
  #checkpoint({ rows, records }: CheckpointBacklog, later?: CheckpointBacklog): void {
    for (const [side, bySide] of rows) {
      const laterBySide = later?.rows.get(side);
      for (const key of [...bySide.keys()].sort()) {
        if (!laterBySide?.has(key)) this.#checkpointRow(side, key, bySide.get(key));
      }
    }
    for (const [group, text] of records) this.#tables.putRecord(group, text);
  }

  #checkpointRow(side: number, key: string, entry: Parameters<Tables["put"]>[1] | undefined): void {
    if (entry === undefined) {
      this.#tables.remove(side, key);
    } else {
      this.#tables.put(side, entry);
    }
  }
}
