/**
 * A replicated log as in Raft, with a fixed leader. An entry is committed once a quorum of
 * followers has it, and a node shows it only when it knows that. Indexes start at 1.
 */
import { answer, apply, FOLLOWERS, newEntry, notify, post, QUORUM, until } from "./plumbing.mjs";

const log = [];
let commitIndex = 0;

/** The length of each follower's log, as it last reported to the leader. */
export const matchIndexes = new Map(FOLLOWERS.map((follower) => [follower, 0]));

function commitUpTo(index) {
  while (commitIndex < index) apply(log[commitIndex++]);
}

function acksOf(index) {
  return [...matchIndexes.values()].filter((matchIndex) => matchIndex >= index).length;
}

/** Appends a write at the leader, and returns its index. */
export function append(pair) {
  return log.push(newEntry(pair));
}

/** An entry that times out stays in the log, and may still be committed later. */
export async function answerWhenCommitted(index) {
  const isCommitted = await until(() => commitIndex >= index);
  return answer(log[index - 1], isCommitted ? QUORUM : acksOf(index));
}

/** Sends a follower the entries that it has not confirmed, and the commit index. */
export async function sendAppend(follower) {
  const previousIndex = matchIndexes.get(follower);
  const message = { previousIndex, entries: log.slice(previousIndex), leaderCommit: commitIndex };
  const reply = await post(follower, "/append", message);
  if (!reply) return;
  matchIndexes.set(follower, reply.length);
  while (commitIndex < log.length && acksOf(commitIndex + 1) >= QUORUM) commitUpTo(commitIndex + 1);
  notify();
}

/** A restarted follower skips entries after a gap. Its reply makes the leader go back. */
export function receiveAppend({ previousIndex, entries, leaderCommit }) {
  if (previousIndex <= log.length) {
    for (const entry of entries.slice(log.length - previousIndex)) log.push(entry);
  }
  commitUpTo(Math.min(leaderCommit, log.length));
  return { length: log.length };
}
