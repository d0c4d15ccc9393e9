/**
 * Runs a single node's storage with deferred syncs. A kill must lose nothing. A power failure must
 * leave the state after some commit, and no earlier one than the last that was reported as synced.
 */
import { expect } from "bun:test";
import { fstatSync, readdirSync, rmSync } from "node:fs";
import { crc32 } from "node:zlib";
import { attempt } from "#base/attempt.ts";
import { type Random, randomBelow } from "#base/random.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import { levelChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import { emptyRecord } from "#core/contracts/protocol/group-record.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import type { DeferredSyncs } from "#core/storage/disk/deferral.ts";
import { Syncs } from "#server/redis-server/files/syncs.ts";
import { recordedLog } from "../../../../support/stand-ins/recorded-log.ts";
import { compactEndlessly, EAGER } from "../node-files.ts";
import { type FileChange, type NodeOptions, NodeWithFiles } from "../node-with-files.ts";
import { EmulatedDisk } from "./disk.ts";
import { SyncThread } from "./sync-thread.ts";

const OPTIONS = { spanBytesMax: 24_000, checkpointPages: 12, isSingle: true, ...EAGER };
const RECORD = { ...emptyRecord("disk"), led: 1, promised: 1 };

/** The sequence number of each key. Each commit also writes the key `last`. */
type State = Record<string, number>;

export interface DeferredOptions extends NodeOptions {
  /** How many groups share the keys. */
  readonly groups?: number;
}

export class DeferredRun {
  readonly thread = new SyncThread();
  readonly counts = { powerCuts: 0, losingCuts: 0, failedSyncs: 0, rewrites: 0 };
  disk: EmulatedDisk;
  node!: NodeWithFiles;
  /** Decides what WAITAOF and a save are told. */
  syncs!: Syncs;
  /** The probability of a power failure at each disk event. */
  powerCuts = 0;
  readonly #random: Random;
  readonly #newDirectory: () => string;
  readonly #options: DeferredOptions;
  #compact!: ReturnType<typeof compactEndlessly>;
  /** By the commit's sequence number. */
  readonly #states: State[] = [{}];
  #confirmed = 0;
  /** By descriptor, the inode whose failure its next sync reports. */
  readonly #untold = new Map<number, number>();
  readonly #left: { directory: string; least: number; most: number }[] = [];

  constructor(newDirectory: () => string, random: Random, options: DeferredOptions = {}) {
    this.#options = options;
    this.#random = random;
    this.#newDirectory = newDirectory;
    this.disk = this.#watched(new EmulatedDisk(newDirectory(), random));
  }

  /** As Linux does, this reports a failure once to each descriptor that is open at the time. */
  sync(handle: number): boolean {
    const { ino } = fstatSync(handle);
    if (!this.disk.sync(handle)) {
      for (const open of readdirSync("/proc/self/fd").map(Number)) {
        if (attempt(() => fstatSync(open).ino) === ino) this.#untold.set(open, ino);
      }
    }
    const fails = this.#untold.get(handle) === ino;
    this.#untold.delete(handle);
    return !fails;
  }

  /** `loaded` are the keys of a block file, as after the load of an RDB file. */
  begin(loaded: readonly string[] = []): void {
    this.#start();
    this.load(loaded);
  }

  /** Replaces all keys with these, in block files. */
  load(keys: readonly string[]): void {
    const entries = this.#next(keys, 300, Object.keys(this.#states.at(-1) as State));
    const adoptions = this.#byGroup({ entries, forgotten: [] }).map(({ group, entries }) => {
      return { group, record: RECORD, incoming: entries, inFile: keys.length > 0, adopt: true };
    });
    this.#store([levelChange(7), ...adoptions]);
    this.#confirmed = this.#states.length - 1;
    this.commit([]);
  }

  commit(keys: readonly string[], { bytes = 500, forgotten = [] as string[] } = {}): void {
    const changes = this.#byGroup({ forgotten, entries: this.#next(keys, bytes, forgotten) });
    this.#store(changes);
    this.syncs.committed(changes);
    if (this.syncs.mode === "always") this.#confirmed = this.#states.length - 1;
  }

  /** Retries as the journal does. */
  #store(changes: FileChange[]): void {
    while (!succeeds(() => this.node.commit(...changes)));
  }

  #byGroup({ entries, forgotten }: { entries: Entry[]; forgotten: string[] }) {
    const { groups = 1 } = this.#options;
    return Array.from({ length: groups }, (_, group) => {
      const isOwn = (key: string) => crc32(key) % groups === group;
      const own = entries.filter(({ key }) => isOwn(key));
      return { group, entries: own, forgotten: forgotten.filter(isOwn) };
    });
  }

  checkpointAhead(): void {
    succeeds(() => this.node.rows.checkpointAhead());
  }

  /** Empties the log, writes the rows of the block files, and releases those. */
  returnToRows(): void {
    succeeds(() => runAtOnce(this.node.rows.space.settling()));
    for (let step = 0; step < 20; step++) {
      this.thread.runAll();
      this.node.writeRows(1);
    }
  }

  compact(steps: number): void {
    succeeds(() => (this.counts.rewrites += this.#compact(steps).length));
  }

  /** The next process sees the page cache, including data that has not reached the disk. */
  kill(): State {
    const { directory } = this.disk;
    this.disk = this.#watched(this.disk.moveTo(this.#newDirectory()));
    this.node.rows.close();
    this.thread.runAll();
    rmSync(directory, { recursive: true });
    let state: State = {};
    while (!succeeds(() => (state = this.#start())));
    this.check();
    this.#expectPrefix(state, this.#confirmed, this.#states.length - 1);
    // Only a failing disk can take back what the operating system had.
    if (this.disk.failing("kvnode.log-0") === 0) expect(state.last).toBe(this.#states.length - 1);
    this.#confirmed = state.last ?? 0;
    this.#states.length = this.#confirmed + 1;
    return state;
  }

  stop(): void {
    this.node.rows.close();
    if (this.disk.failing("kvnode.log-0") === 0) this.#confirmed = this.#states.length - 1;
    this.cutPower();
    this.check();
  }

  cutPower(): void {
    const directory = this.#newDirectory();
    this.disk.cutPower(directory);
    this.#left.push({ directory, least: this.#confirmed, most: this.#states.length - 1 });
  }

  /** Starts a node on what each power failure has left. */
  check(): void {
    for (const { directory, least, most } of this.#left.splice(0)) {
      const state = stateIn(directory);
      rmSync(directory, { recursive: true });
      this.#expectPrefix(state, least, most);
      this.counts.powerCuts += 1;
      if ((state.last ?? 0) < most - 1) this.counts.losingCuts += 1;
    }
  }

  [Symbol.dispose](): void {
    this.powerCuts = 0;
    this.node.rows.close();
    this.thread[Symbol.dispose]();
    rmSync(this.disk.directory, { recursive: true });
  }

  #expectPrefix(state: State, least: number, most: number): void {
    expect(state).toEqual(this.#states[state.last ?? 0] as State);
    expect(state.last ?? 0).toBeWithin(least, most + 1);
  }

  #next(keys: readonly string[], bytes: number, forgotten: readonly string[] = []): Entry[] {
    const sequence = this.#states.length;
    const value = JSON.stringify("v".repeat(bytes + randomBelow(this.#random, 100)));
    const entries = [...keys, "last"].map((key) => ({ key, value, epoch: 1, sequence }));
    const state = { ...this.#states.at(-1) };
    for (const key of forgotten) delete state[key];
    for (const { key } of entries) state[key] = sequence;
    this.#states.push(state);
    return entries;
  }

  #start(): State {
    this.node?.rows.close();
    this.node = new NodeWithFiles(this.disk.directory, { ...OPTIONS, ...this.#options });
    const { rows, clock } = this.node;
    const state = stateOf(this.node);
    const syncs = new Syncs();
    const journal = { holdsReplies: () => false, resume() {} };
    const parts = { journal, group: { storeRecord() {} }, clock, logger: recordedLog().logger };
    syncs.start({ ...parts, deferred: rows.deferred as DeferredSyncs }, "everysec");
    syncs.watch(() => {
      while (this.#confirmed < syncs.sequence && syncs.has(this.#confirmed + 1)) this.#confirmed++;
    });
    this.syncs = syncs;
    this.#compact = compactEndlessly(rows);
    return state;
  }

  #watched(disk: EmulatedDisk): EmulatedDisk {
    disk.onMoment = () => {
      if (this.#random.next() < this.powerCuts) this.cutPower();
    };
    disk.onFailure = () => (this.counts.failedSyncs += 1);
    return disk;
  }
}

export function stateIn(directory: string): State {
  using node = new NodeWithFiles(directory, OPTIONS);
  return stateOf(node);
}

function stateOf(node: NodeWithFiles): State {
  const entries = node.load().flatMap(({ entries }) => entries);
  return Object.fromEntries(entries.map(({ key, sequence }) => [key, sequence]));
}

function succeeds(work: () => unknown): boolean {
  try {
    work();
    return true;
  } catch (error) {
    if (error instanceof StorageError) return false;
    throw error;
  }
}
