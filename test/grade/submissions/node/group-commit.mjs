/**
 * Group commit. One batch at a time waits for its quorum. The writes that arrive meanwhile form the
 * next batch, so any number of concurrent writes takes at most two rounds.
 */
import {
  answer,
  apply,
  catchUp,
  countAcks,
  deliver,
  FOLLOWERS,
  IS_LEADER,
  newEntry,
  serve,
} from "./plumbing.mjs";

let nextBatch = [];

/** Resolves to the number of confirmations of the latest batch, which may not have started yet. */
let latestRound = Promise.resolve();

function applyAll(batch) {
  batch.forEach(apply);
}

function commitNextBatch() {
  const batch = nextBatch;
  nextBatch = [];
  applyAll(batch);
  return countAcks(FOLLOWERS.map((follower) => deliver(follower, "/replicate", batch)));
}

async function write(pair) {
  const entry = newEntry(pair);
  if (nextBatch.length === 0) latestRound = latestRound.then(commitNextBatch);
  nextBatch.push(entry);
  return answer(entry, await latestRound);
}

serve({ write, routes: { "POST /replicate": applyAll } });
if (!IS_LEADER) void catchUp();
