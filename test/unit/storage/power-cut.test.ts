/**
 * Syncs that fail, and power that goes at any moment: what was committed is there afterwards, and
 * the store opens. On a disk that is emulated beneath SQLite and all else that writes.
 */
import { afterAll, describe, expect, test } from "bun:test";
import fc from "fast-check";
import type { RecordChange } from "../../../src/api/controller-store.ts";
import type { GroupChange } from "../../../src/api/storage.ts";
import { openSqliteStorage } from "../../../src/storage/sqlite.ts";
import { openControllerStore } from "../../../src/storage/sqlite-controller.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/temporary-directory.ts";
import { Lives, type StoreKind } from "./emulated-disk/lives.ts";
import { interceptSystemCalls, type SystemCalls } from "./emulated-disk/system-calls.ts";
import {
  arbitraryChanges,
  arbitraryRecord,
  changeOf,
  entriesOf,
  keptBy,
  StorageModel,
} from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
/** Of which the disk is emulated now. */
let lives: { readonly disk: SystemCalls } | undefined;
const intercepted = interceptSystemCalls({
  wrote: (handle, position, length) => lives?.disk.wrote(handle, position, length),
  sync: (handle) => lives?.disk.sync(handle) ?? true,
});
if (typeof intercepted === "string") {
  process.stdout.write(`Skipped: no disk can be emulated here (${intercepted}).\n`);
}
afterAll(() => {
  if (typeof intercepted !== "string") intercepted();
});

/** The WAL is moved into the database every few commits, or hardly ever. */
const arbitraryWal = fc.constantFrom(8, 200);

const nodeStorage = (
  spanBytesMax: number,
  checkpointPages: number,
): StoreKind<readonly GroupChange[]> => ({
  open(directory) {
    const options = { directory, nodeId: "node", spanBytesMax, checkpointPages };
    const storage = openSqliteStorage(options);
    return {
      commit: (changes) => storage.commit(changes),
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

/** By name, in the order of the names. */
const controllerStore = (checkpointPages: number): StoreKind<readonly RecordChange[]> => ({
  open(directory) {
    const store = openControllerStore({ directory, nodeId: "controller", checkpointPages });
    const found = () => {
      const records = [...store.load()].map(({ kind, id, value }) => [`${kind} ${id}`, value]);
      return Object.fromEntries(records);
    };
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

/** What a node commits nearly always, which goes into its log. */
const arbitraryWrites = fc
  .record({ prefix: fc.constantFrom("a", "b", "c"), count: fc.nat(12), record: arbitraryRecord })
  .map(({ prefix, count, record }) => [{ ...changeOf(entriesOf(prefix, count)), record }]);

/** A group without a record shows nothing of what it has; so each has one. */
const arbitraryOthers = arbitraryChanges.map((changes) =>
  changes.map((change) => ({ ...changeOf([]), ...change })),
);

const arbitraryCommits = fc.array(
  fc.oneof({ weight: 4, arbitrary: arbitraryWrites }, { weight: 1, arbitrary: arbitraryOthers }),
  { minLength: 6, maxLength: 16 },
);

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

/** Whose syncs fail; "" is the directory. */
const FAILING: readonly (readonly [string, RegExp])[] = [
  ["of the log", /log/],
  ["of the WAL", /-wal$/],
  ["of the database", /\.db$/],
  ["of the directory", /^$/],
  ["of any kind", /^/],
];

/** Each begins with a number that is printed if it fails, and repeats it. */
function assertAll<Changes>(
  files: RegExp,
  commits: fc.Arbitrary<readonly Changes[]>,
  kind: fc.Arbitrary<StoreKind<Changes>>,
): void {
  let failures = 0;
  const share = fc.constantFrom(0.03, 0.1, 0.3);
  fc.assert(
    fc.property(commits, kind, share, fc.nat(), (all, each, share, seed) => {
      const now = new Lives({ kind: each, newDirectory, failing: { share, files }, seed });
      lives = now;
      try {
        now.run(all);
      } finally {
        lives = undefined;
      }
      failures += now.failures;
    }),
    { numRuns: Number(process.env.LIVES ?? 10), endOnFailure: true, includeErrorInReport: true },
  );
  expect(failures).toBeGreaterThan(0);
}

describe.if(typeof intercepted !== "string")("after failed syncs and a power cut", () => {
  for (const [which, files] of FAILING) {
    test(`${which}, a node has all that it had committed`, () => {
      // With 0 nothing is logged, and there is no sync of a log.
      const spans = which === "of the log" ? [4_000, 16_000] : [0, 4_000, 16_000];
      const nodes = fc.tuple(fc.constantFrom(...spans), arbitraryWal);
      const kinds = nodes.map(([span, pages]) => nodeStorage(span, pages));
      assertAll(files, arbitraryCommits, kinds);
    });
  }

  test("of any kind, a controller has all that it had decided", () => {
    assertAll(/^/, arbitraryRecords, arbitraryWal.map(controllerStore));
  });
});
