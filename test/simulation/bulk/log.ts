/**
 * The spans of a commit log, as far as checkpoints into block files need them; see
 * src/core/storage/FILE-CHECKPOINTS.md. The planner, its files and the replicas are real.
 *
 * The rows always have every commit, as they would after a replay. So only an adoption needs the
 * current span: it empties the groups' rows, and replays that span.
 */
import type { Random } from "#base/random.ts";
import type {
  CheckpointPlanner,
  FileCheckpoint,
  SpanChanges,
} from "#core/contracts/interfaces/file-checkpoint.ts";
import {
  type FileCheckpoints,
  type GroupChange,
  StorageError,
} from "#core/contracts/interfaces/storage.ts";
import { between, chance } from "../draw.ts";

/** A span of this many commits completes the files of the previous one at once. */
const OVERDUE_COMMITS = 100;

/** How a process fills its log. */
export interface LogPace {
  /** A span ends after this many commits. */
  readonly spanCommits: number;
  /** A commit adds up to this many bytes to the files. */
  readonly stepBytesMax: number;
  /** The sync of a file takes between this and twice as long. */
  readonly syncMs: number;
  /** The node is calm after this long without a change of its entries. */
  readonly calmMs: number;
  /** The chance that a sync fails, and that a commit gives up the files for a reason of its own. */
  readonly troubleShare: number;
}

export interface CheckpointSums {
  begunCheckpoints: number;
  adoptedCheckpoints: number;
  canceledCheckpoints: number;
}

/** What a log needs from its process and the run. */
export interface LogHost {
  /** Undefined while all spans go into rows. */
  pace: LogPace | undefined;
  readonly random: Random;
  readonly sums: CheckpointSums;
  after(ms: number, call: () => void): void;
}

interface LogDisk {
  /** Runs a transaction under the disk's faults. */
  write(keep: () => void): void;
  keep(changes: readonly GroupChange[]): void;
  /** Empties the groups' rows and applies the changes, none of which alters the logical state. */
  replaceRows(groups: readonly number[], changes: readonly GroupChange[]): void;
  /** Called after a commit that has left files half written. */
  walking(groups: readonly number[]): void;
  adopted(): void;
}

export class SimulatedLog implements FileCheckpoints {
  readonly #host: LogHost;
  readonly #disk: LogDisk;
  #planner: CheckpointPlanner | undefined;
  /** The commits of the current span. */
  #span: (readonly GroupChange[])[] = [];
  #files: FileCheckpoint | undefined;
  /** Set once the transaction that adopts the files has been attempted. */
  #isAdopting = false;
  /** Whether the previous span went into files. */
  #expectsFiles = false;
  #isSustained = false;
  #changesOfEntries = 0;

  constructor(host: LogHost, disk: LogDisk) {
    this.#host = host;
    this.#disk = disk;
  }

  get hasFiles(): boolean {
    return this.#files !== undefined;
  }

  planWith(planner: CheckpointPlanner): void {
    this.#planner = planner;
  }

  isActive(): boolean {
    return this.#expectsFiles || this.hasFiles;
  }

  end(): void {
    if (this.#isAdopting) this.#adopt();
    if (this.#files === undefined) return;
    this.#files.cancel();
    this.#files = undefined;
    this.#host.sums.canceledCheckpoints += 1;
  }

  commit(changes: readonly GroupChange[]): void {
    const { pace, random } = this.#host;
    // The real log also ends the files before an adoption. Here, only `StorageWithFiles` does.
    const stages = changes.some((it) => !it.adopt && (it.clearIncoming || it.incoming?.length));
    const isTroubled = pace === undefined || chance(random, pace.troubleShare);
    if (stages || isTroubled || this.#isAdopting || this.#files?.state === "failed") this.end();
    if (stages || pace === undefined || changes.some(({ adopt }) => adopt)) {
      this.#disk.write(() => this.#disk.keep(changes));
      this.#span = [];
      this.#expectsFiles = false;
      return;
    }
    if (this.#files?.state === "durable") this.#adopt();
    if (this.#span.length >= pace.spanCommits && !this.hasFiles) this.#turn(pace);
    this.#disk.write(() => this.#disk.keep(changes));
    this.#span.push(changes.map(copyOf));
    if (changes.some(changesEntries)) this.#changesOfEntries += 1;
    const files = this.#files;
    files?.write(
      this.#span.length > OVERDUE_COMMITS ? Infinity : between(random, 1, pace.stepBytesMax),
    );
    if (files?.state === "writing") this.#disk.walking(files.groups);
  }

  /** Runs the sync of a file on another thread. */
  readonly sync = (end: (succeeds: boolean) => void): void => {
    const { random } = this.#host;
    // Only a commit with a pace writes files.
    const { syncMs, troubleShare } = this.#host.pace as LogPace;
    this.#host.after(syncMs * (1 + random.next()), () => end(!chance(random, troubleShare)));
  };

  #turn({ calmMs }: LogPace): void {
    const span = { changes: changesOf(this.#span), isSustained: this.#isSustained };
    // Otherwise the next commit adopts the files.
    const onSynced = () => {
      if (this.#files?.state !== "durable" || chance(this.#host.random, 0.5)) return;
      inBackground(() => this.#adopt());
    };
    this.#files = span.changes.size > 0 ? this.#planner?.begin({ ...span, onSynced }) : undefined;
    this.#span = [];
    this.#expectsFiles = this.hasFiles;
    this.#host.sums.begunCheckpoints += Number(this.hasFiles);
    if (!this.#isSustained) this.#awaitCalm(calmMs);
    this.#isSustained = true;
  }

  #awaitCalm(calmMs: number): void {
    const before = this.#changesOfEntries;
    this.#host.after(calmMs, () => {
      const isCalm = this.#changesOfEntries === before;
      if (isCalm && inBackground(() => this.end())) this.#isSustained = this.#expectsFiles = false;
      else this.#awaitCalm(calmMs);
    });
  }

  #adopt(): void {
    const files = this.#files as FileCheckpoint;
    if (!this.#isAdopting && !files.isInPlace()) {
      this.end();
      return;
    }
    this.#isAdopting = true;
    const keep = () => this.#disk.replaceRows(files.groups, [files.naming(), ...this.#span.flat()]);
    try {
      this.#disk.write(keep);
    } catch (error) {
      // A transaction that has failed may be on disk anyway.
      if (error instanceof StorageError && chance(this.#host.random, 0.5)) keep();
      throw error;
    }
    this.#files = undefined;
    this.#isAdopting = false;
    files.adopted();
    this.#host.sums.adoptedCheckpoints += 1;
    this.#disk.adopted();
  }
}

/** A node reuses the arrays of its changes. */
function copyOf(change: GroupChange): GroupChange {
  const { entries = [], forgotten = [] } = change;
  return { ...change, entries: [...entries], forgotten: [...forgotten] };
}

function changesEntries({ entries, forgotten }: GroupChange): boolean {
  return Boolean(entries?.length || forgotten?.length);
}

function changesOf(span: readonly (readonly GroupChange[])[]): Map<number, SpanChanges> {
  const all = new Map<number, SpanChanges>();
  for (const { group, entries = [], forgotten = [] } of span.flat().filter(changesEntries)) {
    const changes = all.getOrInsert(group, { firstSequence: Infinity, removals: 0 });
    changes.firstSequence = Math.min(changes.firstSequence, entries[0]?.sequence ?? Infinity);
    changes.removals += forgotten.length;
  }
  return all;
}

/** Returns false if the disk has failed, which only the next commit reports. */
function inBackground(work: () => void): boolean {
  try {
    work();
    return true;
  } catch (error) {
    if (error instanceof StorageError) return false;
    throw error;
  }
}
