/** A storage with block files, together with the replicas and the row writer of a node. */
import { randomBelow } from "#base/random.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { type GroupChange, levelChange } from "#core/contracts/interfaces/storage.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { toBlock } from "#core/entries/formats/entry-block.ts";
import { Replica } from "#core/entries/replica.ts";
import { RowWriter } from "#core/replication/node/row-writer.ts";
import { contentsOf } from "#core/replication/replica-contents.ts";
import { blockDirectory } from "#core/storage/block-files/block-directory.ts";
import {
  type FileOptions,
  StorageWithFiles,
} from "#core/storage/block-files/storage-with-files.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import type { SqliteOptions, SqliteStorage } from "#core/storage/sqlite-storage.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";
import { changeOf, type Kept, keptBy } from "./storage-model.ts";
import type { WatchedCheckpoints } from "./watched-checkpoints.ts";

/** With `inFile`, the storage gets `incoming` as blocks. A model can ignore that. */
export type FileChange = GroupChange & { readonly inFile?: boolean };

function toStored({ inFile, incoming = [], ...change }: FileChange): GroupChange {
  if (!inFile) return { ...change, incoming };
  const parts = [incoming.slice(0, 4), incoming.slice(4)].filter(({ length }) => length > 0);
  return { ...change, blocks: parts.map(toBlock) };
}

const groupOn = (clock: VirtualClock) => ({
  replica: new Replica(),
  staged: new Replica(),
  isStored: true,
  follower: { core: { loading: false } },
  clock: { hasEnded: false, after: clock.after.bind(clock) },
  afterCommit: (call: () => void) => void clock.after(1, call),
});

export interface NodeOptions extends Partial<SqliteOptions>, FileOptions {
  readonly watched?: WatchedCheckpoints | undefined;
}

export class NodeWithFiles {
  readonly rows: SqliteStorage;
  readonly files: StorageWithFiles;
  readonly clock = new VirtualClock();
  readonly groups = new Map<number, ReturnType<typeof groupOn>>();
  readonly #writer: RowWriter;
  /** The changes that the replicas have, and whose commit has failed so far. */
  readonly #applied = new Set<FileChange>();

  constructor(directory: string, options: NodeOptions = {}) {
    this.rows = openSqliteStorage({ directory, nodeId: "node", ...options });
    if (this.rows.fileCheckpoints) options.watched?.watch(this.rows.fileCheckpoints);
    this.files = new StorageWithFiles(this.rows, blockDirectory(directory, this.rows), options);
    this.files.replicaOf = (number) => this.groups.get(number)?.replica;
    const { logger } = recordedLog();
    this.#writer = new RowWriter({ ...this, logger, settings: { catchUpBytes: 600 } });
  }

  group(number: number) {
    return this.groups.getOrInsertComputed(number, () => groupOn(this.clock));
  }

  load(): Kept {
    const groups = this.files.load().map((stored) => {
      const { replica } = contentsOf(stored);
      this.group(stored.group).replica = replica;
      return { ...stored, entries: replica.all() };
    });
    return keptBy(groups);
  }

  /** As in a node, the replicas change first. */
  commit(...changes: FileChange[]): void {
    for (const change of changes) if (!this.#applied.has(change)) this.#apply(change);
    for (const group of this.groups.values()) group.isStored = false;
    this.files.commit(changes.map(toStored));
    for (const group of this.groups.values()) group.isStored = true;
    this.#applied.clear();
  }

  #apply(change: FileChange): void {
    const { incoming = [], forgotten = [], entries = [] } = change;
    const group = this.group(change.group);
    if (change.clearIncoming) group.staged = new Replica();
    for (const entry of incoming) group.staged.apply(entry);
    if (change.adopt) [group.replica, group.staged] = [group.staged, new Replica()];
    for (const key of forgotten) group.replica.forget(key);
    // Only `apply` uses the write buffer, and only `replace` stores an older entry.
    for (const entry of entries) {
      if (!group.replica.apply(entry)) group.replica.replace(entry);
    }
    this.#applied.add(change);
  }

  /** Moves and renumbers the records that removals have left scattered. */
  compactReplicas(): void {
    for (const { replica } of this.groups.values()) runAtOnce(replica.compacting());
  }

  /** Each step takes a millisecond and writes a few rows. */
  writeRows(forMs: number): void {
    this.#writer.startNext();
    this.clock.advanceNow(forMs);
  }

  [Symbol.dispose](): void {
    this.rows.close();
  }
}

/**
 * Commits in which two groups stage, abandon and adopt snapshots, and overwrite and purge their
 * keys. Versions are random, so half of the overwrites are older than what they replace.
 */
export function snapshotCommits(seed: number): FileChange[][] {
  const random = createSeededRandom(seed);
  const below = (limit: number) => randomBelow(random, limit);
  const some = <T>(max: number, make: () => T) => Array.from({ length: below(max + 1) }, make);
  const key = () => `key ${below(16)}`;
  function entry(): Entry {
    const sequence = 1 + below(1_000);
    const value = `${sequence}`.repeat(sequence % 9 === 0 ? 2_000 : 20);
    return { key: key(), value: sequence % 4 ? value : undefined, epoch: 1 + below(2), sequence };
  }
  const inFiles = [true, true];
  function change(): FileChange {
    const group = below(2);
    const writes = { ...changeOf(some(2, entry), below(1_000)), group, forgotten: some(2, key) };
    if (below(5) < 3) return writes;
    const clearIncoming = below(3) === 0;
    if (clearIncoming) inFiles[group] = below(3) > 0;
    const inFile = inFiles[group] === true;
    return { ...writes, clearIncoming, inFile, incoming: some(24, entry), adopt: below(2) === 0 };
  }
  return [[levelChange(5)], ...Array.from({ length: 14 }, () => [change(), ...some(1, change)])];
}

/**
 * Commits that mostly go to the log, so that its spans fill up. They write, delete, purge, evict
 * and flush keys, and some entries are manual or rolled back. Now and then a snapshot arrives.
 */
export function sustainedCommits(seed: number, groups: number, length: number): FileChange[][] {
  const random = createSeededRandom(seed);
  const below = (limit: number) => randomBelow(random, limit);
  const keys = Array.from({ length: 120 }, (_, at) => `k${at}`);
  const someKeys = (share: number) => keys.filter(() => random.next() < share);
  let newest = 0;
  function entry(key: string): Entry {
    const sequence = below(20) === 0 ? 1 + below(newest) : ++newest;
    const value = `${sequence}`.padEnd(below(100) === 0 ? 1_500 : below(30), "0");
    if (below(20) === 0) return { key, value, epoch: 0, sequence: below(3) };
    return { key, value: below(8) === 0 ? undefined : value, epoch: 1, sequence };
  }
  const writes = (group: number, share: number) => ({ group, entries: someKeys(share).map(entry) });
  function change(): FileChange {
    const [group, kind] = [below(groups), below(100)];
    if (kind < 1) {
      const incoming = someKeys(0.5).map((key) => ({
        key,
        value: "1",
        epoch: 1,
        sequence: ++newest,
      }));
      return { group, clearIncoming: true, incoming, inFile: below(3) > 0, adopt: true };
    }
    if (kind < 3) return { group, forgotten: keys };
    if (kind < 10) return { group, forgotten: someKeys(0.5) };
    if (kind < 18) return writes(group, 0.4);
    if (kind < 28) return { ...changeOf([], newest), group };
    return { ...writes(group, 0.02), forgotten: someKeys(0.01) };
  }
  const first = Array.from({ length: groups }, (_, it) => ({ ...changeOf([]), ...writes(it, 1) }));
  const rest = Array.from({ length }, () => (below(4) === 0 ? [change(), change()] : [change()]));
  return [[levelChange(7), ...first], ...rest];
}
