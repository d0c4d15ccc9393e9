/** The titles and explanations of the stories about partitioned clusters; see texts.ts. */
import type { ClusterScheduleName } from "../partitioned/schedules/schedules.ts";
import type { StoryText } from "./texts.ts";

export const CLUSTER_STORY_TEXTS: Partial<Record<ClusterScheduleName, StoryText>> = {
  "takes-over-in-the-middle": {
    title: "The old members are forgotten too soon",
    about:
      "Worker 3 replaces worker 1, but the primary does not know that yet, and only worker " +
      "1 confirms a write. Then the primary crashes. An election among only the new members " +
      "finds no replica that has the write.",
    slip: "Worker 3 asks only the new members to vote and skips worker 1, which has the write.",
    slipAt: "Worker 3 campaigns",
    takeaway:
      "An election also includes the previous members, until the new ones have all the data.",
  },
  "opens-with-nobody": {
    title: "A membership change that ends too early",
    about:
      "The primary knows that worker 1 was replaced, but it is cut off before the new " +
      "members have worker 1's data. If it reports the change as complete, worker 1 deletes " +
      "its replica.",
    slip:
      "Worker 1 is told that it is no longer needed, and deletes the only other replica of " +
      "the write.",
    slipAt: "sends worker 1 the assignment for epoch 2",
    takeaway:
      "A primary reports a change as complete only when its members have all the data it " +
      "started with.",
  },
  "learner-alone": {
    title: "A learner counts toward the quorum",
    about:
      "Worker 3 is a learner that will later replace worker 1. It receives a write that no " +
      "follower has. Learners do not vote in elections, so the write is lost if a learner's " +
      "confirmation counts.",
    slip:
      "Worker 3's confirmation counts toward the quorum, although worker 3 has no vote in an " +
      "election.",
    slipAt: "Worker 3 confirms receipt",
    takeaway: "Only members count toward the quorum. A learner's confirmation does not.",
  },
  "read-of-the-replaced": {
    title: "A stale read during a membership change",
    about:
      "Workers 0 and 2 are cut off, and the others continue without them. Worker 0 does not " +
      "know this when a client sends it a linearizable read.",
    slip: "Worker 0 checks only with worker 2, which has also missed the change.",
    slipAt: "A client reads k0 on worker 0",
    takeaway:
      "A read needs as many confirmations as a write, so at least one comes from a worker " +
      "that knows about the change.",
  },
  "old-copy": {
    title: "An outdated replica is reused",
    about:
      "Worker 1 is removed from the partition while it is down, and a key is deleted. Later " +
      "it is added again as a new member, with its old data still on disk.",
    slip: "Worker 1 continues from its old replica, in which the key was never deleted.",
    slipAt: "worker 1 is a learner",
    takeaway:
      "Each replica has a number. A worker discards data that it stored under an older number.",
  },
  "dies-deciding": {
    title: "A decision that was not stored",
    about:
      "The controller makes worker 2 the primary, announces it, and crashes. If it did not " +
      "store the decision first, it restarts believing that worker 0 is still the primary.",
    slip: "The controller announces epoch 2 without storing it, so a restart undoes the decision.",
    slipAt: "the assignment for epoch 2",
    takeaway: "The controller stores every decision before it announces it.",
  },
  "returns-to-tombstones": {
    title: "Replaced, but not gone",
    about:
      "Worker 1 is replaced while it is down, and a key is deleted. When it returns, it " +
      "continues from the data it has. If the key's tombstone is gone by then, the key " +
      "reappears.",
    slip: "The tombstone is gone, so worker 1 never learns that the key was deleted.",
    slipAt: "members of epoch 2 still vote",
    takeaway: "Tombstones are kept for every worker that may return with an old replica.",
  },
};
