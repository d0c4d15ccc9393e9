import { expect, test } from "bun:test";
import { budgetOf } from "#core/replication/follower/catch-up-budget.ts";
import { blockDirectory } from "#core/storage/block-files/block-directory.ts";
import { StorageWithFiles } from "#core/storage/block-files/storage-with-files.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";

/** The medium for a snapshot of 100 bytes, beside adopted files of these sizes. */
function mediumOn(spareBytes: number, replicas: number, adopted: number[] = []) {
  const directory = { ...blockDirectory("unused"), spareBytes: () => spareBytes };
  const storage = new StorageWithFiles({ ...createMemoryStorage(), writeRows() {} }, directory);
  for (const [group, bytes] of adopted.entries()) {
    storage.adopted.set(group, { group, bytes, name: `${group + 1}`, checksum: 0 });
  }
  const memory = { roomDataBytes: 0, limitBytes: 0 };
  return budgetOf({ memory, storage, durable: true, replicaCount: () => replicas }).medium(100);
}

test("the replicas of a worker share its disk", () => {
  expect([mediumOn(400, 1), mediumOn(399, 1)]).toEqual(["file", "rows"]);
  expect([mediumOn(3_200, 8), mediumOn(3_199, 8)]).toEqual(["file", "rows"]);
});

test("the rows of adopted files have their room first", () => {
  expect([mediumOn(1_400, 2, [200]), mediumOn(1_399, 2, [200])]).toEqual(["file", "rows"]);
});
