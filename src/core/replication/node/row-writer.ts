/**
 * Writes the rows of the groups that have a snapshot file, one group at a time, and then releases
 * the file; see follower/BULK.md. After each step it rests as long as it has worked.
 */
import { type SnapshotFiles, StorageError } from "../../contracts/interfaces/storage.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { entrySizeOf } from "../../entries/formats/packed-entry.ts";
import { ENTRY_BYTES } from "../../entries/indexed-store.ts";
import type { Group } from "../group/group.ts";
import type { Environment, GroupSettings } from "../options.ts";

/** A step takes about ten milliseconds. In smaller ones, the syncs cost a third of the time. */
const STEP_BYTES = 384 * 1024;
const RETRY_AFTER_MS = 10_000;

interface Source extends Pick<Group, "replica" | "isStored" | "afterCommit"> {
  readonly clock: Pick<Group["clock"], "after" | "hasEnded">;
  readonly follower: { readonly core: { readonly loading: boolean } };
}

interface RowWriterParts extends Pick<Environment, "clock" | "logger"> {
  readonly settings: Pick<GroupSettings, "catchUpBytes">;
  readonly files: SnapshotFiles;
  readonly groups: ReadonlyMap<number, Source>;
}

export class RowWriter {
  readonly #parts: RowWriterParts;
  /** The group whose next step is scheduled. */
  #group: Source | undefined;

  constructor(parts: RowWriterParts) {
    this.#parts = parts;
  }

  /** Called periodically. */
  startNext(): void {
    if (this.#group?.clock.hasEnded === false) return;
    const { files, groups } = this.#parts;
    const isDue = (number: number) => groups.get(number)?.follower.core.loading === false;
    const number = files.adopted.keys().find(isDue) ?? -1;
    this.#group = groups.get(number);
    if (this.#group) this.#continue(this.#group, this.#steps(number, this.#group), 0);
  }

  /** The steps run right after a commit, when memory has nothing that the disk lacks. */
  #continue(group: Source, steps: Iterator<number>, restMs: number): void {
    const run = () => {
      const step = steps.next();
      if (!step.done) return this.#continue(group, steps, step.value);
      this.#group = undefined;
      this.startNext();
    };
    group.clock.after(restMs, () => group.afterCommit(run));
  }

  /** Yields the time to rest. It ends early if another state replaces this one. */
  *#steps(number: number, group: Source): Generator<number> {
    const { files, clock, logger, settings } = this.#parts;
    const [file, { replica }] = [files.adopted.get(number), group];
    const entries = replica.sorted();
    try {
      while (file && files.adopted.get(number)?.name === file.name && group.replica === replica) {
        const startedMs = clock.nowMs();
        if (group.isStored) {
          replica.flush();
          const rows = take(entries, settings.catchUpBytes ?? STEP_BYTES);
          if (rows.length === 0) return files.release(file);
          files.writeRows(number, rows);
        }
        const workedMs = clock.nowMs() - startedMs;
        clock.scheduler.onBusyTurn?.(workedMs);
        yield Math.max(1, workedMs);
      }
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      logger.warn("storage.uncompacted", { reason: error.message });
      yield RETRY_AFTER_MS;
    }
  }
}

/** Returns none only at the end. */
function take(entries: Iterator<Entry | undefined>, bytesMax: number): Entry[] {
  const taken: Entry[] = [];
  for (let bytes = 0; bytes <= bytesMax; ) {
    const { done, value: entry } = entries.next();
    if (done) break;
    if (entry === undefined) continue;
    taken.push(entry);
    bytes += ENTRY_BYTES + entrySizeOf(entry);
  }
  return taken;
}
