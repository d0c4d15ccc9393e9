/** Deferred syncs on the emulated disk; see src/core/storage/DEFERRED.md. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { randomBelow } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { has, hasLinux } from "../../../support/runner/needs.ts";
import { chosenSeeds, seedRange } from "../../../support/runner/sequences.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier, FULL_SUITE } from "../../../support/runner/tier.ts";
import { type DeferredOptions, DeferredRun, stateIn } from "./emulated-disk/deferred-run.ts";
import { interceptSystemCalls } from "./emulated-disk/system-calls.ts";
import { copyTo, logsIn, refusalOf } from "./node-files.ts";
import {
  ALWAYS_FILES,
  LOST_DATA,
  ORDERING_BUGS,
  type OrderingBug,
  WatchedCheckpoints,
  withFreeBytes,
} from "./watched-checkpoints.ts";

const SEEDS = chosenSeeds(seedRange(byTier({ all: 3, long: 40 })));
const newDirectory = temporaryDirectories(FAST_ROOT);
const keysOf = (prefix: string, length: number) => Array.from({ length }, (_, at) => prefix + at);

let current: DeferredRun;
let blockingSyncs = 0;
let beforeSync = () => {};
const intercepted = interceptSystemCalls({
  wrote: (handle, position, length) => current.disk.wrote(handle, position, length),
  sync(handle) {
    if (!current.thread.isRunning) blockingSyncs += 1;
    beforeSync();
    return current.sync(handle);
  },
});
afterAll(() => typeof intercepted === "string" || intercepted());
const canEmulate =
  hasLinux("disk emulation") && has("disk-emulation", typeof intercepted !== "string");

function begin({ seed = 1, loaded = [] as string[] } = {}, options?: DeferredOptions): DeferredRun {
  current = new DeferredRun(newDirectory, createSeededRandom(seed), options);
  current.begin(loaded);
  return current;
}

function cutPowerOften(run: DeferredRun): void {
  for (let cut = 0; cut < 8; cut++) run.cutPower();
  run.check();
}

/** Runs every background sync that is due, except those in `stuck`. */
function runExcept({ thread }: DeferredRun, stuck: readonly unknown[]): void {
  while (thread.tasks.length > stuck.length) thread.run(stuck.length);
}

describe.if(canEmulate)("the rules of the log", () => {
  test("a hole among unsynced records ends the log, and any other is damage", () => {
    using run = begin();
    const withHole = () => {
      const copy = copyTo(newDirectory(), run.disk.directory);
      const log = logsIn(copy)[0] as string;
      const bytes = readFileSync(log);
      const at = bytes.indexOf("lost");
      writeFileSync(log, bytes.fill(0, at - (at % 512), at - (at % 512) + 512));
      return copy;
    };
    for (const key of ["kept", "lost", "later"]) run.commit([key]);
    expect(stateIn(withHole())).toContainAllKeys(["kept", "last"]);
    run.syncs.request();
    run.thread.runAll();
    run.commit(["after the sync"]);
    expect(refusalOf(() => stateIn(withHole()))).toContain("the log failed verification");
  });

  test("a span is synced before its first row is written", () => {
    using run = begin();
    run.syncs.request();
    const stuck = [...run.thread.tasks];
    for (const key of keysOf("k", 30)) {
      run.commit([key]);
      runExcept(run, stuck);
    }
    cutPowerOften(run);
  });

  test("the next span is synced before a checkpoint ends, because it has the skipped rows", () => {
    using run = begin();
    for (let at = 0; !run.node.rows.awaitsSync(); at++) run.commit([`a${at}`]);
    run.thread.runAll();
    run.commit(keysOf("a", 4));
    run.syncs.request();
    const stuck = [...run.thread.tasks];
    for (const key of keysOf("b", 12)) {
      run.commit([key]);
      run.checkpointAhead();
      runExcept(run, stuck);
    }
    cutPowerOften(run);
  });

  test("a recovery makes the log durable before it writes a row", () => {
    using run = begin();
    // The rows of this commit take several transactions.
    run.commit(keysOf("k", 500), { bytes: 0 });
    run.commit(["latest"]);
    run.powerCuts = 0.2;
    expect(run.kill()).toContainKey("latest");
  });
});

describe.if(canEmulate)("the main thread", () => {
  test("waits for no sync, through checkpoints and while it writes the rows of a load", () => {
    using run = begin({ loaded: keysOf("loaded", 1_000) });
    blockingSyncs = 0;
    for (const key of keysOf("k", 80)) {
      run.commit([key]);
      run.checkpointAhead();
      run.node.writeRows(3);
      for (let task = 0; task < 4; task++) run.thread.run(0);
    }
    expect(blockingSyncs).toBe(0);
    expect(statSync(`${run.disk.directory}/kvnode.db`).size).toBeGreaterThan(80_000);
  });

  test.each([1, 20])("keeps the log small on a slow disk, with %d keys in a commit", (keys) => {
    using run = begin();
    for (const prefix of keysOf("k", 300 / keys)) {
      run.commit(keysOf(`${prefix}-`, keys));
      while (run.node.rows.deferred?.isBehind()) run.thread.run(0);
    }
    for (const log of logsIn(run.disk.directory)) expect(statSync(log).size).toBe(64 * 1024);
  });
});

describe.if(canEmulate)("a failed background sync", () => {
  test("fails a waiting save and the next commit, whose retry stores everything", async () => {
    using run = begin();
    run.commit(["unsynced"]);
    const waiting = run.syncs.all();
    run.disk.failing = () => 1;
    run.thread.runAll();
    run.disk.failing = () => 0;
    await expect(waiting).rejects.toThrow("is failing (EIO)");
    // A second sync succeeds, although the pages are lost.
    run.syncs.request();
    run.thread.runAll();
    expect(run.syncs.has(run.syncs.sequence)).toBe(false);
    expect(refusalOf(() => run.node.commit({ group: 0 }))).toContain("is failing (EIO)");
    run.commit(["retried"]);
    expect(run.syncs.has(run.syncs.sequence)).toBe(true);
    cutPowerOften(run);
  });
});

interface Life {
  readonly failing: number;
  readonly files: RegExp;
  readonly loaded: number;
}

function live(seed: number, { failing, files, loaded }: Life): DeferredRun["counts"] {
  using run = begin({ seed, loaded: keysOf("k", loaded) });
  const random = createSeededRandom(seed + 1);
  const chance = (share: number) => random.next() < share;
  const key = () => `k${randomBelow(random, 40)}`;
  const threadSpeed = 0.4 + random.next() / 2;
  run.powerCuts = 0.02;
  run.disk.failing = (name) => (files.test(name) ? failing : 0);
  for (let commit = 0; commit < 80; commit++) {
    // The commit that adds the first peer changes the mode in this way.
    run.syncs.mode = chance(0.03) ? "always" : "everysec";
    const forgotten = chance(0.1) ? [key()] : [];
    run.commit([key(), key(), key()], { bytes: randomBelow(random, 900), forgotten });
    if (chance(0.1)) run.syncs.request();
    while (chance(threadSpeed)) run.thread.run(randomBelow(random, run.thread.tasks.length || 1));
    if (chance(0.5)) run.checkpointAhead();
    if (chance(0.1)) run.compact(5);
    run.node.writeRows(chance(0.02) ? 11_000 * Number(!run.node.rows.awaitsSync()) : 3);
    if (chance(0.02)) run.kill();
    run.check();
  }
  run.stop();
  return run.counts;
}

describe.if(canEmulate)(
  "a power failure leaves a prefix of the commits, with all that were confirmed",
  () => {
    const lives: Record<string, Life> = {
      "on a healthy disk": { failing: 0, files: /^/, loaded: 0 },
      "after a load": { failing: 0, files: /^/, loaded: 60 },
      "if any sync may fail": { failing: 0.04, files: /^/, loaded: 0 },
      "if the syncs of the tables fail after a load": { failing: 0.1, files: /\.db/, loaded: 60 },
    };
    const cases = Object.entries(lives).flatMap(([name, life]) =>
      SEEDS.map((seed) => [name, seed, life] as const),
    );
    test.each(cases)("%s, with seed %d", (_, seed, life) => {
      const counts = live(seed, life);
      if (process.env.SEEDS) process.stdout.write(`${JSON.stringify(counts)}\n`);
      expect(counts.powerCuts).toBeGreaterThan(0);
    });
  },
);

describe.if(canEmulate)("with checkpoints into block files", () => {
  const KEYS = keysOf("k", 90);
  let volume: Disposable;
  beforeAll(() => {
    volume = withFreeBytes();
  });
  afterAll(() => volume[Symbol.dispose]());

  interface FileLife {
    readonly groups: number;
    readonly failing?: number;
    readonly files?: RegExp;
    readonly powerCuts?: number;
  }

  function liveWithFiles(seed: number, life: FileLife, watched: WatchedCheckpoints) {
    const { groups, failing = 0, files = /^/, powerCuts = 0.02 } = life;
    using run = begin({ seed }, { ...ALWAYS_FILES, spanBytesMax: 12_000, groups, watched });
    const random = createSeededRandom(seed + 1);
    const chance = (share: number) => random.next() < share;
    const some = (share: number) => KEYS.filter(() => chance(share));
    const threadSpeed = 0.5 + random.next() / 3;
    const runTask = () => run.thread.run(randomBelow(random, run.thread.tasks.length || 1));
    run.powerCuts = powerCuts;
    run.disk.failing = (name) => (files.test(name) ? failing : 0);
    for (let commit = 0; commit < 150; commit++) {
      run.syncs.mode = chance(0.02) ? "always" : "everysec";
      // A flush, an eviction or a purge.
      const forgotten = some(chance(0.02) ? 1 : chance(0.06) ? 0.6 : 0.005);
      run.commit(some(chance(0.1) ? 0.3 : 0.02), { bytes: 0, forgotten });
      if (chance(0.05)) run.syncs.request();
      while (chance(threadSpeed) || run.node.rows.deferred?.isBehind()) runTask();
      if (chance(0.5)) run.checkpointAhead();
      if (chance(0.2)) run.compact(1);
      run.node.compactReplicas();
      run.node.writeRows(3);
      if (chance(0.005)) run.load(some(0.5));
      if (chance(0.01)) run.kill();
      run.check();
    }
    run.stop();
    return run.counts;
  }

  test.each<[string, FileLife]>([
    ["in one group", { groups: 1 }],
    ["in three groups", { groups: 3 }],
    ["if syncs of the tables fail", { groups: 1, failing: 0.06, files: /\.db/ }],
    ["if any sync may fail", { groups: 2, failing: 0.015 }],
  ])("a power failure leaves a prefix of the commits, %s", (name, life) => {
    const watched = new WatchedCheckpoints();
    const seeds = chosenSeeds(seedRange(byTier({ quick: 1, all: 2, long: 20 })));
    watched.runAll(name, seeds, (seed) => liveWithFiles(seed, life, watched));
  });

  test.if(FULL_SUITE).each(["everysec", "always"] as const)(
    "each sync of two checkpoints and a release may fail, with %s",
    (mode) => {
      const watched = new WatchedCheckpoints();
      using _ = { [Symbol.dispose]: () => (beforeSync = () => {}) };
      let failed = 0;
      for (let hasFailed = true; hasFailed; failed++) {
        using run = begin({ seed: failed }, { ...ALWAYS_FILES, spanBytesMax: 8_000, watched });
        run.syncs.mode = mode;
        let syncs = 0;
        beforeSync = () => {
          const fails = syncs++ === failed;
          run.disk.failing = () => Number(fails && run.counts.failedSyncs === 0);
          // Cut the power at each of the steps that follow the failure.
          run.powerCuts = syncs > failed && syncs <= failed + 3 ? 0.15 : 0;
        };
        for (let at = 0; at < 11; at++) {
          run.commit(keysOf(`${at % 4}-`, 3), { forgotten: [`${(at + 1) % 4}-0`] });
          run.thread.runAll();
          run.checkpointAhead();
        }
        const { adopted } = watched.counts;
        run.returnToRows();
        hasFailed = run.counts.failedSyncs > 0;
        beforeSync = () => {};
        run.disk.failing = () => 0;
        run.cutPower();
        run.stop();
        if (!hasFailed) expect([adopted > failed, run.node.files.adopted.size]).toEqual([true, 0]);
      }
      watched.report(`each sync, ${mode}`, { failed });
    },
  );

  test("the main thread waits for no sync", () => {
    const watched = new WatchedCheckpoints();
    using run = begin({}, { ...ALWAYS_FILES, watched });
    blockingSyncs = 0;
    for (const key of keysOf("k", 80)) {
      run.commit([key]);
      run.checkpointAhead();
      run.thread.runAll();
    }
    expect(watched.counts.adopted).toBeGreaterThan(2);
    expect(blockingSyncs).toBe(0);
  });

  test("writers wait for slow syncs, so that the log stays small and no file is canceled", () => {
    const watched = new WatchedCheckpoints();
    using run = begin({}, { ...ALWAYS_FILES, watched });
    for (let at = 0; at < 200; at++) {
      run.commit([`k${at % 20}`]);
      while (run.node.rows.deferred?.isBehind()) run.thread.run(0);
    }
    expect(watched.counts.adopted).toBeGreaterThan(3);
    expect(watched.counts.canceled).toBe(0);
    for (const log of logsIn(run.disk.directory)) expect(statSync(log).size).toBe(64 * 1024);
  });

  test
    .if(FULL_SUITE)
    .each<OrderingBug>([
      "adopts a file that is not synced",
      "removes the replaced file before the adoption is durable",
      "adopts a file before the log is synced",
    ])("the check fails for a node that %s", (bug) => {
    const watched = new WatchedCheckpoints();
    using _ = ORDERING_BUGS[bug](watched);
    expect(() => {
      for (let seed = 0; seed < 40; seed++) {
        liveWithFiles(seed, { groups: 1, powerCuts: 0.05 }, watched);
      }
    }).toThrow(LOST_DATA);
    watched.report(bug);
  });
});
