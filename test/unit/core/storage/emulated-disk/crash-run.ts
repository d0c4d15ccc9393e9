/**
 * Runs one store through repeated restarts on a disk whose syncs fail. Its process is killed or
 * stopped, and the power fails at random moments. The recovered state must be what was committed,
 * with or without the commit that was in progress.
 */
import { expect } from "bun:test";
import { rmSync } from "node:fs";
import type { Random } from "#base/random.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { EmulatedDisk } from "./disk.ts";

export interface OpenStore<Changes> {
  commit(changes: Changes): void;
  /** Returns the recovered state for comparison. It is called once, before the first commit. */
  found(): unknown;
  close(): void;
}

export type Step<Changes> = Changes | "start";

export interface StoreKind<Changes> {
  open(directory: string): OpenStore<Changes>;
  /** The expected state after these steps. */
  keptAfter(steps: readonly Step<Changes>[]): unknown;
}

export interface CrashRunOptions<Changes> {
  readonly kind: StoreKind<Changes>;
  readonly newDirectory: () => string;
  /** The fraction of syncs that fail, and for which files. The directory itself has the name "". */
  readonly failing: { readonly share: number; readonly files: RegExp };
  readonly seed: number;
  /** Replaces POWER_CUTS. */
  readonly powerCuts?: number | undefined;
  /** The probability that a disk event also leaves the directory of a killed process to check. */
  readonly kills?: number;
  /** The probability of a kill, and that of a stop, after each commit. */
  readonly restarts?: number;
}

/** The disk is fixed after this many failures in a row. */
const FAILURES_MAX = 20;
/** The probability of a power failure at each disk event. A commit has one to thirty events. */
const POWER_CUTS = 0.03;

export class CrashRun<Changes> {
  readonly #options: CrashRunOptions<Changes>;
  readonly #random: Random;
  readonly #steps: Step<Changes>[] = [];
  /** The states that recovery may find now. */
  #possible: readonly unknown[];
  #store: OpenStore<Changes> | undefined;
  /** The directories left by crashes. They are checked when no operation is in progress. */
  #left: { readonly directory: string; readonly possible: readonly unknown[] }[] = [];
  disk: EmulatedDisk;
  /** The number of failed syncs. */
  failures = 0;
  /** The number of directories that power cuts and kills have left to check. */
  crashes = 0;

  constructor(options: CrashRunOptions<Changes>) {
    this.#options = options;
    this.#random = createSeededRandom(options.seed);
    this.#possible = [options.kind.keptAfter([])];
    this.disk = this.#watched(new EmulatedDisk(options.newDirectory(), this.#random));
  }

  run(commits: readonly Changes[]): void {
    const { restarts = 0.1 } = this.#options;
    try {
      this.#start();
      for (const changes of commits) {
        this.#commit(changes);
        if (this.#chance(restarts)) this.#kill();
        if (this.#chance(restarts)) this.#end();
        if (this.#store === undefined) this.#start();
        this.#look();
      }
      this.#end();
      this.#cutPower();
      this.#look();
    } finally {
      this.disk.onMoment = () => {};
      this.#end();
      rmSync(this.disk.directory, { recursive: true });
    }
  }

  #start(): void {
    this.#untilItWorks(() => {
      const store = this.#options.kind.open(this.disk.directory);
      try {
        const found = store.found();
        expect(this.#possible).toContainEqual(found);
        this.#possible = [found];
        this.#steps.push("start");
        this.#store = store;
      } finally {
        if (this.#store === undefined) store.close();
      }
    });
  }

  /** Retries the commit as a node does, in a new process if this one is killed. */
  #commit(changes: Changes): void {
    const { keptAfter } = this.#options.kind;
    this.#untilItWorks(() => {
      // Recompute this on each attempt, because a restart drops a snapshot that was not adopted.
      const after = keptAfter([...this.#steps, changes]);
      this.#possible = [keptAfter(this.#steps), after];
      try {
        this.#store?.commit(changes);
      } catch (error) {
        if (!(error instanceof StorageError) || !this.#chance(0.2)) throw error;
        this.#kill();
        this.#start();
        if (!Bun.deepEquals(this.#possible[0], after)) throw error;
        this.#steps.pop();
        this.#steps.push(changes, "start");
        return;
      }
      this.#steps.push(changes);
      this.#possible = [after];
    });
  }

  #untilItWorks(work: () => void): void {
    for (let failures = 0; ; failures++) {
      const { share, files } = this.#options.failing;
      this.disk.failing = (name) => (failures < FAILURES_MAX && files.test(name) ? share : 0);
      try {
        work();
        return;
      } catch (error) {
        if (!(error instanceof StorageError) || failures > 2 * FAILURES_MAX) throw error;
      }
    }
  }

  #end(): void {
    this.#store?.close();
    this.#store = undefined;
  }

  /** The next process sees the page cache, including data that has not reached the disk. */
  #kill(): void {
    const { directory } = this.disk;
    this.disk = this.#watched(this.disk.moveTo(this.#options.newDirectory()));
    this.#end();
    rmSync(directory, { recursive: true });
  }

  #watched(disk: EmulatedDisk): EmulatedDisk {
    disk.onMoment = () => {
      if (this.#chance(this.#options.powerCuts ?? POWER_CUTS)) this.#cutPower();
      const { kills } = this.#options;
      if (kills && this.#chance(kills)) this.#leave((directory) => disk.moveTo(directory));
    };
    disk.onFailure = () => {
      this.failures += 1;
    };
    return disk;
  }

  #cutPower(): void {
    this.#leave((directory) => this.disk.cutPower(directory));
  }

  #leave(fill: (directory: string) => void): void {
    const directory = this.#options.newDirectory();
    fill(directory);
    this.crashes += 1;
    this.#left.push({ directory, possible: this.#possible });
  }

  #look(): void {
    for (const { directory, possible } of this.#left.splice(0)) {
      const store = this.#options.kind.open(directory);
      try {
        expect(possible).toContainEqual(store.found());
      } finally {
        store.close();
        rmSync(directory, { recursive: true });
      }
    }
  }

  #chance(share: number): boolean {
    return this.#random.next() < share;
  }
}
