/**
 * Recovery after a crash or disk fault: files copied at any moment, a truncated WAL, a process
 * killed during a commit, and a flipped bit.
 */
import { expect, test } from "bun:test";
import { existsSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import * as fc from "fast-check";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { forAll } from "../../../support/runner/for-all.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { commitAll, copyTo, databaseIn, keptIn, open, remove, SPANS, walIn } from "./node-files.ts";
import { arbitraryChanges, changeOf, entriesOf, type Kept } from "./storage-model.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const copyOf = (directory: string) => copyTo(newDirectory(), directory);

const arbitraryCommits = fc.array(arbitraryChanges, { minLength: 1, maxLength: 12 });

test("the files hold exactly what was committed at any moment", async () => {
  await fc.assert(
    fc.property(arbitraryCommits, fc.constantFrom(...SPANS), (commits, span) => {
      const directory = newDirectory();
      const look = (kept: Kept) => {
        const copy = copyOf(directory);
        expect(keptIn(copy)).toEqual(kept);
        remove(copy);
      };
      commitAll(directory, commits, look, span);
      remove(directory);
    }),
    { numRuns: byTier({ quick: 15, all: 60 }) },
  );
});

test("a truncated WAL holds all complete commits before the cut", async () => {
  const share = fc.double({ min: 0, max: 1, noNaN: true });
  await forAll(byTier({ quick: 15, all: 60 }), [arbitraryCommits, share], (commits, share) => {
    const directory = newDirectory();
    const states: { readonly walBytes: number; readonly kept: Kept }[] = [];
    let copy = "";
    const look = (kept: Kept) => {
      if (copy !== "") remove(copy);
      copy = copyOf(directory);
      const walBytes = existsSync(walIn(copy)) ? statSync(walIn(copy)).size : 0;
      states.push({ walBytes, kept });
    };
    // Disable the commit log, which would be overwritten once the WAL has its contents.
    commitAll(directory, commits, look, 0);
    const walBytes = Math.floor((states.at(-1)?.walBytes ?? 0) * share);
    if (existsSync(walIn(copy))) truncateSync(walIn(copy), walBytes);
    const expected = states.findLast((state) => state.walBytes <= walBytes);
    expect(keptIn(copy)).toEqual(expected?.kept ?? []);
    remove(copy);
    remove(directory);
  });
});

test("a flipped bit is detected or has no effect", async () => {
  const directory = newDirectory();
  const storage = open(directory);
  storage.commit([changeOf(entriesOf("key", 200), 200)]);
  storage.commit([{ ...changeOf([]), group: 3, incoming: entriesOf("i", 20) }]);
  storage.commit([
    { group: 3, adopt: true },
    { group: 0, forgotten: ["key7"] },
  ]);
  storage.close();
  const kept = keptIn(directory);
  const sound = readFileSync(databaseIn(directory));
  let refused = 0;
  await fc.assert(
    fc.property(fc.nat(sound.length - 1), fc.nat(7), (at, bit) => {
      const damaged = newDirectory();
      const bytes = Buffer.from(sound);
      bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at);
      writeFileSync(databaseIn(damaged), bytes);
      try {
        expect(keptIn(damaged)).toEqual(kept);
      } catch (error) {
        if (!(error instanceof StorageError)) throw error;
        expect(error.message).toMatch(/^[^\n]*kvnode\.db[^\n]*\.$/);
        refused += 1;
      }
      remove(damaged);
    }),
    { numRuns: Number(process.env.FLIPS ?? byTier({ quick: 60, all: 300 })) },
  );
  expect(refused).toBeGreaterThan(10);
});

test("a killed process leaves whole transactions, including all that it reported", async () => {
  const directory = newDirectory();
  let last = 0;
  for (const reports of [1, 40, 200]) {
    last = await commitUntilKilled(directory, last + reports);
    const [group] = keptIn(directory);
    const watermark = group?.record.watermark ?? 0;
    expect(watermark).toBeGreaterThanOrEqual(last);
    const keys = new Set(group?.entries.map(({ key }) => key));
    expect(keys.size).toBe(10 * watermark);
    for (let transaction = 1; transaction <= watermark; transaction++) {
      for (let index = 0; index < 10; index++) expect(keys).toContain(`${index}-of-${transaction}`);
    }
  }
});

/**
 * Kills a committing process once it has reported this transaction. Returns the last one reported.
 */
async function commitUntilKilled(directory: string, transaction: number): Promise<number> {
  const script = resolve(import.meta.dir, "../../../support/processes/commit-forever.ts");
  const child = Bun.spawn([process.execPath, script, directory], { stdout: "pipe" });
  let reported = "";
  const reading = (async () => {
    const decoder = new TextDecoder();
    for await (const chunk of child.stdout) reported += decoder.decode(chunk, { stream: true });
  })();
  try {
    const reached = () => lastLine(reported) >= transaction;
    await waitUntil(reached, { what: `transaction ${transaction}`, intervalMs: 1 });
  } finally {
    child.kill("SIGKILL");
    await child.exited;
    await reading;
  }
  return lastLine(reported);
}

function lastLine(reported: string): number {
  return Number(reported.split("\n").at(-2) ?? 0);
}
