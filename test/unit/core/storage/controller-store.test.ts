import { describe, expect, test } from "bun:test";
import { truncateSync } from "node:fs";
import type { RecordChange, StoredRecord } from "#core/contracts/interfaces/controller-store.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { levelRecord } from "#core/controller/records.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byName, testControllerStore } from "./controller-contract.ts";
import { copyTo, databaseIn, query } from "./node-files.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

const open = (directory: string) => openControllerStore({ directory, nodeId: "controller" });

function loadFrom(directory: string): StoredRecord[] {
  const store = open(directory);
  try {
    return [...store.load()];
  } finally {
    store.close();
  }
}

const keptIn = (directory: string) => Object.keys(byName(loadFrom(directory))).sort();

const worker = (id: string, slot: number): RecordChange => ({
  kind: "worker",
  id,
  value: { slot, address: `http://${id}:5000` },
});

describe("the file", () => {
  testControllerStore(() => {
    const directory = newDirectory();
    const store = open(directory);
    const reload = () => {
      store.close();
      return loadFrom(directory);
    };
    return { commit: (changes) => store.commit(changes), reload };
  });

  test("holds exactly what was committed after a crash", () => {
    const directory = newDirectory();
    const store = open(directory);
    store.commit([worker("w1", 0)]);
    const circular: { self?: unknown } = {};
    circular.self = circular;
    const half: RecordChange[] = [worker("w2", 1), { kind: "worker", id: "w3", value: circular }];
    expect(() => store.commit(half)).toThrow();
    const crashed = copyTo(newDirectory(), directory);
    expect(keptIn(crashed)).toEqual(["worker w1"]);
    store.commit([worker("w2", 1)]);
    store.close();
    expect(keptIn(directory)).toEqual(["worker w1", "worker w2"]);
  });

  test("refuses a whole commit when it is full, and accepts it once there is space", () => {
    const directory = newDirectory();
    const store = openControllerStore({ directory, nodeId: "controller", pagesMax: 20 });
    const large = "x".repeat(200_000);
    const changes: RecordChange[] = [worker("w1", 0), { kind: "event", id: "1", value: large }];
    expect(() => store.commit(changes)).toThrow(StorageError);
    expect(() => store.commit(changes)).toThrow(
      /The disk that holds .* is full .*; free some space\./,
    );
    expect([...store.load()]).toEqual([]);
    store.commit([worker("w1", 0)]);
    store.close();
    expect(keptIn(directory)).toHaveLength(1);
  });
});

test("a file has the version of 1.0.0-rc.3 until feature level 9, and keeps its records", () => {
  const directory = newDirectory();
  const versionAfter = (...changes: RecordChange[]) => {
    const store = open(directory);
    store.commit(changes);
    store.close();
    return query(directory, "PRAGMA user_version")[0];
  };
  expect([versionAfter(), versionAfter(worker("w1", 0), levelRecord(8))]).toEqual([10, 10]);
  query(directory, "PRAGMA user_version = 1");
  expect(versionAfter(worker("w2", 1))).toBe(10);
  expect([versionAfter(levelRecord(9)), versionAfter(worker("w3", 2))]).toEqual([11, 11]);
  expect(keptIn(directory)).toHaveLength(4);
});

const RECOVERY_ADVICE = "restore the latest copy of its directory";

/** Ways to damage a directory that has a few records, and the expected messages. */
const REFUSED: readonly (readonly [string, (directory: string) => void, string])[] = [
  [
    "a manually edited record",
    (directory) =>
      query(directory, "UPDATE records SET value = replace(value, '5000', '5001') WHERE id = 'w2'"),
    `is damaged (the worker w2 failed verification); ${RECOVERY_ADVICE}`,
  ],
  ["a truncated file", (directory) => truncateSync(databaseIn(directory), 4_096), `is damaged (`],
  [
    "an empty file",
    (directory) => truncateSync(databaseIn(directory), 0),
    `is empty, so it was truncated or replaced; ${RECOVERY_ADVICE}`,
  ],
];

describe("a controller does not start", () => {
  for (const [what, damage, sentence] of REFUSED) {
    test(`with ${what}`, () => {
      const directory = newDirectory();
      const store = open(directory);
      store.commit([worker("w1", 0), worker("w2", 1)]);
      store.close();
      damage(directory);
      expect(() => keptIn(directory)).toThrow(StorageError);
      expect(() => keptIn(directory)).toThrow(sentence);
    });
  }

  test("in a node's directory, nor a node in a controller's", () => {
    const ofNode = newDirectory();
    openSqliteStorage({ directory: ofNode, nodeId: "node" }).close();
    expect(() => open(ofNode)).toThrow(
      "is the database of a node, but this is a controller; choose another DATA_DIR.",
    );
    const ofController = newDirectory();
    open(ofController).close();
    expect(() => openSqliteStorage({ directory: ofController, nodeId: "node" })).toThrow(
      "is the database of a controller, but this is a node; choose another DATA_DIR.",
    );
  });

  test("in a directory that another controller is using", () => {
    const directory = newDirectory();
    const store = open(directory);
    expect(() => open(directory)).toThrow(/is in use by the node controller \(process \d+\)/);
    store.close();
    expect(keptIn(directory)).toEqual([]);
  });
});
