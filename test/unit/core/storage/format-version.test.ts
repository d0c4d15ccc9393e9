/**
 * A file stays readable by release 0.1 until it holds data that this release would misread.
 */
import { Database } from "bun:sqlite";
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { GroupChange } from "#core/contracts/storage.ts";
import type { Entry } from "#core/entries/entry.ts";
import { METADATA_KEY, metadataToValue } from "#core/entries/group-metadata.ts";
import { QUORUM_KEY, quorumToValue, stableQuorum } from "#core/entries/quorum-entry.ts";
import { versionOf } from "#core/storage/schema.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/temporary-directory.ts";
import { copyTo, keptIn, open, openModeled, remove } from "./node-files.ts";
import { changeOf, entriesOf } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

/** The file's format version as any SQLite reads it, including its WAL. */
function versionIn(directory: string): number {
  using database = new Database(join(directory, "kvnode.db"));
  return versionOf(database);
}

const entry = (key: string, value: string | undefined, sequence: number, epoch = 1.5): Entry => {
  return { key, value, epoch, sequence };
};

/** Entries that release 0.1 also writes. */
const KNOWN: readonly (readonly [string, readonly Entry[]])[] = [
  ["plain values and tombstones", [entry("a", '"\\u0001"', 1), entry("b", undefined, 2)]],
  ["a quorum", [entry(QUORUM_KEY, quorumToValue(stableQuorum(1)), 1)]],
  ["manually inserted entries", [entry("a", "1", 1, 0), entry("b", "2", 1, 0)]],
  ["one sequence number in two epochs", [entry("a", "1", 1, 1), entry("b", "2", 1, 2)]],
];

const NEW_ENTRIES: readonly (readonly [string, readonly Entry[]])[] = [
  ["a batch", [entry("a", "1", 7), entry("b", "2", 7)]],
  ["a value with a TTL", [{ ...entry("a", "1", 7), expiresAtMs: 5 }]],
  ["an internal key", [entry(METADATA_KEY, metadataToValue({ clockMs: 1, forgottenMs: 0 }), 7)]],
];

describe("a file stays at version 2", () => {
  for (const [what, entries] of KNOWN) {
    test(`with ${what}`, () => {
      const directory = newDirectory();
      const storage = open(directory);
      storage.commit([{ ...changeOf([], 1), incoming: entries, adopt: true }]);
      storage.commit([changeOf(entries, 2)]);
      storage.close();
      open(directory).close();
      expect(versionIn(directory)).toBe(2);
    });
  }
});

describe("a file becomes version 3 in the same transaction", () => {
  const ways: readonly (readonly [string, (entries: readonly Entry[]) => GroupChange])[] = [
    ["among others", (entries) => changeOf([entry("x", "0", 6), ...entries], 8)],
    ["in a catch-up page", (incoming) => ({ ...changeOf([], 0), incoming })],
  ];
  for (const [what, entries] of NEW_ENTRIES) {
    for (const [how, changeFor] of ways) {
      test(`as ${what}, ${how}`, () => {
        const directory = newDirectory();
        const { storage, model, commit } = openModeled(directory);
        const before = [changeOf(entriesOf("k", 5), 5)];
        const newEntry = [changeFor(entries)];
        const after = [changeOf(entriesOf("l", 5), 9)];
        for (const [changes, version] of [
          [before, 2],
          [newEntry, 3],
          [after, 3],
        ] as const) {
          commit(...changes);
          // This is the state that kill -9 leaves.
          const killed = copyTo(newDirectory(), directory);
          expect(versionIn(copyTo(newDirectory(), killed))).toBe(version);
          expect(keptIn(killed)).toEqual(model.kept());
          expect(versionIn(killed)).toBe(version);
          remove(killed);
        }
        storage.close();
        expect(versionIn(directory)).toBe(3);
      });
    }
  }

  test("but not until that transaction succeeds", () => {
    const directory = newDirectory();
    const storage = openSqliteStorage({ directory, nodeId: "node", pagesMax: 40 });
    storage.commit([changeOf(entriesOf("k", 5), 5)]);
    const [[, batch]] = NEW_ENTRIES as [(typeof NEW_ENTRIES)[0]];
    const tooMuch = [...batch, entry("large", JSON.stringify("x".repeat(1_000_000)), 8)];
    expect(() => storage.commit([changeOf(tooMuch, 8)])).toThrow("full");
    expect(versionIn(copyTo(newDirectory(), directory))).toBe(2);
    storage.commit([changeOf(batch, 7)]);
    expect(versionIn(copyTo(newDirectory(), directory))).toBe(3);
    storage.close();
  });
});
