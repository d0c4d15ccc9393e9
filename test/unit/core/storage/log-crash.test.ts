/**
 * Recovery of the commit log after a crash or disk fault, and from files copied at different times.
 */
import { expect, spyOn, test } from "bun:test";
import { copyFileSync, existsSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import * as fc from "fast-check";
import { levelChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import { BLOCK_BYTES, DirectFile } from "#core/storage/disk/direct-file.ts";
import { openSqliteStorageInSteps } from "#core/storage/sqlite.ts";
import { forAll } from "../../../support/runner/for-all.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier, cases } from "../../../support/runner/tier.ts";
import { commitAll, copyTo, hasLog, keptIn, logsIn, open, remove, SPANS } from "./node-files.ts";
import { changeOf, entriesOf, type Kept, StorageModel } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const copyOf = (directory: string) => copyTo(newDirectory(), directory);

/** Whether each commit goes to the log or directly to the tables. */
const arbitraryWays = fc.array(fc.constantFrom(true, true, false), {
  minLength: 1,
  maxLength: 14,
});

test("a database older than its log is refused, or recovers all logged commits", async () => {
  let refused = 0;
  await fc.assert(
    fc.property(arbitraryWays, fc.constantFrom(...SPANS), (ways, span) => {
      const directory = newDirectory();
      const commits = ways.map((logged, at) => [
        logged
          ? changeOf(entriesOf(`k${at}-`, 1 + (at % 3)), at)
          : { ...changeOf([], at), group: 1, incoming: entriesOf("i", 1) },
      ]);
      const older: string[] = [];
      let states: Kept[] = [];
      let known = "";
      const look = (kept: Kept) => {
        const logs = logsIn(directory).filter((log) => existsSync(log));
        const now = String(Bun.hash(Buffer.concat(logs.map((log) => readFileSync(log)))));
        // Commits that went directly to the tables since then are not in the log.
        states = now === known ? [...states, kept] : [kept];
        known = now;
        older.push(copyOf(directory));
        for (const before of older.filter((each) => existsSync(logsIn(each)[0] ?? ""))) {
          const copy = copyOf(before);
          for (const log of logs) copyFileSync(log, join(copy, basename(log)));
          try {
            expect(states).toContainEqual(keptIn(copy));
          } catch (error) {
            if (!(error instanceof StorageError)) throw error;
            refused += 1;
          }
          remove(copy);
        }
      };
      commitAll(directory, commits, look, span);
      for (const each of [directory, ...older]) remove(each);
    }),
    { numRuns: byTier({ quick: 6, all: 20 }) },
  );
  expect(refused).toBeGreaterThan(0);
});

/**
 * Creates a directory in which every commit after the first is only in the log, half of them from
 * before the migration. Also returns the state after each commit.
 */
function leaveLog(commits: number): { readonly directory: string; readonly states: Kept[] } {
  const used = newDirectory();
  const storage = open(used);
  const model = new StorageModel();
  const states: Kept[] = [];
  for (let commit = 0; commit < commits; commit++) {
    const changes = [changeOf(entriesOf(`k${commit}-`, commit + 1), commit)];
    if (commit === commits / 2) changes.push(levelChange(4));
    storage.commit(changes);
    model.commit(changes);
    states.push(model.kept());
  }
  const directory = copyOf(used);
  storage.close();
  return { directory, states };
}

/** The number of bytes written to the log's first file. */
function usedLogBytes(directory: string): number {
  const bytes = readFileSync(logsIn(directory)[0] ?? "");
  return bytes.findLastIndex((byte) => byte !== 0) + 1;
}

test.if(hasLog())("a truncated log holds all complete commits before the cut", () => {
  const { directory, states } = leaveLog(6);
  const bytes = usedLogBytes(directory);
  let last = 0;
  const step = Math.ceil(bytes / 40);
  for (let cut = 0; cut <= bytes + step + BLOCK_BYTES; cut += step) {
    const copy = copyOf(directory);
    truncateSync(logsIn(copy)[0] ?? "", cut);
    const kept = keptIn(copy);
    const state = states.findIndex((each) => Bun.deepEquals(each, kept));
    expect(state).toBeGreaterThanOrEqual(last);
    last = state;
    remove(copy);
  }
  expect(last).toBe(states.length - 1);
});

test.if(hasLog())(
  "an interrupted recovery leaves no part of a commit that is not on disk",
  async () => {
    const used = newDirectory();
    const storage = open(used);
    for (const prefix of ["a", "b"]) storage.commit([changeOf(entriesOf(prefix, 3))]);
    const onDisk = copyOf(used);
    storage.commit([changeOf(entriesOf("c", 300), 1)]);
    const cached = copyOf(used);
    storage.close();

    const interrupted: string[] = [];
    const recovered = await openSqliteStorageInSteps(
      { directory: cached, nodeId: "node" },
      {
        signal: new AbortController().signal,
        async unshare() {},
        async migrate() {},
        async replay(steps) {
          for (const _ of steps) interrupted.push(copyOf(cached));
        },
      },
    );
    recovered.close();

    const expected = keptIn(copyOf(onDisk));
    expect(interrupted.length).toBeGreaterThan(2);
    for (const directory of interrupted) {
      for (const log of logsIn(onDisk)) copyFileSync(log, join(directory, basename(log)));
      expect(keptIn(directory)).toEqual(expected);
    }
  },
);

interface Block {
  readonly file: number;
  readonly start: number;
  readonly bytes: Buffer;
}

/** The blocks of the log that a write has changed. */
function changedBlocks(before: string, after: string): Block[] {
  return logsIn(before).flatMap((path, file) => {
    const old = readFileSync(path);
    const now = readFileSync(logsIn(after)[file] ?? "");
    const starts = Array.from({ length: now.length / BLOCK_BYTES }, (_, at) => at * BLOCK_BYTES);
    return starts
      .map((start) => ({ file, start, bytes: now.subarray(start, start + BLOCK_BYTES) }))
      .filter(({ start, bytes }) => !bytes.equals(old.subarray(start, start + BLOCK_BYTES)));
  });
}

/** Simulates a crash in which only these blocks of a write reached the disk. */
function tornCopy(before: string, blocks: readonly Block[]): string {
  const copy = copyOf(before);
  for (const { file, start, bytes } of blocks) {
    const path = logsIn(copy)[file] ?? "";
    const torn = readFileSync(path);
    bytes.copy(torn, start);
    writeFileSync(path, torn);
  }
  return copy;
}

test.if(hasLog())("a partly written record is ignored", () => {
  const { write } = DirectFile.prototype;
  let torn = 0;
  for (const span of SPANS) {
    const directory = newDirectory();
    const storage = open(directory, span);
    const model = new StorageModel();
    const spy = spyOn(DirectFile.prototype, "write");
    // Writes that only preallocate the file carry no data.
    spy.mockImplementation(function (this: DirectFile, bytes, position) {
      const before = copyOf(directory);
      write.call(this, bytes, position);
      if (bytes.length > 32 * BLOCK_BYTES) return;
      const blocks = changedBlocks(before, directory);
      for (let lost = 0; lost < blocks.length; lost++) {
        for (const there of [blocks.toSpliced(lost, 1), blocks.slice(0, lost)]) {
          const copy = tornCopy(before, there);
          expect(keptIn(copy)).toEqual(model.kept());
          torn += 1;
          remove(copy);
        }
      }
      remove(before);
    });
    for (let commit = 0; commit < 10; commit++) {
      const changes = [changeOf(entriesOf(`k${commit % 5}-`, 1 + ((commit * 7) % 19)), commit)];
      storage.commit(changes);
      model.commit(changes);
    }
    spy.mockRestore();
    storage.close();
  }
  expect(torn).toBeGreaterThan(100);
});

test.if(hasLog())(
  "a flipped bit in the log is detected, or loses at most the last commit",
  async () => {
    const { directory, states } = leaveLog(6);
    const log = readFileSync(logsIn(directory)[0] ?? "");
    const bytes = usedLogBytes(directory);
    let refused = 0;
    await forAll(cases(200), [fc.nat(bytes - 1), fc.nat(7)], (at, bit) => {
      const copy = copyOf(directory);
      const damaged = Buffer.from(log);
      damaged.writeUInt8(damaged.readUInt8(at) ^ (1 << bit), at);
      writeFileSync(logsIn(copy)[0] ?? "", damaged);
      try {
        expect([states.at(-1), states.at(-2)]).toContainEqual(keptIn(copy));
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        expect(error.message).toContain("the log failed verification");
        refused += 1;
      }
      remove(copy);
    });
    expect(refused).toBeGreaterThan(cases(50));
  },
);
