/**
 * Two-phase commit with locks. A prepared write locks its key until the decision arrives. Reads of
 * that key wait, and the leader aborts other writes to it.
 */
import {
  answer,
  apply,
  catchUp,
  countAcks,
  deliver,
  FOLLOWERS,
  IS_LEADER,
  lookUp,
  newEntry,
  notify,
  post,
  QUORUM,
  serve,
  until,
} from "./plumbing.mjs";

/** The key of each undecided write, by version. A slow follower may have several for one key. */
const locks = new Map();
const decidedVersions = new Set();

function isLocked(key) {
  return [...locks.values()].includes(key);
}

function prepare({ key, version }) {
  // If the decision has overtaken this message, nothing would release the lock.
  if (!decidedVersions.has(version)) locks.set(version, key);
}

function decide({ entry, isCommitted }) {
  if (isCommitted) apply(entry);
  decidedVersions.add(entry.version);
  locks.delete(entry.version);
  notify();
}

async function write(pair) {
  if (isLocked(pair.key)) return [409, { error: "another write holds this key; try again" }];
  const entry = newEntry(pair);
  prepare(entry);
  const acks = await countAcks(FOLLOWERS.map((follower) => post(follower, "/prepare", entry)));
  const decision = { entry, isCommitted: acks >= QUORUM };
  decide(decision);
  for (const follower of FOLLOWERS) void deliver(follower, "/decide", decision);
  return answer(entry, acks);
}

async function read(key) {
  const isFree = await until(() => !isLocked(key));
  return isFree ? lookUp(key) : [503, { error: "a write still holds this key; try again" }];
}

serve({ write, read, routes: { "POST /prepare": prepare, "POST /decide": decide } });
if (!IS_LEADER) void catchUp();
