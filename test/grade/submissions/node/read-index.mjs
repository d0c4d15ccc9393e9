/**
 * The leader answers a read only after a quorum has confirmed that it still leads, like Raft's
 * ReadIndex. Without a quorum, it serves neither writes nor reads. Followers read locally.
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
  post,
  QUORUM,
  serve,
} from "./plumbing.mjs";

async function write(pair) {
  const entry = newEntry(pair);
  apply(entry);
  const acks = await countAcks(FOLLOWERS.map((follower) => deliver(follower, "/replicate", entry)));
  return answer(entry, acks);
}

async function readAsLeader(key) {
  const acks = await countAcks(FOLLOWERS.map((follower) => post(follower, "/confirm", {})));
  return acks >= QUORUM ? lookUp(key) : [503, { error: "no quorum confirms this leader" }];
}

/** With elections, a follower would refuse here if it knew a newer leader. */
function confirmLeader() {
  return { isLeader: true };
}

serve({
  write,
  read: IS_LEADER ? readAsLeader : lookUp,
  routes: { "POST /replicate": apply, "POST /confirm": confirmLeader },
});
if (!IS_LEADER) void catchUp();
