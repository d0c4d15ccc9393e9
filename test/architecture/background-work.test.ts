/**
 * Background work can't bypass the pacer. To go on in a later turn without it, work needs a timer
 * or a slice of the clients' time, so every use of these in the code that handles data is listed.
 * If a test fails, use `scheduler.pacer`, or add the file with the reason why it must not wait.
 */
import { expect, test } from "bun:test";
import { filesIn, linesWhere } from "./sources.ts";

const SLICE = /[sS]cheduler\.slice\(|\.inOwnTurn\(|new TimeSlice\(/;

/** By file, how many lines use the clients' time. */
const SLICES = {
  // A client's own command, reply or message.
  "core/routing/peers/incoming-link.ts": 2,
  "server/http/kv/transactions.ts": 1,
  "server/redis/pubsub/census.ts": 2,
  "server/redis/pubsub/deliveries.ts": 1,
  "server/redis/pubsub/notifier.ts": 1,
  "server/redis/pubsub/reporter.ts": 1,
  "server/redis/session/client.ts": 1,
  // The node serves nobody meanwhile: it is starting, loading a snapshot, or without a leader.
  "core/replication/follower/snapshot-loader.ts": 2,
  "server/http/kv/backup.ts": 1,
  "server/serving/load-storage.ts": 1,
  // The node has lost its files, so it refuses writes, and its data is at risk until this ends.
  "server/serving/rescue-node.ts": 1,
  // The last save, and one whose replaced entries would otherwise fill the memory.
  "server/serving/rdb/encode-rdb.ts": 1,
};

const TIMER =
  /([cC]lock|leader|owner)\.(after|at|every|endOfTurn)\(|\b(delay|afterInput|poll|startWatchdog)\(/;

const HANDLES_DATA = [
  ...["engine", "entries", "storage", "watching", "replication"].map((name) => `core/${name}`),
  "core/routing/prefixes",
  "core/worker/watching",
  "server/http/kv",
  "server/http/response",
  "server/serving",
];

/** By file, how many lines start a timer. */
const TIMERS = {
  // They wake a task of the pacer.
  "core/engine/expiry.ts": 2,
  "core/replication/leader/page-sender.ts": 1,
  "core/replication/node/node.ts": 4,
  "core/replication/node/row-writer.ts": 1,
  // They continue a client's request, or its replication.
  "core/engine/serving.ts": 1,
  "core/replication/follower/read-barriers.ts": 3,
  "core/replication/leader/delay-line.ts": 1,
  "core/replication/leader/sender.ts": 2,
  "core/replication/resources/journal.ts": 3,
  // A new leader may wait for them.
  "core/replication/follower/snapshot-loader.ts": 1,
  "core/replication/rollback/lost-writes.ts": 1,
  // Timeouts, retries and reports.
  "server/serving/peer-node.ts": 1,
  "core/engine/blocking/wait-request.ts": 1,
  "core/replication/clock/clock-keeper.ts": 1,
  "core/replication/election/candidate.ts": 3,
  "core/replication/election/election-timer.ts": 1,
  "core/replication/election/lease-wait.ts": 1,
  "core/replication/group/group-cache.ts": 1,
  "core/replication/leader/handover.ts": 1,
  "core/replication/leader/proposer.ts": 2,
  "core/replication/membership/probe.ts": 1,
  "core/replication/node/applicants.ts": 2,
  "core/replication/node/membership-check.ts": 3,
  "core/replication/node/quorum-setting.ts": 2,
  "core/storage/etcd/client.ts": 1,
  "core/watching/change-stream.ts": 1,
  "core/watching/waiters.ts": 1,
  "core/worker/watching/cluster-backup.ts": 1,
  "core/worker/watching/lagging.ts": 1,
  "core/worker/watching/sources.ts": 1,
  "server/http/kv/shared-digest.ts": 1,
  "server/serving/group-node.ts": 1,
  "server/serving/progress/progress-reports.ts": 1,
  "server/serving/rdb/download.ts": 1,
  "server/serving/rdb/downloads.ts": 1,
  // It only resets a count after the turn of a large request.
  "server/serving/garbage.ts": 1,
  // It runs before the node serves.
  "server/serving/warm-up/load.ts": 1,
};

function linesByFile(folders: readonly string[], pattern: RegExp): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const file of folders.flatMap((folder) => filesIn(`src/${folder}`))) {
    const { length } = linesWhere([file], (line) => pattern.test(line), false);
    if (length > 0) counts[file.slice("src/".length)] = length;
  }
  return counts;
}

test("only work that a client waits for takes slices of the clients' time", () => {
  expect(linesByFile(["core", "server"], SLICE)).toEqual(SLICES);
});

test("no code that handles data continues background work on a timer of its own", () => {
  expect(linesByFile(HANDLES_DATA, TIMER)).toEqual(TIMERS);
});
