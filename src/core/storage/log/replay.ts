/**
 * Replays into the tables whatever a crash left in the log, in short steps. Like a checkpoint, the
 * replay takes effect only once its final transaction is synced, so it may be interrupted anywhere.
 */
import { invariant } from "#base/invariant.ts";
import type { Connected } from "../database/group-changes.ts";
import type { LoggedChange, ReadEntry } from "../formats/log-record.ts";
import { CheckpointBacklog } from "./checkpoint-backlog.ts";
import { checkpointSteps } from "./checkpoint-steps.ts";
import { removeLog } from "./commit-log.ts";
import { LaterRows } from "./later-rows.ts";
import { LogSizing } from "./log-sizing.ts";
import { readLog } from "./read-log.ts";

export class Replay {
  readonly #connected: Connected;
  readonly #databasePath: string;
  readonly #earlierCommits = new CheckpointBacklog();
  /**
   * The last commit is written whole in the final transaction. If appending that commit had failed,
   * its record might be readable without being on disk. A power failure would then lose the record,
   * and a commit that was only partly in the tables could never be completed.
   */
  readonly #lastCommit = new CheckpointBacklog();

  constructor(connected: Connected, databasePath: string) {
    this.#connected = connected;
    this.#databasePath = databasePath;
  }

  /** Reads and checks the log, and leaves the tables as they are. Throws like `readLog`. */
  *reading(isSingle: boolean, readOldEntry?: ReadEntry): Generator<undefined> {
    const { tables } = this.#connected;
    const start = tables.log;
    if (start === undefined) return;
    const need = tables.transactions.stamp.log;
    const laterRows = isSingle && need.salt === start.salt ? new LaterRows() : undefined;
    let last: readonly LoggedChange[] = [];
    for (const commit of readLog(this.#databasePath, start, need, readOldEntry)) {
      this.#earlierCommits.add(last);
      last = commit;
      laterRows?.note(commit);
      yield;
    }
    this.#lastCommit.add(last);
    if (laterRows !== undefined) yield* laterRows.checking(this.#connected, this.#databasePath);
  }

  /** The record that a group will have after the replay. Call it after `reading`. */
  recordOf(group: number): string | undefined {
    const logged = this.#lastCommit.records.get(group) ?? this.#earlierCommits.records.get(group);
    return logged ?? this.#connected.tables.recordOf(group);
  }

  /** Writes what `reading` has found, and removes the log. */
  *writing(): Generator<undefined> {
    const { tables } = this.#connected;
    if (tables.log !== undefined) {
      const sizing = new LogSizing(this.#databasePath);
      sizing.measure(tables);
      const earlier = this.#earlierCommits;
      for (const { group, keys } of checkpointSteps(earlier.rows, () => sizing.stepScale)) {
        const some = () => earlier.write(this.#connected, group, keys);
        if (keys.length > 0) tables.transaction(some, { synced: false });
        yield;
      }
      tables.transaction(() => this.#finish(), { synced: true });
      invariant(tables.transactions.isSynced, "the tables are synced before the log is dropped");
    }
    removeLog(this.#databasePath);
  }

  #finish(): void {
    const connected = this.#connected;
    this.#earlierCommits.writeRecords(connected);
    for (const { group, keys } of checkpointSteps(this.#lastCommit.rows)) {
      this.#lastCommit.write(connected, group, keys);
    }
    this.#lastCommit.writeRecords(connected);
    connected.tables.log = undefined;
  }
}
