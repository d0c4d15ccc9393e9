/** Directories whose files come from different times or runs, and damage that looks like that. */
import { describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { randomBelow } from "#base/random.ts";
import { type Damage, levelChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import { emptyRecord } from "#core/contracts/protocol/group-record.ts";
import { openSqliteStorage, openSqliteStorageInSteps } from "#core/storage/sqlite.ts";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import { storedMembers } from "#core/storage/startup/stored-members.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { hasLinux } from "../../../support/runner/needs.ts";
import { SEED } from "../../../support/runner/seed.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { compact, EAGER, filesOf, hasLog, keptIn, query, refusalOf, remove } from "./node-files.ts";
import { NodeWithFiles } from "./node-with-files.ts";
import { changeOf, entriesOf, type Kept, keptBy, StorageModel } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const random = createSeededRandom(SEED);
const CASES = byTier({ quick: 40, all: 100, long: 1_500 });
const NAMES = filesOf("");

/** By name. */
type Files = Record<string, Buffer | undefined>;

function pack(directory: string): Files {
  const names = readdirSync(directory).filter((name) => name !== "kvnode.lock");
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name))]));
}

/** The default path has characters that a URL must escape. */
function unpack(files: Files, directory = join(newDirectory(), "a %41?#é")): string {
  mkdirSync(directory, { recursive: true });
  for (const [name, bytes] of Object.entries(files)) {
    if (bytes !== undefined) writeFileSync(join(directory, name), bytes);
  }
  return directory;
}

/** Runs a node on these files. `killed` and `states` have an element for each of its commits. */
function run(from: Files, commits: number, spanBytesMax = 6_000) {
  const directory = unpack(from);
  const limits = { spanBytesMax, checkpointPages: 16, ...EAGER };
  const storage = openSqliteStorage({ directory, nodeId: "node", ...limits });
  const model = new StorageModel();
  const killed: Files[] = [];
  const states: Kept[] = [];
  for (let commit = 1; commit <= commits; commit++) {
    const entries = entriesOf(`${randomBelow(random, 12)}-`, 8, 1 + randomBelow(random, 1e6));
    const changes = [changeOf(entries, commit), levelChange(7)];
    storage.commit(changes);
    model.commit(changes);
    // Each pass empties the WAL, and every other one rewrites the file.
    if (commit % 20 === 0) compact(storage, commit % 40 === 0 ? 0 : undefined);
    killed.push(pack(directory));
    states.push(model.kept());
  }
  storage.close();
  return { killed, states, stopped: pack(directory) };
}

/** Starts a single node. */
function start(directory: string): { kept?: Kept; damage?: Damage | undefined; aside: string[] } {
  let aside: string[] = [];
  const onStrayFiles = (paths: readonly string[]) => (aside = paths.map((it) => basename(it)));
  try {
    const storage = openSqliteStorage({ directory, nodeId: "node", isSingle: true, onStrayFiles });
    using _ = { [Symbol.dispose]: () => storage.close() };
    return { kept: keptBy(storage.load()), aside };
  } catch (error) {
    if (!(error instanceof StorageError)) throw error;
    expect(error.message).toStartWith(error.damage ? `${error.problem}; ` : error.problem);
    return { damage: error.damage, aside };
  }
}

function withoutStamp(files: Files): Files {
  const directory = unpack(files);
  query(directory, "DROP TABLE stamp");
  return pack(directory);
}

function flipped(files: Files, name: string, at: number, bit = randomBelow(random, 8)): Files {
  const bytes = Buffer.from(files[name] as Buffer);
  bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at);
  return { ...files, [name]: bytes };
}

describe("an archive of a stopped node", () => {
  const ASIDE = ["kvnode.log-0.stray", "kvnode.log-1.stray", "kvnode.db-wal.stray"];

  test("replaces the data of a killed single node", () => {
    const older = run({}, 3).stopped;
    const stamped = run(older, 3).stopped;
    const foreign = run({}, 5).stopped;
    for (const origin of [stamped, withoutStamp(stamped)]) {
      const { killed, stopped: later } = run(origin, 20);
      for (const archive of [origin, older, later, foreign, withoutStamp(foreign)]) {
        const kept = keptIn(unpack(archive));
        for (const used of [killed[0], killed[10], killed[19]]) {
          // That WAL is empty, and the later database has checkpointed that very log.
          const aside = archive === later && used === killed[19] ? [] : ASIDE;
          expect(start(unpack({ ...used, ...archive }))).toEqual({ kept, aside });
        }
      }
    }
  });

  test("is restored after a crash between two moves, and one set of files is kept", () => {
    const archive = run({}, 3).stopped;
    const directory = unpack(archive);
    const kept = keptIn(directory);
    const used = run(archive, 10).killed[9];
    for (const moved of [[], ["kvnode.log-0"], ["kvnode.log-0", "kvnode.log-1"]]) {
      unpack({ ...used, ...archive }, directory);
      for (const name of moved) rmSync(join(directory, name));
      expect(start(directory).kept).toEqual(kept);
      expect(pack(directory)).toContainAllKeys([...Object.keys(archive), ...ASIDE]);
    }
  });

  test("is refused by a member, and no reader applies the WAL", async () => {
    const archive = run({}, 3).stopped;
    const files = { ...run(archive, 10).killed[9], ...archive };
    const directory = unpack(files);
    expect(refusalOf(() => keptIn(directory))).toContain("restored over the files of another run");
    const skip = async () => {};
    const { signal } = new AbortController();
    const opening = { signal, unshare: skip, migrate: skip, replay: skip };
    const inSteps = openSqliteStorageInSteps({ directory, nodeId: "node" }, opening);
    await expect(inSteps).rejects.toMatchObject({ damage: "mismatch" });
    storedMembers(directory);
    expect(pack(directory)).toEqual(files);
  });

  test.each([1, 2])("is restored only by a node without peers (%d in a block file)", (length) => {
    const members = Array.from({ length }, (_, slot) => {
      return { slot, address: `http://n${slot}:1`, name: `n${slot}`, role: "voter" };
    });
    const former = { formerAddresses: [], formerNames: [], incarnationRecords: [] };
    const membership = { revision: 1, members, nextSlot: length, defaultQuorum: true, ...former };
    const value = JSON.stringify({ writes: 0, takeovers: 0, target: 0, membership });
    const incoming = [...entriesOf("k", 9), { key: "", value, epoch: 1, sequence: 20 }];
    const directory = unpack({});
    const node = new NodeWithFiles(directory);
    node.commit(levelChange(7), { ...changeOf([]), incoming, inFile: true, adopt: true });
    node.rows.close();
    const archive = pack(directory);
    const { damage } = start(unpack({ ...run({}, 10).killed[9], ...archive }));
    expect(damage).toBe(length > 1 ? "mismatch" : undefined);
  });

  test("replaces the data of a killed controller", () => {
    const directory = newDirectory();
    const open = () => openControllerStore({ directory, nodeId: "controller", onStrayFiles() {} });
    const decide = (value: string) => {
      const store = open();
      store.commit([{ kind: "worker", id: "1", value }]);
      const killed = pack(directory);
      store.close();
      return { killed, stopped: pack(directory) };
    };
    const archive = decide("archived").stopped;
    unpack({ ...decide("later").killed, ...archive }, directory);
    const store = open();
    expect(store.load()).toMatchObject([{ value: "archived" }]);
    store.close();
  });
});

/** On macOS, SQLite checkpoints by itself, and too rarely for a mismatch without a log. */
const SPANS = hasLinux("frequent checkpoints") ? [6_000, 0] : [6_000];

test.each(SPANS)("a live copy is a prefix or a mismatch, with spans of %d bytes", (span) => {
  const { killed, states, stopped } = run({}, 60, span);
  const used = run(stopped, 10, span).killed[9];
  const outcomes = new Set<string>();
  for (let copy = 0; copy < CASES; copy++) {
    const duration = 2 + randomBelow(random, 12);
    const begin = randomBelow(random, killed.length - duration);
    const copied = NAMES.map((it) => [it, killed[begin + randomBelow(random, duration)]?.[it]]);
    const directory = unpack(Object.fromEntries(copied), unpack(copy % 2 ? {} : { ...used }));
    const { kept, damage } = start(directory);
    if (kept === undefined) expect(damage).toBe("mismatch");
    else expect(states).toContainEqual(kept);
    outcomes.add(damage ?? "prefix");
    remove(directory);
  }
  expect(outcomes).toEqual(new Set(["prefix", "mismatch"]));
});

test.if(hasLog())(
  "a database that changed while it was copied, after its log, is refused",
  async () => {
    const directory = newDirectory();
    const storage = openSqliteStorage({ directory, nodeId: "node", ...EAGER });
    const record = { ...emptyRecord("memory"), led: 1, promised: 1 };
    const overwrite = (keys: number, sequence: number) => {
      const entries = entriesOf("k", keys).map((entry) => ({ ...entry, sequence }));
      storage.commit([{ group: 0, entries, record }, levelChange(7)]);
    };
    // Put the milestone's page before the rows, because it would show the later stop by itself.
    await storage.milestones.pass();
    overwrite(1_500, 2);
    compact(storage);
    overwrite(1, 3);
    const early = pack(directory);
    overwrite(1_500, 4);
    storage.close();
    expect(start(unpack(early)).kept?.[0]?.entries).toHaveLength(1_500);
    const spliced = Buffer.from(pack(directory)["kvnode.db"] as Buffer);
    early["kvnode.db"]?.copy(spliced, 0, 0, spliced.length - 5 * 4_096);
    expect(start(unpack({ ...early, "kvnode.db": spliced })).damage).toBe("corrupt");
  },
);

describe("a flipped bit is no mismatch", () => {
  test("in any file of a killed node, also at the second start", () => {
    const { killed } = run(run({}, 3).stopped, 45);
    let refusals = 0;
    for (let flip = 0; flip < CASES; flip++) {
      const files = killed[randomBelow(random, killed.length)] as Files;
      const name = NAMES[flip % NAMES.length] as string;
      const usedBytes = (files[name] as Buffer).findLastIndex((byte) => byte !== 0) + 1;
      if (usedBytes === 0) continue;
      // Every third flip hits the headers.
      const at = randomBelow(random, flip % 3 === 0 ? 120 : usedBytes);
      const directory = unpack(flipped(files, name, at));
      for (const { damage, aside } of [start(directory), start(directory)]) {
        expect(damage).not.toBe("mismatch");
        expect(aside).toEqual([]);
        if (damage === "corrupt") refusals += 1;
      }
      remove(directory);
    }
    expect(refusals).toBeGreaterThan(0);
  });

  test("if it hides the table of the stamp", () => {
    const SCHEMA_ROW_COUNT_AT = 104;
    const files = run(withoutStamp(run({}, 3).stopped), 20).killed[19] as Files;
    for (const bit of [0, 1, 2]) {
      const directory = unpack(flipped(files, "kvnode.db", SCHEMA_ROW_COUNT_AT, bit));
      expect(start(directory)).toEqual({ damage: "corrupt", aside: [] });
    }
  });

  test.if(hasLog())("in the record that releases a block file", () => {
    const used = newDirectory();
    using node = new NodeWithFiles(used);
    node.commit(levelChange(7));
    node.commit({ ...changeOf([]), incoming: entriesOf("a", 20), inFile: true, adopt: true });
    const early = { ...pack(used), "kvnode.snapshot-1": undefined };
    node.writeRows(1_000);
    const load = (directory: string) => () => {
      using started = new NodeWithFiles(directory);
      started.load();
    };
    expect(load(unpack(early))).toThrow(expect.objectContaining({ damage: "mismatch" }));
    const loadFlipped = load(unpack(flipped(pack(used), "kvnode.log-1", 60)));
    for (let attempt = 0; attempt < 2; attempt++) {
      expect(loadFlipped).toThrow(expect.objectContaining({ damage: "corrupt" }));
    }
  });

  test("and a torn record is forgotten at the next commit", () => {
    const directory = unpack(flipped(run({}, 2).killed[1] as Files, "kvnode.log-0", 60));
    using node = new NodeWithFiles(directory);
    expect(existsSync(join(directory, "kvnode.torn"))).toBe(true);
    node.commit(changeOf([]));
    expect(existsSync(join(directory, "kvnode.torn"))).toBe(false);
  });
});
