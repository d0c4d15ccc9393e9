/**
 * A circuit breaker for each follower. A failed send opens it, and the follower's writes then go to
 * a backlog. While too few breakers are closed, the leader refuses writes at once.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  answer,
  apply,
  catchUp,
  countAcks,
  FOLLOWERS,
  IS_LEADER,
  newEntry,
  post,
  QUORUM,
  serve,
} from "./plumbing.mjs";

/** How long an open breaker waits before each new attempt. */
const COOLDOWN_MS = 2000;

/** The entries that wait for each follower whose breaker is open. */
const backlogs = new Map();

async function closeWhenDrained(follower, backlog) {
  await sleep(COOLDOWN_MS);
  while (backlog.length > 0) {
    const batch = [...backlog];
    if (await post(follower, "/replicate", batch)) backlog.splice(0, batch.length);
    else await sleep(COOLDOWN_MS);
  }
  backlogs.delete(follower);
}

function postpone(follower, entry) {
  if (!backlogs.has(follower)) {
    backlogs.set(follower, []);
    void closeWhenDrained(follower, backlogs.get(follower));
  }
  backlogs.get(follower).push(entry);
}

async function confirms(follower, entry) {
  const isConfirmed = !backlogs.has(follower) && (await post(follower, "/replicate", [entry]));
  if (!isConfirmed) postpone(follower, entry);
  return isConfirmed;
}

async function write(pair) {
  const healthy = FOLLOWERS.length - backlogs.size;
  if (healthy < QUORUM) return [503, { error: `only ${healthy} followers are healthy` }];
  const entry = newEntry(pair);
  apply(entry);
  return answer(entry, await countAcks(FOLLOWERS.map((follower) => confirms(follower, entry))));
}

serve({ write, routes: { "POST /replicate": (batch) => batch.forEach(apply) } });
if (!IS_LEADER) void catchUp();
