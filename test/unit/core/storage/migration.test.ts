/** A start converts a directory of any earlier format, or leaves it as it was. */
import { describe, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { GroupChange } from "#core/contracts/interfaces/storage.ts";
import { NEW_ORIGIN_MS } from "#core/contracts/protocol/clock-reading.ts";
import { toBlock } from "#core/entries/formats/entry-block.ts";
import { METADATA_KEY, metadataToValue } from "#core/entries/group/group-metadata.ts";
import { QUORUM_KEY, quorumToValue, stableQuorum } from "#core/entries/group/quorum-entry.ts";
import type { MigrationOptions } from "#core/storage/migrations/node-file.ts";
import { openSqliteStorageInSteps } from "#core/storage/sqlite.ts";
import { copyDirectory } from "../../../support/data/directories.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { FULL_SUITE } from "../../../support/runner/tier.ts";
import {
  at,
  built,
  expectWhole,
  filesIn,
  formatOf,
  NEW_FORMAT,
  OLD,
  type Old,
  ORIGIN_MS,
  recordAt,
  SHIFT_MS,
  singleChange,
  start,
  timedAt,
  UNIX,
} from "./migration-cases.ts";
import { databaseIn, hasLog, open, query, refusalOf } from "./node-files.ts";
import { NodeWithFiles } from "./node-with-files.ts";
import { createOldFile, runOldNode } from "./old-directories.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
test("a new directory has today's format before its first commit", () => {
  const directory = newDirectory();
  open(directory).close();
  expect(formatOf(directory)).toEqual(NEW_FORMAT);
});

describe.if(hasLog()).each(Object.entries(OLD))("%s", (_name, old) => {
  test("is converted once, and the log says so", () => {
    const directory = built(newDirectory(), old);
    const events: string[] = [];
    const note = (event: string) => events.push(event);
    const options = { ...old.options, logger: { info: note, warn: note } };
    for (let run = 0; run < 2; run++) start(directory, options);
    expect(events).toEqual(["storage.migrating", "storage.migrated"]);
    expectWhole(directory, old);
  });

  test.if(FULL_SUITE)("is whole after a stop or a kill at each step", async () => {
    const original = built(newDirectory(), old);
    for (let last = 0, isDone = false; !isDone; last++) {
      const [directory, killed] = [copyDirectory(original, newDirectory()), newDirectory()];
      const migrate = async (steps: Iterable<unknown>) => {
        let count = 0;
        for (const _ of steps) {
          if (count++ < last) continue;
          copyDirectory(directory, killed);
          throw new Error("stopped");
        }
        isDone = true;
        throw new Error("stopped");
      };
      const opening = {
        signal: new AbortController().signal,
        migrate,
        replay: migrate,
        unshare: migrate,
      };
      const options = { directory, nodeId: "node", ...old.options };
      await expect(openSqliteStorageInSteps(options, opening)).rejects.toThrow("stopped");
      const [version] = formatOf(directory) as [number];
      if (version <= 9) {
        const times = "SELECT count(*) FROM groups WHERE record ->> '$.clock.clockMs' > 500";
        expect(query(directory, times)).toEqual([0]);
      }
      // Any kind of node completes a shift that has begun.
      const completing = version > 9 ? { ...old, options: {} } : old;
      expectWhole(directory, completing);
      if (!isDone) expectWhole(killed, completing);
    }
  });
});

test("the rows of release 1.0.0-rc.2 stay in place, even those of its redis-server", () => {
  const directory = built(newDirectory(), { build: (it) => createOldFile(it, 8, []) });
  const change = { group: 0, entries: timedAt(SHIFT_MS), record: recordAt(SHIFT_MS) };
  runOldNode(directory, [[change]], "stop");
  const before = readFileSync(databaseIn(directory));
  start(directory, UNIX);
  const after = readFileSync(databaseIn(directory));
  const pages = Array.from({ length: before.length / 4_096 }, (_, page) => page * 4_096);
  const changed = pages.filter((from) =>
    after.compare(before, from, from + 4_096, from, from + 4_096),
  );
  expect([pages.length > 30, changed.length < 5]).toEqual([true, true]);
});

test.if(hasLog()).each([8, 9])("version %d keeps later removals from its block file", (version) => {
  const directory = built(newDirectory(), { build: (it) => createOldFile(it, version, []) });
  const entries = entriesOf("k", 5);
  const adoption = { ...changeOf([]), blocks: [toBlock(entries)], adopt: true };
  runOldNode(directory, [[adoption], [{ group: 0, forgotten: ["k0"] }]], "stop");
  for (const removed of [1, 2, 3]) {
    using node = new NodeWithFiles(directory);
    expect(node.load()[0]?.entries).toEqual(entries.slice(removed));
    expect(node.files.adopted.size).toBe(1);
    node.commit({ group: 0, forgotten: [`k${removed}`] });
  }
  expect(formatOf(directory)).toEqual(NEW_FORMAT);
});

describe("the old clock", () => {
  function clockAfter(changes: GroupChange[], options: MigrationOptions = UNIX) {
    const directory = built(newDirectory(), { build: (it) => createOldFile(it, 7, []) });
    runOldNode(directory, [[singleChange(timedAt(0))], changes], "stop");
    using node = new NodeWithFiles(directory, options);
    const [{ entries } = { entries: [] }] = node.load();
    return (entries.find(({ key }) => key === "session0")?.expiresAtMs ?? 0) - 9_000;
  }

  test("stays in a node that has or had a peer, or is no redis-server", () => {
    const identity = { groupId: "group", members: ["http://a:1", "http://b:1"], firstQuorum: 1 };
    expect(clockAfter([{ group: 0, record: { ...recordAt(0), identity } }])).toBe(0);
    const members = [{ slot: 0, address: "http://a:1", name: "a", role: "voter" } as const];
    const history = { formerAddresses: [], formerNames: ["b"], incarnationRecords: [] };
    const membership = { revision: 2, members, nextSlot: 2, defaultQuorum: true, ...history };
    const value = quorumToValue({ ...stableQuorum(0), membership });
    expect(clockAfter([singleChange([{ key: QUORUM_KEY, value, ...at(1) }])])).toBe(0);
    expect(clockAfter([], { isSingle: true })).toBe(0);
  });

  test("has the origin of the last save, if the reading is within 10 ms of it", () => {
    const withSaved = (ms: number) =>
      clockAfter([], { unixClock: { savedOriginMs: ORIGIN_MS + ms } });
    expect([withSaved(10), withSaved(11)]).toEqual([SHIFT_MS + 10, SHIFT_MS]);
  });

  test.each([
    ["there is no reading", undefined],
    ["the reading is from a clock that was ahead", { epoch: 2, clockMs: 1, timeOfDayMs: 9e12 }],
  ])("continues from the present if %s", (_what, clock) => {
    const metadata = { key: METADATA_KEY, value: metadataToValue({ clockMs: 500 }), ...at(9) };
    const beforeMs = Date.now();
    const shiftMs = clockAfter([
      { group: 0, entries: [metadata], record: { ...recordAt(0), clock } },
    ]);
    expect(NEW_ORIGIN_MS + shiftMs + 500).toBeWithin(beforeMs, Date.now() + 1);
  });
});

describe.if(hasLog())("a refused directory is left as it was", () => {
  const edit = (sql: string) => (directory: string) => void query(directory, sql);
  const flip = (name: string, position: number) => (directory: string) => {
    const bytes = readFileSync(join(directory, name));
    bytes.writeUInt8(bytes.readUInt8(position) ^ 1, position);
    writeFileSync(join(directory, name), bytes);
  };
  const [SEALED_ONLY, SEALED_KILLED, , MIXED, WITH_FILE, SINGLE] = Object.values(OLD);

  test.each<[string, Old | undefined, (directory: string) => void, string]>([
    [
      "a sealed value",
      SEALED_ONLY,
      edit("UPDATE entries SET value = '2' WHERE key = 'k999'"),
      "k999",
    ],
    ["a sealed row's side", MIXED, edit("UPDATE sealed_entries SET side = 9"), "on side 9"],
    ["a body", SINGLE, edit("UPDATE entries SET body = x'010032' WHERE key = 'hash'"), "hash"],
    ["a row's side", SINGLE, edit("UPDATE entries SET side = 9"), "on side 9"],
    ["a record", SINGLE, edit("UPDATE groups SET checksum = 1"), "the record of group 0"],
    ["an old log", SEALED_KILLED, flip("kvnode.log-0", 40), "the log failed"],
    ["a missing log", MIXED, (it) => rmSync(join(it, "kvnode.log-1")), "is missing"],
    ["a block file", WITH_FILE, flip("kvnode.snapshot-1", 100), "kvnode.snapshot-1"],
    ["a newer version", SINGLE, edit("PRAGMA user_version = 12"), "a newer kvnode"],
  ])("with %s", async (_what, old, damage, sentence) => {
    const directory = built(newDirectory(), old as Old);
    damage(directory);
    writeFileSync(join(directory, "kvnode.image"), "a cache");
    const before = filesIn(directory);
    expect(refusalOf(() => start(directory))).toContain(sentence);
    const run = async (steps: Iterable<unknown>) => void Array.from(steps);
    const opening = {
      signal: new AbortController().signal,
      migrate: run,
      replay: run,
      unshare: run,
    };
    const inSteps = openSqliteStorageInSteps({ directory, nodeId: "node" }, opening);
    await expect(inSteps).rejects.toThrow(sentence);
    expect(filesIn(directory)).toEqual(before);
  });
});
