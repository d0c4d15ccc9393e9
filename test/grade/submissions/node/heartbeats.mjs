/**
 * Like Raft: followers learn of a commit from the next heartbeat, so they show a write some time
 * after its success. Heartbeats also repair the log of a follower that missed entries.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { answerWhenCommitted, append, receiveAppend, sendAppend } from "./log.mjs";
import { FOLLOWERS, serve } from "./plumbing.mjs";

const HEARTBEAT_MS = 500;

function write(pair) {
  const index = append(pair);
  for (const follower of FOLLOWERS) void sendAppend(follower);
  return answerWhenCommitted(index);
}

async function sendHeartbeats(follower) {
  for (;;) {
    await sleep(HEARTBEAT_MS);
    await sendAppend(follower);
  }
}

serve({ write, routes: { "POST /append": receiveAppend } });
for (const follower of FOLLOWERS) void sendHeartbeats(follower);
