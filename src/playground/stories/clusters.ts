/** Stories about one partition of a cluster. A is its first primary, and K is the controller. */
import type { Script } from "./script.ts";

const FOUR = { nodes: 4, writeQuorum: 1, cluster: { replicas: 3 } };

export const CLUSTERS: readonly Script[] = [
  {
    name: "takes-over-in-the-middle",
    title: "The old members are forgotten too soon",
    about:
      "D replaces C, but the primary does not know that yet, and only C confirms a write. Then " +
      "the primary crashes. An election among only the new members finds no replica that has the " +
      "write.",
    takeaway:
      "An election also includes the previous members, until the new ones have all the data.",
    settings: { ...FOUR, bug: "earlier-forgotten" },
    steps: [
      ["C is drained. D catches up, and is made a member.", "drain C; await K-A-assignment-2"],
      ["A misses that news, and only C confirms a write.", "split A BDK; write 1 A x; pass 30"],
      [
        "A crashes, and the controller names a successor.",
        "crash A; pass 4500",
        "B asks only the new members to vote and skips C, which has the write.",
      ],
      ["The client reads at B.", "read 1 B x linearizable; pass 100"],
    ],
  },
  {
    name: "opens-with-nobody",
    title: "A membership change that ends too early",
    about:
      "The primary knows that C was replaced, but it is cut off before the new members have C's " +
      "data. If it reports the change as complete, C deletes its replica.",
    takeaway:
      "A primary reports a change as complete only when its members have all the data it started " +
      "with.",
    settings: { ...FOUR, bug: "open-too-early" },
    steps: [
      ["C is drained. D catches up, and is made a member.", "drain C; await K-A-assignment-2"],
      ["A misses that news, and only C confirms a write.", "split A BDK; write 1 A x; pass 30"],
      [
        "A hears the news, and campaigns.",
        "join A K; await K-A-assignment; deliver K-A-assignment",
      ],
      ["B and D reconnect, and A is elected.", "reset A B; reset A D; join A BD; await A-B-lead"],
      [
        "A loses B and D again before they have x.",
        "split A BD; pass 500",
        "C is told that it is no longer needed, and deletes the only other replica of the write.",
      ],
      ["A crashes, and the controller names a successor.", "crash A; pass 4500"],
      ["The client reads at B.", "read 1 B x linearizable; pass 100"],
    ],
  },
  {
    name: "learner-alone",
    title: "A learner counts toward the quorum",
    about:
      "D is a learner that will later replace C. It receives a write that no follower has. " +
      "Learners do not vote in elections, so the write is lost if a learner's confirmation " +
      "counts.",
    takeaway: "Only members count toward the quorum. A learner's confirmation does not.",
    settings: { ...FOUR, bug: "learner-counts" },
    steps: [
      [
        "C is drained, so D becomes a learner.",
        "drain C; await K-A-assignment; deliver K-A-assignment",
      ],
      ["A loses the controller while D catches up.", "split A K; pass 500"],
      [
        "A write reaches only D.",
        "split A BC; write 1 A x; pass 50",
        "D's confirmation counts toward the quorum, although D has no vote in an election.",
      ],
      ["A crashes, and the controller names a successor.", "crash A; pass 4500"],
      ["The client reads at B.", "read 1 B x linearizable; pass 100"],
    ],
  },
  {
    name: "read-of-the-replaced",
    title: "A stale read during a membership change",
    about:
      "A and B are cut off, and the others continue without them. A does not know this when a " +
      "client sends it a linearizable read.",
    takeaway:
      "A read needs as many confirmations as a write, so at least one comes from a worker that " +
      "knows about the change.",
    settings: { nodes: 5, writeQuorum: 2, cluster: { replicas: 4 }, bug: "read-by-min" },
    steps: [
      ["All four members get x = 1.", "write 1 A x; pass 50"],
      ["A and B are cut off, and the controller replaces them.", "split AB CDEK; pass 4500"],
      ["The client writes x = 2 at C.", "write 1 C x; pass 100"],
      [
        "It sends A a linearizable read.",
        "read 1 A x linearizable; pass 2500",
        "A checks only with B, which has also missed the change.",
      ],
    ],
  },
  {
    name: "old-copy",
    title: "An outdated replica is reused",
    about:
      "C is removed from the partition while it is down, and a key is deleted. Later it is added " +
      "again as a new member, with its old data still on disk.",
    takeaway:
      "Each replica has a number. A worker discards data that it stored under an older number.",
    settings: { ...FOUR, bug: "old-copy-kept" },
    steps: [
      ["All members get x, and later y.", "write 1 A x; pass 1000; write 1 A y; pass 500"],
      ["C is drained and crashes. D replaces it.", "drain C; crash C; pass 3500"],
      ["x is deleted, and its tombstone is purged.", "delete 1 A x; pass 2000"],
      [
        "C is added again, and restarts.",
        "undrain C; pass 200; restart C; pass 2500",
        "C continues from its old replica, in which the key was never deleted.",
      ],
      ["The client reads at C.", "read 1 C x local"],
    ],
  },
  {
    name: "dies-deciding",
    title: "A decision that was not stored",
    about:
      "The controller replaces C with D, announces it, and crashes. If it did not store the " +
      "decision first, it restarts with the old members, and their election skips D.",
    takeaway: "The controller stores every decision before it announces it.",
    settings: { ...FOUR, bug: "generation-reissued" },
    steps: [
      [
        "C is drained. D catches up, and is made a member.",
        "drain C; await K-A-assignment-2",
        "The controller announces epoch 2 without storing it, so a restart undoes the decision.",
      ],
      ["A gets the news, and the controller crashes.", "deliver K-A-assignment; crash K; pass 500"],
      ["Only D confirms a write.", "split A BC; write 1 A x; pass 50"],
      [
        "A crashes. The controller restarts, and names a successor.",
        "crash A; restart K; pass 4000",
      ],
      ["The client reads at B.", "read 1 B x linearizable; pass 100"],
    ],
  },
  {
    name: "returns-to-tombstones",
    title: "Replaced, but not gone",
    about:
      "C is replaced while it is down, and a key is deleted. When it returns, it continues from " +
      "the data it has. If the key's tombstone is gone by then, the key reappears.",
    takeaway: "Tombstones are kept for every worker that may return with an old replica.",
    settings: { ...FOUR, bug: "tombstones-not-kept" },
    steps: [
      ["All members get x, and later y.", "write 1 A x; pass 1000; write 1 A y; pass 500"],
      ["C crashes, and D replaces it.", "crash C; pass 3500"],
      ["x is deleted.", "delete 1 A x; pass 2000"],
      [
        "C restarts, and catches up.",
        "restart C; pass 2500",
        "The tombstone is gone, so C never learns that the key was deleted.",
      ],
      ["The client reads at C.", "read 1 C x local"],
    ],
  },
];
