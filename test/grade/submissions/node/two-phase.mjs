/**
 * Two-phase commit. Followers first prepare a write, and hide it. It commits if a quorum has
 * prepared it, and aborts otherwise. The client gets that decision before the followers do.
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
  post,
  QUORUM,
  serve,
} from "./plumbing.mjs";

/** A follower's undecided entries, by version. */
const prepared = new Map();

async function write(pair) {
  const entry = newEntry(pair);
  const votes = FOLLOWERS.map((follower) => post(follower, "/prepare", entry));
  const acks = await countAcks(votes);
  const decision = { version: entry.version, isCommitted: acks >= QUORUM };
  if (decision.isCommitted) apply(entry);
  for (const [index, follower] of FOLLOWERS.entries()) {
    // The decision must not overtake the entry.
    void votes[index].then(() => deliver(follower, "/decide", decision));
  }
  return answer(entry, acks);
}

function prepare(entry) {
  prepared.set(entry.version, entry);
}

async function decide({ version, isCommitted }) {
  const entry = prepared.get(version);
  prepared.delete(version);
  if (!isCommitted) return;
  if (entry) apply(entry);
  // This follower missed the first phase, or has restarted since.
  else await catchUp();
}

serve({ write, routes: { "POST /prepare": prepare, "POST /decide": decide } });
if (!IS_LEADER) void catchUp();
