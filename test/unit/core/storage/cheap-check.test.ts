/** The check of a large database at startup, held against SQLite's full check. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import * as fc from "fast-check";
import { levelChange, StorageError } from "#core/contracts/interfaces/storage.ts";
import { openSqliteStorage } from "#core/storage/sqlite.ts";
import { passesCheck } from "#core/storage/startup/check-thread.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { byTier } from "../../../support/runner/tier.ts";
import { databaseIn, keptIn, open, query, remove } from "./node-files.ts";
import { changeOf, entriesOf, keptBy } from "./storage-model.ts";

const PAGE = 4_096;
/** The first byte of an inner page and of a leaf of an index. */
const INDEX_PAGES = [2, 10];
const PREFIX = "a-session-key-";
const newDirectory = temporaryDirectories(FAST_ROOT);

/** Undefined if the node refuses to start. */
async function loaded(directory: string) {
  if (!(await passesCheck(databaseIn(directory), new AbortController().signal))) return undefined;
  try {
    using stack = new DisposableStack();
    const storage = openSqliteStorage({ directory, nodeId: "node", checked: true });
    stack.defer(() => storage.close());
    return keptBy(storage.load());
  } catch (error) {
    if (error instanceof StorageError) return undefined;
    throw error;
  }
}

test("a damaged file that loads has all its entries, and passes the full check", async () => {
  const directory = newDirectory();
  const storage = open(directory);
  // Large values make the load search the index several times.
  const entries = entriesOf(PREFIX, 600).map((it) => ({ ...it, value: "1".repeat(1_500) }));
  storage.commit([levelChange(4)]);
  storage.commit([changeOf(entries, entries.length)]);
  storage.close();
  const kept = keptIn(directory);
  expect(await loaded(directory)).toEqual(kept);

  const sound = readFileSync(databaseIn(directory));
  const pages = Array.from({ length: sound.length / PAGE }, (_, at) => at * PAGE);
  const ofIndex = fc.constantFrom(...pages.filter((at) => INDEX_PAGES.includes(sound[at] ?? 0)));
  const keys = [...sound.toString("latin1").matchAll(new RegExp(PREFIX, "g"))];
  const place = fc.oneof(
    fc.nat(sound.length - 1),
    fc.tuple(ofIndex, fc.nat(PAGE - 1)).map(([page, at]) => page + at),
    fc.tuple(fc.constantFrom(...keys), fc.nat(26)).map(([{ index }, at]) => index - 10 + at),
  );
  const flip = fc.record({ at: place, bit: fc.nat(7) });
  const misplace = fc.record({ from: ofIndex, to: ofIndex, swaps: fc.boolean() });
  let refused = 0;
  const numRuns = byTier({ quick: 10, all: 60, long: 1_500 });
  const property = fc.property(fc.oneof(flip, flip, flip, misplace), async (damage) => {
    const [damaged, bytes] = [newDirectory(), Buffer.from(sound)];
    if ("bit" in damage)
      bytes.writeUInt8(sound.readUInt8(damage.at) ^ (1 << damage.bit), damage.at);
    else {
      const { from, to, swaps } = damage;
      sound.copy(bytes, to, from, from + PAGE);
      if (swaps) sound.copy(bytes, from, to, to + PAGE);
    }
    writeFileSync(databaseIn(damaged), bytes);
    const found = await loaded(damaged);
    if (found === undefined) refused += 1;
    else expect([found, query(damaged, "PRAGMA integrity_check")]).toEqual([kept, ["ok"]]);
    remove(damaged);
  });
  await fc.assert(property, { numRuns, plugins: [fc.unbiased()], endOnFailure: true });
  expect(refused).toBeGreaterThan(0);
});
