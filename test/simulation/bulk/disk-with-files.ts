/**
 * A disk on which the real `StorageWithFiles` keeps rows and block files. The base class has the
 * logical state, as if every block had been staged in rows. Only the checkers read that state.
 */
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import {
  FILES_GROUP,
  type GroupChange,
  type RowStorage,
  type Storage,
  StorageError,
} from "#core/contracts/interfaces/storage.ts";
import { entriesIn } from "#core/entries/formats/entry-block.ts";
import { unpacked } from "#core/entries/formats/packed-entry.ts";
import { contentsOf } from "#core/replication/replica-contents.ts";
import {
  type FileOptions,
  StorageWithFiles,
} from "#core/storage/block-files/storage-with-files.ts";
import { commitUnder, type DiskUser } from "#playground/simulation/disk.ts";
import { equalsDisk } from "../invariants/equals-disk.ts";
import { InspectedDisk } from "../world/inspected-disk.ts";
import { SimulatedDirectory } from "./directory.ts";
import type { DiskSize, Usage } from "./disk-size.ts";
import { type LogHost, SimulatedLog } from "./log.ts";
import { SimulatedRows } from "./rows.ts";

/** It is not alive, so it cannot change the disk. */
const READER: DiskUser = { alive: false, spend() {}, kill() {} };

/** Files are preferred whenever a span has changed anything. */
const COSTS = { row: 1e9, rowByte: 0, file: 0 };

export class DiskWithFiles extends InspectedDisk {
  directory = new SimulatedDirectory();
  /** Set if there is room for commits, but not for the rows of a file, which therefore stays. */
  refusesRows = false;
  /** How many files of snapshots it has adopted. */
  adoptions = 0;
  /** Undefined if it is unlimited. */
  size: DiskSize | undefined;
  /** Called if a faster path has filled a disk that has a size. */
  filled: (problem: string) => void = () => {};
  /** The groups whose snapshot replaces an ordinary catch-up. */
  readonly optional = new Set<number>();
  /** Set for the next process. Without it, the disk has no log. */
  logHost: (LogHost & Pick<FileOptions, "blockBytes">) | undefined;
  #log: SimulatedLog | undefined;
  #rows = new SimulatedRows();
  /** The names of the adopted files. */
  #adopted: readonly string[] = [];
  /** Whether a commit has involved a file since the last check. */
  #isUnchecked = false;
  #problem: string | undefined;

  get hasAdoptedFile(): boolean {
    return this.#adopted.length > 0;
  }

  /** Whether a checkpoint has files that are not adopted yet. */
  get isCheckpointing(): boolean {
    return this.#log?.hasFiles === true;
  }

  override copy(): InspectedDisk {
    const copy = new DiskWithFiles();
    copy.directory = this.directory.copy();
    copy.#rows = this.#rows.copy();
    copy.#adopted = this.#adopted;
    copy.size = this.size?.copy();
    return super.copy(copy);
  }

  override open(user: DiskUser): Storage {
    // The run has failed. A node that refuses to start would keep it from saying why.
    if (this.#problem !== undefined) return super.open(user);
    // Loading drops the logical staging state, as it does the real one.
    super.open(user).load();
    this.optional.clear();
    const write = (keep: () => void) => {
      commitUnder(this.conditions, user, keep);
      // This skips the sums for most commits.
      if (this.directory.names.length === 0 && this.optional.size === 0) return;
      const problem = this.size?.findProblem(this.#usage);
      if (problem !== undefined) this.filled(problem);
    };
    const log = this.#openLog(write, (group) => storage.replicaOf(group));
    this.#log = log;
    const rows: RowStorage = {
      ...this.#rows.open(user),
      fileCheckpoints: log,
      commit: (changes) => (log ? log.commit(changes) : write(() => this.#keepBoth(changes))),
      writeRows: (group, entries) => {
        if (this.refusesRows) throw new StorageError("the disk is nearly full.");
        write(() => this.#rows.keep([{ group, entries: entries.map(unpacked) }]));
      },
    };
    const directory = this.directory.open(this.conditions, user, log?.sync);
    const spareBytes = () =>
      Math.min(directory.spareBytes(), this.size?.spareBytes(this.#usage) ?? Infinity);
    const options = { ...this.logHost, costs: COSTS };
    const storage: StorageWithFiles = new StorageWithFiles(
      rows,
      { ...directory, spareBytes },
      options,
    );
    return storage;
  }

  #openLog(write: (keep: () => void) => void, replicaOf: StorageWithFiles["replicaOf"]) {
    const host = this.logHost;
    if (host === undefined) return undefined;
    // A server's housekeeping compacts the replicas, which renumbers their records.
    const compact = (group: number) => {
      const replica = replicaOf(group);
      if (replica) runAtOnce(replica.compacting());
    };
    return new SimulatedLog(host, {
      write,
      keep: (changes) => this.#keepBoth(changes),
      replaceRows: (groups, changes) => {
        for (const group of groups) this.#rows.clear(group);
        this.#keepRows(changes);
      },
      walking: (groups) => host.after(0, () => groups.forEach(compact)),
      adopted: () => this.findProblem(),
    });
  }

  get #usage(): Usage {
    return {
      usedBytes: this.#rows.rowBytes() + this.directory.bytes,
      hasAdoptedFile: this.hasAdoptedFile || this.isCheckpointing,
      neededBytes: this.rowBytes((group) => !this.optional.has(group)),
    };
  }

  losePower(): void {
    this.directory.losePower();
    this.#isUnchecked ||= this.hasAdoptedFile;
  }

  /** Says how a start would load something other than the logical state, if it would. */
  findProblem(): string | undefined {
    if (this.#isUnchecked) this.#problem ??= this.#compare();
    this.#isUnchecked = false;
    return this.#problem;
  }

  #compare(): string | undefined {
    const rows = { ...this.#rows.copy().open(READER), writeRows() {} };
    const storage = new StorageWithFiles(rows, this.directory.open(this.conditions, READER));
    try {
      const groups = storage.load();
      const wrong = groups.find((it) => !equalsDisk(contentsOf(it).replica, this, it.group));
      return wrong && `group ${wrong.group} would load other entries than were committed`;
    } catch (error) {
      if (error instanceof StorageError) return error.message;
      throw error;
    }
  }

  #keepBoth(changes: readonly GroupChange[]): void {
    for (const { group, adopt } of changes) if (adopt) this.optional.delete(group);
    const before = this.#adopted;
    this.#keepRows(changes);
    this.adoptions += this.#adopted.filter((name) => !before.includes(name)).length;
    this.keep(changes.filter(({ group }) => group !== FILES_GROUP).map(inRows));
  }

  #keepRows(changes: readonly GroupChange[]): void {
    this.#rows.keep(changes);
    const files = changes.findLast(({ group }) => group === FILES_GROUP)?.record?.files;
    this.#isUnchecked ||= this.hasAdoptedFile || files !== undefined;
    if (files !== undefined) this.#adopted = files.map(({ name }) => name);
  }
}

function inRows(change: GroupChange): GroupChange {
  if (!change.blocks?.length) return change;
  const entries = change.blocks.flatMap((block) => Array.from(entriesIn(block), unpacked));
  return { ...change, incoming: [...(change.incoming ?? []), ...entries] };
}
