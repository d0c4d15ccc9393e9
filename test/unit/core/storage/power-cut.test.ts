/**
 * After failed syncs and a power cut at any moment, the store opens and has everything that was
 * committed. The disk is emulated below SQLite and all other writers.
 */
import { afterAll, describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { own } from "#base/files/drive.ts";
import { type Random, randomBelow } from "#base/random.ts";
import type { RecordChange } from "#core/contracts/interfaces/controller-store.ts";
import { type GroupChange, levelChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import { emptyRecord } from "#core/contracts/protocol/group-record.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { has, hasLinux } from "../../../support/runner/needs.ts";
import { chosenSeeds, seedRange } from "../../../support/runner/sequences.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier, FULL_SUITE, LONG_SUITE } from "../../../support/runner/tier.ts";
import { byName } from "./controller-contract.ts";
import { CrashRun, type CrashRunOptions, type StoreKind } from "./emulated-disk/crash-run.ts";
import { SyncThread } from "./emulated-disk/sync-thread.ts";
import { interceptSystemCalls, type SystemCalls } from "./emulated-disk/system-calls.ts";
import { compactEndlessly, EAGER } from "./node-files.ts";
import {
  type FileChange,
  NodeWithFiles,
  snapshotCommits,
  sustainedCommits,
} from "./node-with-files.ts";
import {
  arbitraryChanges,
  arbitraryRecord,
  changeOf,
  entriesOf,
  keptBy,
  StorageModel,
} from "./storage-model.ts";
import {
  ALWAYS_FILES,
  LOST_DATA,
  ORDERING_BUGS,
  type OrderingBug,
  WatchedCheckpoints,
  withFreeBytes,
} from "./watched-checkpoints.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
/** The run whose disk is currently emulated. */
let crashRun: { readonly disk: SystemCalls } | undefined;
const intercepted = interceptSystemCalls({
  wrote: (handle, position, length) => crashRun?.disk.wrote(handle, position, length),
  sync: (handle) => crashRun?.disk.sync(handle) ?? true,
});
const canEmulate =
  hasLinux("disk emulation") && has("disk-emulation", typeof intercepted !== "string");
afterAll(() => {
  if (typeof intercepted !== "string") intercepted();
});

/** The WAL is checkpointed either every few commits or almost never. */
const arbitraryWal = fc.constantFrom(8, 200);

/** How many files were rewritten, in all runs. */
let rewrites = 0;

/** `compactionSteps` run before each commit. */
const nodeStorage = (
  spanBytesMax: number,
  checkpointPages: number,
  compactionSteps = 0,
  { isSingle = false } = {},
): StoreKind<readonly GroupChange[]> => ({
  open(directory) {
    const options = { directory, nodeId: "node", spanBytesMax, checkpointPages, isSingle };
    const storage = openSqliteStorage({ ...options, ...EAGER });
    const compact = compactEndlessly(storage);
    let commits = 0;
    return {
      commit(changes) {
        try {
          if (++commits % 2 === 0) storage.checkpointAhead();
          rewrites += compact(compactionSteps).length;
        } catch (error) {
          if (!(error instanceof StorageError)) throw error;
        }
        storage.commit(changes);
      },
      found: () => keptBy(storage.load()),
      close: () => storage.close(),
    };
  },
  keptAfter(steps) {
    const model = new StorageModel();
    for (const step of steps) {
      if (step === "start") model.reopen();
      else model.commit(step);
    }
    return model.kept();
  },
});

/** How many block files were released, in all runs. */
let releases = 0;

/** During `work`, some writes to block files and the log find the disk full halfway. */
function withFillingDisk(random: Random, share: number, work: () => void): void {
  const { write } = own;
  own.write = (handle, bytes, position) => {
    if (random.next() > share) return write(handle, bytes, position);
    write(handle, bytes.subarray(0, 512 * Math.floor(bytes.length / 1_024)), position);
    throw Object.assign(new Error("ENOSPC"), { code: "ENOSPC", syscall: "write" });
  };
  try {
    work();
  } finally {
    own.write = write;
  }
}

/** Before each commit, it compacts and writes rows for a few steps. */
function nodeWithFiles(
  spanBytesMax: number,
  checkpointPages: number,
  seed: number,
): StoreKind<FileChange[]> {
  const random = createSeededRandom(seed);
  return {
    keptAfter: nodeStorage(spanBytesMax, checkpointPages).keptAfter,
    open(directory) {
      const node = new NodeWithFiles(directory, { spanBytesMax, checkpointPages, ...EAGER });
      const compact = compactEndlessly(node.rows);
      function commit(changes: FileChange[]): void {
        try {
          rewrites += compact(randomBelow(random, 6)).length;
        } catch (error) {
          if (!(error instanceof StorageError)) throw error;
        }
        const { size } = node.files.adopted;
        // This ends the row writer's rest after a failure.
        node.clock.skip(10_000);
        node.writeRows(randomBelow(random, 2));
        releases += size - node.files.adopted.size;
        node.commit(...changes);
      }
      return {
        commit: (changes) => withFillingDisk(random, 0.02, () => commit(changes)),
        found: () => node.load(),
        close: () => node.rows.close(),
      };
    },
  };
}

interface Load {
  readonly groups: number;
  readonly failing?: CrashRunOptions<unknown>["failing"];
  /** The share of the writes to block files and the log that find the disk full. */
  readonly full?: number;
  readonly commits?: number;
  /** The probability of a power cut, and that of a kill, at each disk event. */
  readonly crashes?: number;
  readonly spanBytesMax?: number;
}

/** Runs a node whose spans go into block files. Returns what happened in the run. */
function runWithFileCheckpoints(seed: number, load: Load, watched: WatchedCheckpoints) {
  const { groups, failing = { share: 0, files: /^/ }, full = 0, commits = 150 } = load;
  const { crashes = 0.01, spanBytesMax = 12_000 } = load;
  const random = createSeededRandom(seed + 1);
  const chance = (share: number) => random.next() < share;
  const options = { spanBytesMax, checkpointPages: 40, ...EAGER, ...ALWAYS_FILES, watched };
  const threadSpeed = 0.5 + random.next() / 3;
  let rewritesMeanwhile = 0;
  using thread = new SyncThread();
  using _ = withFreeBytes();
  function open(directory: string) {
    const node = new NodeWithFiles(directory, options);
    const compact = compactEndlessly(node.rows);
    function commit(changes: FileChange[]): void {
      while (chance(threadSpeed)) thread.run(randomBelow(random, thread.tasks.length || 1));
      try {
        if (chance(0.5)) node.rows.checkpointAhead();
        if (chance(0.25) && compact(1).length > 0 && watched.current) rewritesMeanwhile += 1;
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
      }
      node.compactReplicas();
      node.clock.skip(10_000);
      node.writeRows(randomBelow(random, 6));
      node.commit(...changes);
    }
    return {
      commit: (changes: FileChange[]) => withFillingDisk(random, full, () => commit(changes)),
      found: () => node.load(),
      close: () => node.rows.close(),
    };
  }
  const kind = { open, keptAfter: nodeStorage(0, 0).keptAfter };
  const crashing = { powerCuts: crashes, kills: crashes, restarts: 0.005 };
  const run = new CrashRun<FileChange[]>({ kind, newDirectory, failing, seed, ...crashing });
  emulating(run, () => run.run(sustainedCommits(seed, groups, commits)));
  return { crashes: run.crashes, failedSyncs: run.failures, rewritesMeanwhile };
}

function emulating(run: { readonly disk: SystemCalls }, work: () => void): void {
  crashRun = run;
  try {
    work();
  } finally {
    crashRun = undefined;
  }
}

/** Its state is a list of records, sorted by name. */
const controllerStore = (checkpointPages: number): StoreKind<readonly RecordChange[]> => ({
  open(directory) {
    const store = openControllerStore({ directory, nodeId: "controller", checkpointPages });
    const found = () => byName(store.load());
    return { commit: (changes) => store.commit(changes), found, close: () => store.close() };
  },
  keptAfter(steps) {
    const kept: Record<string, unknown> = {};
    for (const { kind, id, value } of steps.flatMap((step) => (step === "start" ? [] : step))) {
      if (value === undefined) delete kept[`${kind} ${id}`];
      else kept[`${kind} ${id}`] = value;
    }
    return kept;
  },
});

/** A node's most common commits, which go to its commit log. */
const arbitraryWrites = fc
  .record({ prefix: fc.constantFrom("a", "b", "c"), count: fc.nat(12), record: arbitraryRecord })
  .map(({ prefix, count, record }) => [{ ...changeOf(entriesOf(prefix, count)), record }]);

/** A group without a record is not loaded, so every change includes one. */
const arbitraryOthers = arbitraryChanges.map((changes) =>
  changes.map((change) => ({ ...changeOf([]), ...change })),
);

/** Each run starts in the old file format, and raises its feature level at some point. */
const arbitraryCommits = fc
  .tuple(
    fc.array<readonly GroupChange[]>(
      fc.oneof(
        { weight: 4, arbitrary: arbitraryWrites },
        { weight: 1, arbitrary: arbitraryOthers },
      ),
      { minLength: 6, maxLength: 16 },
    ),
    fc.nat(),
  )
  .map(([commits, place]) => commits.toSpliced(place % commits.length, 0, [levelChange(4)]));

const arbitraryRecords = fc.array(
  fc.array(
    fc.record({
      kind: fc.constantFrom("cluster", "worker", "partition", "event"),
      id: fc.constantFrom("1", "2", "3"),
      value: fc.option(
        fc.nat(20_000).map((length) => "é".repeat(length)),
        { nil: undefined },
      ),
    }),
    { maxLength: 5 },
  ),
  { minLength: 4, maxLength: 12 },
);

/** The files whose syncs fail. "" is the directory. */
const FAILING: readonly (readonly [string, RegExp])[] = [
  ["of the log", /log/],
  ["of the WAL", /-wal$/],
  ["of the database", /\.db$/],
  ["of the directory", /^$/],
  ["of any kind", /^/],
];

const ROUNDS = Number(process.env.ROUNDS ?? byTier({ quick: 4, all: 10, long: 50 }));

/** Returns how many syncs failed. A failing run prints its seed, which reproduces it. */
async function assertAll<Changes>(
  files: RegExp,
  commits: fc.Arbitrary<readonly Changes[]>,
  kind: fc.Arbitrary<StoreKind<Changes>>,
  { numRuns = ROUNDS, powerCuts }: { numRuns?: number; powerCuts?: number } = {},
): Promise<number> {
  let failures = 0;
  const share = fc.constantFrom(0.03, 0.1, 0.3);
  await fc.assert(
    fc.property(commits, kind, share, fc.nat(), (all, each, share, seed) => {
      const now = new CrashRun({
        kind: each,
        newDirectory,
        failing: { share, files },
        seed,
        powerCuts,
      });
      emulating(now, () => now.run(all));
      failures += now.failures;
    }),
    { numRuns, endOnFailure: true, plugins: [fc.defaultReporter({ includeErrorInReport: true })] },
  );
  return failures;
}

test.if(canEmulate)("a synced transaction that changes nothing syncs those before it", () => {
  using node = new NodeWithFiles(newDirectory());
  const rows = entriesOf("a", 3);
  node.commit(changeOf(rows), { ...changeOf(rows), adopt: true });
  let isSynced = true;
  const note = (synced: boolean) => () => {
    isSynced = synced;
    return true;
  };
  crashRun = { disk: { wrote: note(false), sync: note(true) } };
  // This deletes the rows of the old state, without a sync.
  node.rows.compacting(undefined).toArray();
  expect(isSynced).toBe(false);
  node.rows.writeRows(0, rows);
  expect(isSynced).toBe(true);
});

describe.if(canEmulate)("after failed syncs and a power cut", () => {
  for (const [which, files] of FAILING) {
    test(`${which}, a node has everything that it committed`, async () => {
      // A span size of 0 disables the log, so no log sync could fail.
      const spans = which === "of the log" ? [4_000, 16_000] : [0, 4_000, 16_000];
      const nodes = fc.tuple(fc.constantFrom(...spans), arbitraryWal);
      const kinds = nodes.map(([span, pages]) => nodeStorage(span, pages));
      expect(await assertAll(files, arbitraryCommits, kinds)).toBeGreaterThan(0);
    });
  }

  test.if(FULL_SUITE)("during compaction, a node has everything that it committed", async () => {
    const steps = fc.constantFrom(3, 7, 20);
    const nodes = fc.tuple(fc.constantFrom(0, 4_000, 16_000), arbitraryWal, steps);
    const kinds = nodes.map((options) => nodeStorage(...options));
    const runs = Math.ceil(ROUNDS / FAILING.length);
    for (const [, files] of FAILING)
      await assertAll(files, arbitraryCommits, kinds, { numRuns: runs });
    expect(rewrites).toBeGreaterThan(0);
  });

  describe("with block files, a node has its old or its new state", () => {
    const commits = fc.noBias(fc.nat()).map(snapshotCommits);
    const nodes = fc.tuple(fc.constantFrom(0, 4_000, 16_000), arbitraryWal, fc.nat());
    const kinds = nodes.map((options) => nodeWithFiles(...options));

    test("whichever syncs fail, while it writes rows and compacts", async () => {
      // Fewer runs reach no compaction.
      const [numRuns, rewritesBefore] = [Math.max(3, Math.ceil(ROUNDS / 4)), rewrites];
      for (const files of [/snapshot|^$/, /log|-wal$/, /^/]) {
        expect(await assertAll(files, commits, kinds, { numRuns })).toBeGreaterThan(0);
      }
      expect(releases).toBeGreaterThan(0);
      expect(rewrites).toBeGreaterThan(rewritesBefore);
    });

    test.if(LONG_SUITE)("at every write and sync", async () => {
      expect(await assertAll(/^/, commits, kinds, { numRuns: 1, powerCuts: 1 })).toBeGreaterThan(0);
    });
  });

  test("a single leader never has a row that is newer than its log", async () => {
    const record = { ...emptyRecord("memory"), led: 1, promised: 1 };
    const commits = Array.from({ length: 12 }, (_, sequence): GroupChange[] => {
      const entries = entriesOf(`${sequence % 3}-`, 9).map((entry) => ({ ...entry, sequence }));
      return [{ group: 0, entries, record }, levelChange(7)];
    });
    const kinds = fc.nat(3).map((steps) => nodeStorage(4_000, 8, steps, { isSingle: true }));
    const numRuns = Math.ceil(ROUNDS / 2);
    expect(await assertAll(/^/, fc.constant(commits), kinds, { numRuns })).toBeGreaterThan(0);
  });

  test("of any kind, a controller has all its decisions", async () => {
    expect(
      await assertAll(/^/, arbitraryRecords, arbitraryWal.map(controllerStore)),
    ).toBeGreaterThan(0);
  });
});

describe.if(canEmulate)(
  "with checkpoints into block files, a node has all that it committed",
  () => {
    const seeds = chosenSeeds(seedRange(byTier({ quick: 1, all: 2, long: 20 })));
    const loads: Record<string, Load> = {
      "in one group": { groups: 1 },
      "in three groups": { groups: 3 },
      "if syncs of the files fail": { groups: 2, failing: { share: 0.08, files: /snapshot|^$/ } },
      "if syncs of the tables fail": { groups: 1, failing: { share: 0.1, files: /\.db/ } },
      "if any sync may fail": { groups: 2, failing: { share: 0.01, files: /^/ } },
      "if the disk fills up": { groups: 2, full: 0.01 },
    };

    test.each(Object.entries(loads))("%s", (name, load) => {
      const watched = new WatchedCheckpoints();
      watched.runAll(name, seeds, (seed) => runWithFileCheckpoints(seed, load, watched));
    });

    test.if(FULL_SUITE)("after a kill or a power cut at every write and sync", () => {
      const watched = new WatchedCheckpoints();
      const load = {
        groups: 1,
        commits: byTier({ all: 40, long: 200 }),
        crashes: 1,
        spanBytesMax: 6_000,
      };
      watched.report("every moment", runWithFileCheckpoints(1, load, watched));
      expect(watched.counts.adopted).toBeGreaterThan(1);
    });

    test
      .if(FULL_SUITE)
      .each<OrderingBug>([
        "adopts a file that is not synced",
        "adopts a file whose name is not synced",
        "removes the replaced file before the adoption is durable",
        "walks upward, and misses renumbered records",
      ])("but not if it %s", (bug) => {
      const watched = new WatchedCheckpoints();
      using _ = ORDERING_BUGS[bug](watched);
      expect(() => {
        for (let seed = 0; seed < 40; seed++) {
          runWithFileCheckpoints(seed, { groups: 1, crashes: 0.03 }, watched);
        }
      }).toThrow(LOST_DATA);
      watched.report(bug);
    });
  },
);
