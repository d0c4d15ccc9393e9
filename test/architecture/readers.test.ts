/** A replica hides flushed keys by default. Only the code that is listed here may get past that. */
import { expect, test } from "bun:test";
import { filesIn, linesWhere } from "./sources.ts";

/** The ways to read an entry even if it is hidden, and to judge it without the replica. */
const READS_STORED = [
  /\.(getStored|storedHeader|walkStored|currentFor|headersAbove)\b|\b[fF]lushes\b/,
  /\.(ranks|evictable|expiredKeys)\(/,
  // Other classes have methods with these names too.
  /[rR]eplica\??\.(all|sorted|above|scan|listen|blocks)\(/,
];

/** Paths below src. Whoever adds one must keep hidden keys from clients in some other way. */
const ALLOWED = [
  // The replica itself. Its moments and the walk of a local backup apply the flushes of their
  // start.
  "core/entries/",
  // Replication and storage copy hidden entries like any other.
  "core/replication/bug-effects.ts",
  "core/replication/election/",
  "core/replication/follower/",
  "core/replication/group/group.ts",
  "core/replication/leader/leader.ts",
  "core/replication/node/row-writer.ts",
  "core/replication/resources/memory.ts",
  "core/replication/rollback/",
  "core/routing/pull.ts",
  "core/storage/block-files/checkpoint-files.ts",
  "server/redis-server/files/staging-storage.ts",
  // These delete entries or count their memory, and show none.
  "core/engine/eviction.ts",
  "core/engine/expiry.ts",
  "core/engine/flush/",
  "core/engine/growth.ts",
  "core/replication/group/group-cache.ts",
  "core/routing/prefixes/delete-batch.ts",
  // It reads an earlier state, and applies the flushes of that state.
  "core/watching/",
  // It writes the flush entry.
  "core/engine/view.ts",
  // Its ranks include hidden keys, which it passes with `hiddenFrom`.
  "core/engine/key-listing.ts",
  // It uses the ranks of function libraries, which no flush hides.
  "server/serving/rdb/download.ts",
].map((path) => `src/${path}`);

const readsStored = (line: string) => READS_STORED.some((pattern) => pattern.test(line));

test("no other code reads the entries that a flush hides", () => {
  const others = filesIn("src").filter((file) => !ALLOWED.some((path) => file.startsWith(path)));
  expect(linesWhere(others, readsStored, false)).toEqual([]);
});

test("every exception is still needed", () => {
  const lines = linesWhere(filesIn("src"), readsStored, false);
  expect(ALLOWED.filter((path) => !lines.some((line) => line.startsWith(path)))).toEqual([]);
});
