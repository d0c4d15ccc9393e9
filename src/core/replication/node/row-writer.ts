/**
 * Writes the rows of the groups that have a block file, one group at a time, and then releases
 * the file; see follower/BULK.md.
 */
import { type BlockFiles, StorageError } from "../../contracts/interfaces/storage.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { ENTRY_BYTES } from "../../entries/indexed-store.ts";
import type { Group } from "../group/group.ts";
import type { Environment, GroupSettings } from "../options.ts";

/** The bytes written per step. A step takes about a millisecond, plus one disk sync. */
const STEP_BYTES = 32 * 1024;
/** A stop writes the rows of up to this much data, counted as in memory with its indexes. */
const SMALL_BYTES = 16 * 1024 * 1024;
const RETRY_AFTER_MS = 10_000;
/** How long a step waits before it tries again if the replica has changes that are not on disk. */
const UNSTORED_MS = 1;
/** The same if the key order is being built. */
const UNORDERED_MS = 100;

interface Source extends Pick<Group, "replica" | "isStored" | "afterCommit"> {
  readonly clock: Pick<Group["clock"], "after" | "hasEnded">;
  readonly follower: { readonly core: { readonly loading: boolean } };
}

interface RowWriterParts extends Pick<Environment, "clock" | "logger"> {
  readonly settings: Pick<GroupSettings, "catchUpBytes">;
  readonly files: BlockFiles;
  readonly groups: ReadonlyMap<number, Source>;
}

export class RowWriter {
  readonly #parts: RowWriterParts;
  /** The group whose next step is scheduled. */
  #group: Source | undefined;

  constructor(parts: RowWriterParts) {
    this.#parts = parts;
  }

  /**
   * Starts on the next group that has a block file, unless one is in progress. Called
   * periodically.
   */
  startNext(): void {
    if (this.#group?.clock.hasEnded === false) return;
    const { files, groups } = this.#parts;
    if (files.checkpoints?.isActive()) return;
    const isDue = (number: number) => groups.get(number)?.follower.core.loading === false;
    const number = files.adopted.keys().find(isDue) ?? -1;
    this.#group = groups.get(number);
    if (this.#group) this.#continue(this.#group, this.#steps(number, this.#group));
  }

  /** At a stop, writes all rows at once if the node has little data, so that SQLite has it all. */
  finishIfSmall(): void {
    const { files, groups, logger } = this.#parts;
    if (groups.values().reduce((sum, { replica }) => sum + replica.bytes, 0) > SMALL_BYTES) return;
    try {
      files.checkpoints?.end();
      for (const file of files.adopted.values()) {
        const group = groups.get(file.group);
        if (!group?.isStored) continue;
        files.writeRows(file.group, [...group.replica.all()]);
        files.release(file);
      }
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      logger.warn("storage.uncompacted", { reason: error.message });
    }
  }

  /** Runs each step right after a commit, when everything in memory is also on disk. */
  #continue(group: Source, steps: Iterator<number | undefined>): void {
    const { clock } = this.#parts;
    const { scheduler } = clock;
    const run = () => {
      const startedMs = clock.nowMs();
      const step = steps.next();
      const workedMs = clock.nowMs() - startedMs;
      task.charge(workedMs);
      scheduler.onBusyTurn?.(workedMs);
      if (step.done) {
        this.#group = undefined;
        this.startNext();
      } else if (step.value === undefined) task.wake();
      else group.clock.after(step.value, task.wake);
    };
    const task = scheduler.pacer.task(group.clock, "bulk", () => {
      group.afterCommit(run);
      return false;
    });
    task.wake();
  }

  /**
   * Writes the group's rows in steps, and yields the time to wait before the next step, if any.
   * Ends early if another state replaces the replica, or checkpoints go into files.
   */
  *#steps(number: number, group: Source): Generator<number | undefined> {
    const { clock, files, logger, settings } = this.#parts;
    const file = files.adopted.get(number);
    const { replica } = group;
    const entries = replica.sorted();
    try {
      while (file && files.adopted.get(number)?.name === file.name && group.replica === replica) {
        if (files.checkpoints?.isActive()) return;
        if (!group.isStored || files.awaitsSync?.()) {
          yield UNSTORED_MS;
          continue;
        }
        if (!replica.indexes.hasKeyOrder) {
          replica.indexes.whenBuilt("keyOrder", clock.scheduler.pacer);
          yield UNORDERED_MS;
          continue;
        }
        replica.emptyBuffer();
        const rows = take(entries, settings.catchUpBytes ?? STEP_BYTES);
        if (rows.length === 0) return files.release(file);
        files.writeRows(number, rows);
        yield;
      }
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      logger.warn("storage.uncompacted", { reason: error.message });
      yield RETRY_AFTER_MS;
    }
  }
}

/** Takes about `bytesMax` of entries from the iterator. The result is empty only at its end. */
function take(entries: Iterator<Entry | undefined>, bytesMax: number): Entry[] {
  const taken: Entry[] = [];
  for (let bytes = 0; bytes <= bytesMax;) {
    const { done, value: entry } = entries.next();
    if (done) break;
    if (entry === undefined) continue;
    taken.push(entry);
    bytes += ENTRY_BYTES + entrySizeOf(entry);
  }
  return taken;
}
