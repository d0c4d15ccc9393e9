/**
 * A log without heartbeats: the commit index travels only with the next append. Every follower
 * stores every write, but hides the latest ones until another write follows.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { answerWhenCommitted, append, matchIndexes, receiveAppend, sendAppend } from "./log.mjs";
import { catchUp, FOLLOWERS, IS_LEADER, RETRY_MS, serve } from "./plumbing.mjs";

async function replicateUpTo(index, follower) {
  await sendAppend(follower);
  while (matchIndexes.get(follower) < index) {
    await sleep(RETRY_MS);
    await sendAppend(follower);
  }
}

function write(pair) {
  const index = append(pair);
  for (const follower of FOLLOWERS) void replicateUpTo(index, follower);
  return answerWhenCommitted(index);
}

serve({ write, routes: { "POST /append": receiveAppend } });
if (!IS_LEADER) void catchUp();
