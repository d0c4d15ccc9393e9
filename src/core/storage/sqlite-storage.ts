/**
 * Durable storage: one SQLite file in the node's data directory, plus a commit log of the changes
 * that are not in it yet. When `commit` returns, the changes are synced to disk, unless
 * syncs are deferred.
 */

import { dirname } from "node:path";
import { FLUSHES_DRIVE } from "#base/files/drive.ts";
import { NO_ROOM, tolerating, UNREADABLE } from "#base/tolerate.ts";
import type { DiskSpace, DiskUse } from "../contracts/interfaces/disk-space.ts";
import {
  type Compacting,
  type FileCheckpoints,
  type FilesLost,
  type GroupChange,
  type RowStorage,
  StorageError,
  type StoredGroup,
} from "../contracts/interfaces/storage.ts";
import type { Entry } from "../entries/formats/entry.ts";
import { removeImage, replaceDatabase } from "./database/data-directory.ts";
import { closeUnchanged, type DirectoryOptions, openDatabase } from "./database/database.ts";
import { applyToTables, toLogged } from "./database/group-changes.ts";
import { MilestoneFile } from "./database/milestone-file.ts";
import { Milestones } from "./database/milestones.ts";
import { Reconnecting } from "./database/reconnecting.ts";
import { Sides } from "./database/sides.ts";
import { Tables } from "./database/tables.ts";
import type { Transactions } from "./database/transactions.ts";
import { walOf } from "./database/wal.ts";
import type { Deferral, DeferredSyncs } from "./disk/deferral.ts";
import type { DirectoryLock } from "./disk/directory-lock.ts";
import {
  DamagedRow,
  DiskFull,
  isDamage,
  RECOVERY_ADVICE,
  toStorageError,
} from "./disk/disk-error.ts";
import { Failures } from "./disk/failures.ts";
import { FilesInUse } from "./disk/files-in-use.ts";
import { removeTornFlag } from "./disk/torn-flag.ts";
import { recordFromJson } from "./formats/record-json.ts";
import { spanBytesFor } from "./log/log-sizing.ts";
import { LoggedCommits } from "./log/logged-commits.ts";
import { Replay } from "./log/replay.ts";
import { fitsInLog, lacksRoomToStage, withNeededRoom } from "./space/commit-room.ts";
import {
  Compaction,
  type CompactionLimits,
  emptyWalIfShort,
  isShortOfDisk,
  nearlyFull,
} from "./space/compaction.ts";

/** How many bytes of rows one step of `verifying` reads, in a few tenths of a millisecond. */
const VERIFIED_BYTES = 16 * 1024;

export interface SqliteOptions extends DirectoryOptions {
  /** The size at which a span of the log is full, for tests. 0 disables the log. */
  readonly spanBytesMax?: number;
  /** MAX_MEMORY, which lowers the default of `spanBytesMax`. */
  readonly maxMemoryBytes?: number;
  /** The process's limit, if `maxMemoryBytes` is a lower one for the data. */
  readonly processBytes?: number;
  /**
   * Whether the node has no peers. Such a node may have to be restored from a copy of its
   * directory, so the replay checks that the copy is consistent.
   */
  readonly isSingle?: boolean;
  /** Lets tests compact small files. */
  readonly compactionLimits?: CompactionLimits;
}

interface Opened {
  readonly path: string;
  readonly lock: DirectoryLock;
  readonly options: Omit<SqliteOptions, "directory" | "nodeId">;
}

/** The objects that use one database connection. */
interface NodeTables {
  readonly transactions: Transactions;
  readonly sides: Sides;
  readonly tables: Tables;
  readonly milestoneFile: MilestoneFile;
}

export class SqliteStorage implements RowStorage {
  readonly durable = true;
  /** The controls for deferring syncs. Undefined if the storage has no commit log, as on macOS. */
  readonly deferred: DeferredSyncs | undefined;
  readonly fileCheckpoints: FileCheckpoints | undefined;
  readonly space: DiskSpace = {
    measure: () => this.#measure(),
    settling: () => this.#settling(),
  };
  readonly failures: Failures;
  readonly milestones: Milestones;
  readonly #opened: Opened;
  readonly #filesInUse = new FilesInUse();
  readonly #connection: Reconnecting<NodeTables>;
  readonly #logged: LoggedCommits;
  readonly #compaction: Compaction;
  #closed = false;
  #hasCommitted = false;
  /** Whether the last commit has found the disk full. */
  #isFull = false;
  /**
   * The connection in which `writeRows` has written rows that are not synced yet. Its failure would
   * lose them, because the log does not have them.
   */
  #unsyncedRowsIn: Transactions | undefined;
  #wake = () => {};
  /** By group, an upper bound on the rows that were removed since startup. */
  readonly #removed = new Map<number, number>();

  constructor(opened: Opened) {
    const { path: databasePath, options } = opened;
    const { maxMemoryBytes, processBytes = maxMemoryBytes, isSingle } = options;
    const { spanBytesMax = FLUSHES_DRIVE ? 0 : spanBytesFor(maxMemoryBytes, isSingle) } = options;
    this.#opened = opened;
    this.failures = new Failures(databasePath, this.#filesInUse, options.logger);
    this.milestones = new Milestones({
      directory: dirname(databasePath),
      failures: this.failures,
      connected: () => this.#connected(),
      healthyTables: () => (this.#logged.failed ? undefined : this.#connection.current?.tables),
      ownsDirectory: () => !this.#closed && !this.findLoss(),
    });
    const deferral: Deferral = {
      isOn: () => this.deferred?.isOn === true,
      syncEnded: (failure) => this.#syncEnded(failure),
    };
    const shared = { deferral, filesInUse: this.#filesInUse };
    try {
      this.#connection = new Reconnecting((before) => connect(opened, shared, before));
      this.#filesInUse.watchDirectoryOf(databasePath);
    } catch (error) {
      this.#filesInUse.close();
      throw error;
    }
    this.failures.noting(() => removeImage(databasePath));
    const fileSpanBytesMax = options.spanBytesMax ?? spanBytesFor(processBytes, isSingle);
    const logOptions = { databasePath, spanBytesMax, fileSpanBytesMax, ...shared };
    this.#logged = new LoggedCommits(this.#connection.get(), logOptions);
    this.fileCheckpoints = spanBytesMax === 0 ? undefined : this.#fileCheckpoints();
    this.deferred = spanBytesMax === 0 ? undefined : deferredSyncsOf(this.#logged);
    this.#compaction = new Compaction({
      path: databasePath,
      logged: this.#logged,
      deferral,
      limits: options.compactionLimits,
      connected: () => this.#writable(),
      replaceFile: () => this.#replaceFile(),
    });
  }

  #fileCheckpoints(): FileCheckpoints {
    return {
      planWith: (planner) => (this.#logged.planner = planner),
      isActive: () => this.#logged.usesFiles,
      end: () => {
        try {
          this.#writable();
          this.#logged.endFiles();
        } catch (error) {
          throw toStorageError(error, this.#opened.path);
        }
      },
    };
  }

  /** Replays the log that a crash has left. Must run to its end before any other call. */
  *replay(): Generator<undefined> {
    const replay = new Replay(this.#connected(), this.#opened.path);
    yield* replay.reading(this.#opened.options.isSingle === true);
    yield* replay.writing();
  }

  *load(): Generator<StoredGroup> {
    try {
      const connected = this.#connected();
      if (!this.#logged.checkpointed) this.#commitToTables(connected, []);
      const { tables } = connected;
      for (const { group, text } of tables.records()) {
        const record = recordFromJson(text);
        const entries = this.#entriesOn((sides) => sides.knownCurrent(group));
        const removed = this.#entriesOn((sides) => sides.knownRemoved(group));
        yield { group, record, entries, removed };
      }
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }

  commit(changes: readonly GroupChange[]): void {
    const { path } = this.#opened;
    try {
      this.failures.throwIfAny();
      const connected = this.#writable();
      if (!this.#hasCommitted) tolerating(NO_ROOM, () => connected.milestoneFile.create());
      for (const { group, adopt, forgotten } of changes) {
        const removed = adopt ? Number.POSITIVE_INFINITY : forgotten?.length;
        if (removed) this.#removed.set(group, removed + (this.#removed.get(group) ?? 0));
      }
      const logged = toLogged(changes, connected.sides);
      const isUrgent = changes.some(({ urgent }) => urgent);
      if (logged === undefined && lacksRoomToStage(changes, this.space)) {
        throw nearlyFull(path);
      }
      // After the disk was full, restart the log so that this commit can be appended to it. Writing
      // the commit to the tables would need more space: up to a page of the WAL for each row.
      if (logged !== undefined && this.#isFull && fitsInLog(changes, this.space)) this.#recovered();
      if (logged === undefined || !this.#logged.append(logged, isUrgent)) {
        this.#commitToTables(connected, changes);
      }
      if (this.#logged.isCheckpointDue) this.#wake();
      if (!this.#hasCommitted) this.failures.noting(() => removeTornFlag(dirname(path)));
      this.#hasCommitted = true;
      this.#isFull = false;
    } catch (thrown) {
      const error = toStorageError(thrown, path);
      this.#isFull = error instanceof DiskFull;
      throw error instanceof DiskFull ? withNeededRoom(error, changes, this.space) : error;
    }
  }

  /**
   * Checks whether the database, its WAL and the commit log are still in place. After a check that
   * has found a loss, the storage writes nothing until another one finds none.
   */
  findLoss(): FilesLost | undefined {
    return this.#filesInUse.check();
  }

  /** Undefined while the database is closed, as after a reconnect has failed. */
  #measure(): DiskUse | undefined {
    const connected = this.#connection.current;
    if (connected === undefined || this.#closed) return undefined;
    this.#logged.switchTables(connected);
    // `findLoss` reports a directory that can't be read.
    return this.failures.noting(() => tolerating(UNREADABLE, () => this.#logged.measure()));
  }

  /**
   * Calls `wake` after each background sync, and after a commit that leaves work for
   * `checkpointAhead`.
   */
  onCheckpointDue(wake: () => void): void {
    this.#wake = wake;
  }

  awaitsSync(): boolean {
    return this.#logged.awaitsSync || this.#connection.current?.tables.mirror?.isSyncing === true;
  }

  sync(): void {
    try {
      const connected = this.#recovered();
      this.#logged.log?.syncNow();
      this.#checkUnsyncedRows();
      if (this.#unsyncedRowsIn) connected.tables.transaction(() => {}, { synced: true });
      this.#unsyncedRowsIn = undefined;
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }

  #syncEnded(failure: unknown): void {
    if (this.#closed) return;
    this.failures.note(failure);
    // Advance the checkpoint before `onSyncEnded` releases the waiting writers. Otherwise the log's
    // current span would grow with each sync.
    if (this.#connection.current && !this.failures.haltsWork) {
      this.failures.logging(() => this.milestones.recordDue());
      this.failures.logging(() => this.#logged.afterSync());
    }
    this.#wake();
    this.deferred?.onSyncEnded(toStorageError(failure, this.#opened.path) as Error | undefined);
  }

  /**
   * Runs a short step of the log's checkpoint, so that no commit has to. Returns whether another
   * step is due. May throw StorageError, but no data is lost in that case.
   */
  checkpointAhead(): boolean {
    if (this.failures.haltsWork) return false;
    try {
      this.#connected();
      this.#logged.checkpointAhead();
      return this.#logged.isCheckpointDue;
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }

  writeRows(group: number, entries: readonly Entry[]): void {
    const { path } = this.#opened;
    try {
      const connected = this.#recovered();
      const { bytes, freeBytes } = connected.tables;
      if (freeBytes === 0 && isShortOfDisk(path, bytes)) throw nearlyFull(path);
      const hasSide = connected.sides.knownCurrent(group) !== undefined;
      if (this.deferred?.isOn && hasSide) this.#writeUnsynced(connected, group, entries);
      else this.#logged.besideLog(() => applyToTables({ group, entries }, connected));
      emptyWalIfShort(connected.tables, path);
    } catch (error) {
      throw toStorageError(error, path);
    }
  }

  /**
   * Writes rows without a sync. It skips the keys that the log has, because no row may reach the
   * disk before its log record does.
   */
  #writeUnsynced({ tables, sides }: NodeTables, group: number, entries: readonly Entry[]): void {
    const side = sides.current(group);
    this.#checkUnsyncedRows();
    this.#unsyncedRowsIn = tables.transactions;
    const write = () => {
      for (const entry of entries) {
        if (!this.#logged.has(group, entry.key)) tables.writer.put(side, entry.key, entry);
      }
    };
    tables.transaction(write, { synced: false, isBackground: true });
  }

  /** Throws, once, if a disk failure may have lost rows that `#writeUnsynced` wrote. */
  #checkUnsyncedRows(): void {
    const transactions = this.#unsyncedRowsIn;
    if (!transactions?.failed) return;
    this.#unsyncedRowsIn = undefined;
    transactions.settle();
  }

  *staged(group: number): Generator<Entry> {
    try {
      for (let isDone = false; !isDone;) {
        const connected = this.#connected();
        isDone = true;
        for (const entry of connected.tables.rows.entries(connected.sides.knownIncoming(group))) {
          yield entry;
          // If a commit failed during the `yield`, it closed the connection and its statements. In
          // that case, start again.
          isDone = this.#connected() === connected;
          if (!isDone) break;
        }
      }
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }

  /**
   * Verifies the rows of a group that had this many entries at startup, and yields the bytes read
   * in each step. Commits may run between steps. Throws StorageError. Once damage has been found,
   * every commit throws too. `file` has the steps that verify the group's block file.
   */
  *verifying(group: number, entries: number, file: Iterable<number> = []): Generator<number> {
    try {
      yield* file;
      yield* this.#verifyingSide((sides) => sides.knownRemoved(group));
      let hasFile = false;
      const found = yield* this.#verifyingSide((sides) => {
        hasFile ||= sides.knownRemoved(group) !== undefined;
        return sides.knownCurrent(group);
      });
      // Beside a block file, the rows are only a part of the entries.
      if (!hasFile && found + (this.#removed.get(group) ?? 0) < entries) {
        throw new DamagedRow(`the number of entries of group ${group}`);
      }
    } catch (error) {
      const isCorrupt = error instanceof StorageError && error.damage === "corrupt";
      if (isCorrupt || isDamage(error)) this.failures.damage = error;
      throw toStorageError(error, this.#opened.path);
    }
  }

  /** Returns the number of rows that it has read. */
  *#verifyingSide(sideIn: (sides: Sides) => number | undefined): Generator<number, number> {
    let found = 0;
    for (let after: string | null | undefined = null; after !== undefined;) {
      const { sides, tables } = this.#connected();
      const page = tables.rows.page(sideIn(sides) ?? -1, after, VERIFIED_BYTES);
      found += page.length;
      after = page.at(-1)?.key;
      yield VERIFIED_BYTES;
    }
    return found;
  }

  *compacting(liveBytes: number | undefined): Compacting {
    // Never compact a damaged file, because a rewrite would hide that rows are missing.
    if (this.failures.haltsWork) return undefined;
    try {
      // Recover from an earlier disk failure here, because an idle node has no commit that would.
      this.#recovered();
      return yield* this.#compaction.pass(liveBytes);
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }

  *#settling(): Generator<undefined> {
    if (this.failures.haltsWork) return;
    try {
      this.#recovered();
      yield* this.#compaction.settling();
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }

  /**
   * Switches to the rewritten file. If this fails, the next call reconnects to whichever file has
   * the database's name.
   */
  #replaceFile(): void {
    this.#connection.get().transactions.emptyWal();
    this.#filesInUse.verify();
    this.#connection.close();
    this.#filesInUse.release(this.#opened.path);
    replaceDatabase(this.#opened.path);
    this.#logged.continueWith(this.#connection.get());
  }

  /**
   * Closes the database, and then calls `whileLocked` before it unlocks the directory, unless files
   * are lost. `isIntact` is true if no damage was found and every step of closing succeeded.
   */
  close(whileLocked?: (isIntact: boolean) => void): void {
    if (this.#closed) return;
    this.#closed = true;
    try {
      const isLost = this.findLoss() !== undefined;
      const succeeded = [
        this.failures.logging(() => this.#connection.get().tables.mirror?.cancel()),
        this.failures.logging(() => this.#connected()),
        this.failures.logging(() =>
          this.#connection.current ? this.#logged.close() : this.#logged.leave(),
        ),
        isLost || !this.#hasCommitted || this.failures.logging(() => this.milestones.passLast()),
        this.failures.logging(() => this.#connection.current?.transactions.endRun()),
        this.failures.logging(() => this.#connection.close()),
      ];
      if (!isLost) whileLocked?.(!this.failures.damage && !succeeded.includes(false));
    } finally {
      this.#filesInUse.close();
      this.#opened.lock.release();
    }
  }

  /**
   * Returns the connection, reopened if the disk failed. Whatever the old one had not synced is
   * still in the log, and goes into the tables with the next commit.
   */
  #connected(): NodeTables {
    const connected = this.#connection.get();
    this.#logged.switchTables(connected);
    return connected;
  }

  /** Like `#connected`, but throws if the last check has found a lost file. */
  #writable(): NodeTables {
    const { loss } = this.#filesInUse;
    if (loss) throw loss;
    return this.#connected();
  }

  /**
   * Like `#writable`, but after a disk failure it stores the log's changes in the tables at once.
   */
  #recovered(): NodeTables {
    const connected = this.#writable();
    if (this.#logged.failed) this.#commitToTables(connected, []);
    return connected;
  }

  #commitToTables(connected: NodeTables, changes: readonly GroupChange[]): void {
    const dropped = changes.flatMap(({ group, adopt }) => (adopt ? group : []));
    this.#logged.transaction(() => {
      for (const change of changes) applyToTables(change, connected);
    }, dropped);
  }

  *#entriesOn(sideIn: (sides: Sides) => number | undefined): Generator<Entry> {
    try {
      // A worker may open a stored group later, after the connection has been replaced.
      const { sides, tables } = this.#connected();
      const side = sideIn(sides);
      if (side !== undefined) yield* tables.rows.entries(side);
    } catch (error) {
      throw toStorageError(error, this.#opened.path);
    }
  }
}

function deferredSyncsOf(logged: LoggedCommits): DeferredSyncs {
  return {
    isOn: false,
    onSyncEnded() {},
    written: () => logged.log?.end.number ?? 0,
    synced: () => logged.log?.synced ?? 0,
    request: () => logged.log?.requestSync(),
    isBehind: () => logged.isBehind,
  };
}

/** `before` holds the objects of the failed connection, if this is a reconnect. */
function connect(
  { path, options }: Opened,
  shared: { deferral: Deferral; filesInUse: FilesInUse },
  before?: NodeTables,
): NodeTables {
  // Cancel any running rewrite. A failed transaction does that itself, but a failed background sync
  // happens outside any transaction.
  before?.tables.mirror?.cancel();
  shared.filesInUse.verify();
  const checked = options.checked === true || before !== undefined;
  const database = openDatabase(path, { ...options, checked });
  try {
    const tables = new Tables(database, { ...shared, checkpointPages: options.checkpointPages });
    const sides = new Sides(database, tables, before?.sides);
    if (before) tables.transactions.takeOverFrom(before.transactions);
    else sides.checkEntries();
    const milestoneFile =
      before?.milestoneFile ?? new MilestoneFile(dirname(path), tables.milestone, RECOVERY_ADVICE);
    return { sides, tables, milestoneFile, transactions: tables.transactions };
  } catch (error) {
    closeUnchanged(database);
    shared.filesInUse.release(walOf(path));
    throw error;
  }
}
