/**
 * When a span goes into block files, and what an operator may do to them meanwhile.
 * power-cut.test.ts and deferred-syncs.test.ts have the crashes and failed syncs.
 */
import { describe, expect, test } from "bun:test";
import * as fs from "node:fs";
import { basename, join } from "node:path";
import { randomBelow } from "#base/random.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import {
  type DiskUse,
  NO_COST,
  ROW_SPACE,
  roomAfter,
  usedBytesOf,
} from "#core/contracts/interfaces/disk-space.ts";
import { levelChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { Replica } from "#core/entries/replica.ts";
import { CheckpointChoice } from "#core/storage/block-files/checkpoint-choice.ts";
import { blockFilesIn } from "#core/storage/database/data-directory.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { RestartImage } from "#server/serving/restart-image.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";
import { SyncThread } from "./emulated-disk/sync-thread.ts";
import { compact, hasLog, query, refusalOf, remove } from "./node-files.ts";
import { type FileChange, type NodeOptions, NodeWithFiles } from "./node-with-files.ts";
import { changeOf, type Kept, StorageModel } from "./storage-model.ts";
import {
  ALWAYS_FILES,
  ORDERING_BUGS,
  WatchedCheckpoints,
  withFreeBytes,
} from "./watched-checkpoints.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const MIB = 2 ** 20;

describe("the choice by cost", () => {
  /** Returns a function that overwrites the first keys of a store in one span, and chooses. */
  function storeOf(keys: number) {
    const [replica, choice] = [new Replica(), new CheckpointChoice()];
    let sequence = 0;
    function span(changed: number, { hasFile = false, removals = 0 } = {}): boolean {
      const changes = { firstSequence: changed > 0 ? sequence + 1 : Infinity, removals };
      for (let at = 0; at < changed; at++) {
        replica.apply({ key: `key${at}`, value: "1", epoch: 1, sequence: ++sequence });
      }
      return choice.prefersFiles([{ replica, changes, hasFile }]);
    }
    span(keys);
    choice.reset();
    return { span, choice };
  }

  const spans = (length: number, span: () => boolean) => Array.from({ length }, () => span());

  test("a large store with a few hot keys stays with rows, or returns to them", () => {
    const { span } = storeOf(30_000);
    expect(spans(100, () => span(100))).not.toContain(true);
    expect(span(100, { hasFile: true })).toBe(false);
  });

  test("a tiny store stays with rows, because a file has a fixed cost", () => {
    const { span } = storeOf(100);
    expect(spans(100, () => span(100))).not.toContain(true);
  });

  test("files begin once they would have paid for all rows, and then continue", () => {
    const { span } = storeOf(10_000);
    expect(spans(3, () => span(4_500))).toEqual([false, false, true]);
    expect(span(4_500, { hasFile: true })).toBe(true);
    expect(span(0, { hasFile: true, removals: 4_500 })).toBe(true);
  });

  test("bursts with calm between them write no file", () => {
    const { span, choice } = storeOf(10_000);
    for (let burst = 0; burst < 3; burst++) {
      expect(spans(2, () => span(4_500))).toEqual([false, false]);
      choice.reset();
    }
  });
});

type Files = Record<string, Buffer>;

/** A node under sustained writes to 60 keys. Its background syncs run between commits. */
class LoadedNode {
  readonly directory = newDirectory();
  readonly thread = new SyncThread();
  readonly watched = new WatchedCheckpoints();
  readonly model = new StorageModel();
  readonly node: NodeWithFiles;
  freeBytes = 1_024 * MIB;
  readonly #volume = withFreeBytes(() => this.freeBytes);
  #sequence = 0;

  constructor(options: NodeOptions = ALWAYS_FILES) {
    const { directory, watched } = this;
    this.node = new NodeWithFiles(directory, { spanBytesMax: 6_000, watched, ...options });
    this.commit(levelChange(7), changeOf(this.entries(60)));
  }

  entries(length: number, value = "1".repeat(40)): Entry[] {
    return Array.from({ length }, () => {
      const sequence = ++this.#sequence;
      return { key: `k${sequence % 60}`, value, epoch: 1, sequence };
    });
  }

  commit(...changes: FileChange[]): void {
    this.node.commit(...changes);
    this.model.commit(changes);
  }

  write(): void {
    this.thread.runAll();
    this.commit({ group: 0, entries: this.entries(3) });
  }

  writeUntil(isDone: () => boolean): void {
    for (let commits = 0; !isDone(); commits++) {
      expect(commits).toBeLessThan(200);
      this.write();
    }
  }

  /** Writes until a file is adopted, and the next one is in this state. */
  reach(state: "writing" | "syncing" | "durable"): void {
    const { watched } = this;
    const awaited = state === "durable" ? "syncing" : state;
    this.writeUntil(() => watched.counts.adopted > 0 && watched.current?.state === awaited);
    if (state === "durable") this.thread.runAll();
    expect(watched.current?.state).toBe(state);
  }

  /** The file of the checkpoint in progress. */
  get newFile(): string {
    const adopted = this.node.files.adopted.get(0)?.name;
    return blockFilesIn(this.directory).find((it) => !it.endsWith(`-${adopted}`)) as string;
  }

  /** The files that a kill would leave now. */
  files(): Files {
    const names = fs.readdirSync(this.directory).filter((name) => name !== "kvnode.lock");
    return Object.fromEntries(names.map((it) => [it, fs.readFileSync(join(this.directory, it))]));
  }

  expectWhole(): void {
    expect(keptIn(this.files())).toEqual(this.model.kept());
  }

  [Symbol.dispose](): void {
    this.node.rows.close();
    this.thread[Symbol.dispose]();
    this.#volume[Symbol.dispose]();
  }
}

function keptIn(files: Files): Kept {
  const directory = newDirectory();
  using _ = { [Symbol.dispose]: () => remove(directory) };
  for (const [name, bytes] of Object.entries(files)) fs.writeFileSync(join(directory, name), bytes);
  using node = new NodeWithFiles(directory, { isSingle: true });
  return node.load();
}

const STATES = ["writing", "syncing", "durable"] as const;

describe.if(hasLog())("a node under sustained writes", () => {
  test("switches to files by cost, keeps at most two, and returns to rows once it is calm", () => {
    using run = new LoadedNode({ costs: { row: 3_000, rowByte: 4, file: 0 }, blockBytes: 400 });
    const { node, watched, directory } = run;
    for (let commit = 0; commit < 15; commit++) run.write();
    expect(watched.counts.begun).toBe(0);
    run.writeUntil(() => {
      node.writeRows(5);
      expect(blockFilesIn(directory).length).toBeLessThanOrEqual(2);
      return watched.counts.adopted === 5;
    });
    expect(watched.counts).toEqual({ begun: 5, adopted: 5, canceled: 0 });
    run.reach("writing");
    function pause(passes: number): void {
      for (let pass = 0; pass < passes; pass++) compact(node.rows);
      node.writeRows(100);
    }
    pause(14);
    expect(blockFilesIn(directory)).toHaveLength(2);
    pause(1);
    expect(blockFilesIn(directory)).toEqual([]);
    run.expectWhole();
    // The next burst starts with rows again.
    for (let commit = 0; commit < 15; commit++) run.write();
    expect(watched.counts.begun).toBe(6);
    node.rows.close();
    expect(query(directory, "SELECT count(*) FROM entries")).toEqual([60]);
  });

  test("writes rows while the disk is short, and files again once it has room", () => {
    using run = new LoadedNode();
    const { counts } = run.watched;
    run.reach("writing");
    run.freeBytes = 30 * MIB;
    for (let commit = 0; commit < 50; commit++) run.write();
    expect(counts.begun).toBe(2);
    run.node.writeRows(100);
    expect(blockFilesIn(run.directory)).toEqual([]);
    run.expectWhole();
    run.freeBytes = 1_024 * MIB;
    run.writeUntil(() => counts.adopted === 3);
    run.expectWhole();
  });

  test("gives up a large file when the spare space runs out", () => {
    using run = new LoadedNode({ ...ALWAYS_FILES, blockBytes: MIB / 8 });
    const large = run
      .entries(40, "1".repeat(MIB / 8))
      .map((it) => ({ ...it, key: `large ${it.key}` }));
    run.commit({ group: 0, entries: large, clearIncoming: true });
    run.writeUntil(() => run.watched.counts.begun === 1);
    run.freeBytes = 30 * MIB;
    run.writeUntil(() => run.watched.current === undefined);
    expect(run.watched.counts).toEqual({ begun: 1, adopted: 0, canceled: 1 });
    expect(blockFilesIn(run.directory)).toEqual([]);
    run.expectWhole();
  });

  test("keeps room for the rows of its file from writes, but not from deletes", () => {
    using run = new LoadedNode();
    run.reach("writing");
    const { files } = run.node;
    const measure = () => files.space?.measure() as DiskUse;
    const use = measure();
    const { bytes = 0 } = files.adopted.get(0) ?? {};
    expect(usedBytesOf(use)).toBe(use.dataBytes + bytes);
    const lostRoom = (share: number) =>
      roomAfter({ ...use, owedBytes: 0 }, NO_COST, share) - roomAfter(use, NO_COST, share);
    expect([lostRoom(1), lostRoom(0)]).toEqual([ROW_SPACE * bytes, 0]);
    runAtOnce(run.node.rows.space.settling());
    files.writeRows(0, [...run.node.group(0).replica.all()].slice(0, 10));
    expect(measure().owedBytes).toBeWithin(1, ROW_SPACE * bytes);
    run.node.writeRows(100);
    expect(measure()).toMatchObject({ blockFileBytes: 0, owedBytes: 0 });
  });

  test("writes rows unless the disk also has room for the files of a save", () => {
    // So many copies of the small store take about 400 MiB.
    using run = new LoadedNode({ ...ALWAYS_FILES, savedCopies: 100_000 });
    const { counts } = run.watched;
    run.freeBytes = 256 * MIB;
    for (let commit = 0; commit < 50; commit++) run.write();
    expect(counts.begun).toBe(0);
    run.freeBytes = 1_024 * MIB;
    run.writeUntil(() => counts.adopted === 1);
  });

  test("removes a file that it gave up while its directory was moved", () => {
    using run = new LoadedNode();
    const { directory, node } = run;
    run.reach("durable");
    fs.renameSync(directory, `${directory}-moved`);
    node.rows.checkpointAhead();
    fs.renameSync(`${directory}-moved`, directory);
    expect(run.watched.counts.canceled).toBe(1);
    expect(node.rows.findLoss()).toBeUndefined();
    runAtOnce(node.rows.space.settling());
    node.writeRows(100);
    expect(blockFilesIn(directory)).toEqual([]);
    run.expectWhole();
  });

  test.each([
    ["a stop", 1_024],
    ["a stop, on a full disk", 30],
    ["a kill", 1_024],
  ])("keeps its file if an older database is put in place after %s", (end, freeMib) => {
    using run = new LoadedNode();
    run.reach("writing");
    if (end !== "a kill") run.node.rows.close();
    const newer = run.files();
    const directory = newDirectory();
    new NodeWithFiles(directory).rows.close();
    for (const [name, bytes] of Object.entries(newer)) {
      if (name !== "kvnode.db") fs.writeFileSync(join(directory, name), bytes);
    }
    run.freeBytes = freeMib * MIB;
    const aside: string[] = [];
    for (let start = 0; start < 2; start++) {
      using older = new NodeWithFiles(directory, { onStrayFiles: (paths) => aside.push(...paths) });
      older.load();
    }
    const back = aside.map((path) => [basename(path, ".stray"), fs.readFileSync(path)]);
    const database = { "kvnode.db": newer["kvnode.db"] };
    expect(keptIn({ ...database, ...Object.fromEntries(back) })).toEqual(run.model.kept());
  });

  test("sets no file of its own aside after a kill", () => {
    using run = new LoadedNode();
    run.reach("writing");
    const directory = newDirectory();
    fs.cpSync(run.directory, directory, { recursive: true });
    using node = new NodeWithFiles(directory, { onStrayFiles: () => expect.unreachable() });
    expect(node.load()).toEqual(run.model.kept());
    expect(blockFilesIn(directory)).toHaveLength(1);
  });

  describe("that starts from its image", () => {
    /** Returns the node's second run, and the steps that verify its data. */
    function restart(run: LoadedNode, beforeStop = () => {}) {
      const { directory, node } = run;
      const image = new RestartImage(directory, 1_024 * MIB, recordedLog().logger);
      run.reach("writing");
      node.files.checkpoints?.end();
      beforeStop();
      node.rows.close(() => image.save(new Map([[0, node.group(0).replica]])));
      runAtOnce(image.loading());
      const next = new NodeWithFiles(directory);
      next.files.load();
      next.group(0).replica = image.replicas.get(0) as Replica;
      return { next, steps: image.verifying(next.rows, next.files) };
    }

    test.each([0, 100])("verifies a file, whose rows are written for %d ms meanwhile", (ms) => {
      using run = new LoadedNode();
      const { next, steps } = restart(run);
      using _ = next;
      steps.next();
      next.writeRows(ms);
      runAtOnce(steps);
      next.commit(levelChange(7));
      expect(blockFilesIn(run.directory)).toHaveLength(ms === 0 ? 1 : 0);
    });

    test("finds earlier damage of the file, and then refuses commits", () => {
      using run = new LoadedNode();
      const { next, steps } = restart(run, () => {
        const [path = ""] = blockFilesIn(run.directory);
        fs.writeFileSync(path, fs.readFileSync(path).fill("?", 20, 24));
      });
      using _ = next;
      expect(() => runAtOnce(steps)).toThrow("is damaged");
      expect(() => next.commit(levelChange(7))).toThrow("is damaged");
    });
  });

  test("writes rows if the sync of a file does not end", () => {
    using run = new LoadedNode();
    run.reach("syncing");
    for (let commit = 0; commit < 30; commit++) run.commit({ group: 0, entries: run.entries(3) });
    expect(run.watched.counts).toMatchObject({ adopted: 1, canceled: 1 });
    run.expectWhole();
  });

  test("keeps manual entries, although their epoch is that of a removal", () => {
    using run = new LoadedNode();
    const entries = [0, 1].map((sequence) => ({
      key: `m${sequence}`,
      value: "1",
      epoch: 0,
      sequence,
    }));
    run.commit({ group: 0, entries });
    run.reach("writing");
    run.expectWhole();
  });

  describe.each([...STATES])("whose next file is %s", (state) => {
    test.each([true, false])("adopts a snapshot that arrives (in a file: %p)", (inFile) => {
      using run = new LoadedNode();
      run.reach(state);
      run.commit({ group: 0, incoming: run.entries(9), inFile, adopt: true });
      expect(blockFilesIn(run.directory)).toHaveLength(Number(inFile));
      run.expectWhole();
      run.writeUntil(() => run.watched.counts.adopted === 2);
      run.expectWhole();
    });

    test("keeps a flush", () => {
      using run = new LoadedNode();
      run.reach(state);
      run.commit({ group: 0, forgotten: run.entries(60).map(({ key }) => key) });
      run.node.compactReplicas();
      run.writeUntil(() => {
        run.expectWhole();
        return run.watched.counts.adopted === 2;
      });
    });

    test("survives a rewrite of the database that spans the adoption", () => {
      using run = new LoadedNode({
        ...ALWAYS_FILES,
        compactionLimits: { keptBytes: 0, gainBytes: 0 },
      });
      run.reach(state);
      const pass = run.node.rows.compacting(0);
      pass.next();
      run.commit({ group: 0, forgotten: ["k1", "k2"] });
      run.writeUntil(() => run.watched.counts.adopted === 2);
      expect(runAtOnce(pass)?.type).toBe("rewritten");
      run.expectWhole();
    });

    test.each<[string, (path: string) => void]>([
      ["removed", (path) => fs.rmSync(path)],
      ["emptied", (path) => fs.truncateSync(path)],
    ])("does not adopt it once it is %s", (_how, harm) => {
      using run = new LoadedNode();
      run.reach(state);
      harm(run.newFile);
      run.writeUntil(() => run.watched.current === undefined);
      run.expectWhole();
      expect(run.watched.counts).toMatchObject({ adopted: 1, canceled: 1 });
    });

    test("notices that the adopted file is removed, and is whole again with the next", () => {
      using run = new LoadedNode();
      run.reach(state);
      fs.rmSync(join(run.directory, "kvnode.snapshot-1"));
      expect(run.node.files.findLost()).toBe("1");
      expect(refusalOf(() => keptIn(run.files()))).toContain("holds data and is missing");
      run.writeUntil(() => run.watched.counts.adopted === 2);
      expect(run.node.files.findLost()).toBeUndefined();
      run.expectWhole();
    });
  });

  test("refuses a flipped bit in its file or a removed key, but not in the next file", () => {
    using run = new LoadedNode();
    run.reach("durable");
    const files = run.files();
    const flipped = (name: string, at: number) => {
      const bytes = files[name] as Buffer;
      return { ...files, [name]: Buffer.from(bytes.with(at, bytes.readUInt8(at) ^ 1)) };
    };
    for (let at = 0; at < (files["kvnode.snapshot-1"] as Buffer).length; at += 512) {
      expect(refusalOf(() => keptIn(flipped("kvnode.snapshot-1", at + 20)))).toContain("damaged");
    }
    expect(keptIn(flipped(basename(run.newFile), 20))).toEqual(run.model.kept());

    run.commit({ group: 0, forgotten: ["k1"] });
    run.node.rows.close();
    query(run.directory, "UPDATE entries SET key = 'k0' WHERE epoch = 0");
    expect(refusalOf(() => keptIn(run.files()))).toContain("k0");
  });

  describe("is copied file by file", () => {
    /** Returns the outcomes of starts on copies whose files are from up to eight commits apart. */
    function outcomesOfCopies(run: LoadedNode, seed: number, copies: number): Set<string> {
      const random = createSeededRandom(seed);
      const states: Kept[] = [];
      const moments: Files[] = [];
      run.writeUntil(() => {
        states.push(run.model.kept());
        moments.push(run.files());
        return run.watched.counts.adopted === 4;
      });
      const outcomes = new Set<string>();
      for (let copy = 0; copy < copies; copy++) {
        const window = moments.slice(1 + randomBelow(random, moments.length - 9)).slice(0, 8);
        const names = new Set(window.flatMap(Object.keys));
        const copied = [...names].map((name) => [name, window[randomBelow(random, 8)]?.[name]]);
        try {
          const kept = keptIn(Object.fromEntries(copied.filter(([, bytes]) => bytes)));
          outcomes.add(states.some((it) => Bun.deepEquals(it, kept)) ? "prefix" : "wrong");
        } catch (error) {
          if (!(error instanceof StorageError)) throw error;
          outcomes.add(error.damage ?? error.message);
        }
      }
      return outcomes;
    }

    test("and the copy is a prefix or a mismatch", () => {
      using run = new LoadedNode();
      const outcomes = outcomesOfCopies(run, SEED, byTier({ quick: 40, all: 100, long: 1_500 }));
      expect(outcomes).toEqual(new Set(["prefix", "mismatch"]));
    });

    /** The log is copied when a file is begun, and everything else once that is adopted. */
    function withEarlierLog(run: LoadedNode): Files {
      run.reach("writing");
      const logs = Object.entries(run.files()).filter(([name]) => name.includes("log"));
      run.writeUntil(() => run.watched.counts.adopted === 2);
      return { ...run.files(), ...Object.fromEntries(logs) };
    }

    test("and a log that lacks a part of the file is refused", () => {
      using run = new LoadedNode();
      expect(refusalOf(() => keptIn(withEarlierLog(run)))).toContain("different points in time");
    });

    test("but not by a node that leaves the log's position out of the stamp", () => {
      using run = new LoadedNode();
      using _ = ORDERING_BUGS["leaves the log's position out of the stamp"](run.watched);
      expect(keptIn(withEarlierLog(run))).not.toEqual(run.model.kept());
    });
  });
});
