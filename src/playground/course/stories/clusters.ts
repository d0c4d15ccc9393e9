/** Stories about one partition of a cluster. A is its first leader, and K is the controller. */
import type { Script, Step } from "./script.ts";

const FOUR = { nodes: 4, writeQuorum: 1, cluster: { replicas: 3 } };

const ONLY_C_CONFIRMS: readonly Step[] = [
  ["C is drained. D catches up, and becomes a member instead.", "drain C; await K-A-assignment-2"],
  ["A misses that news, and only C confirms a write.", "split A BDK; write 1 A x; pass 30"],
];
const TWO_WRITES: readonly Step[] = [
  ["The members A, B and C get x = 1.", "write 1 A x; pass 1000"],
  ["They get y = 1 as well.", "write 1 A y; pass 500"],
];
const DELETE_WITHOUT_C: readonly Step[] = [
  ["A is elected by the new members, B and D.", "await A-B-lead"],
  ["The controller ends the move.", "pass 1500"],
  ["x is deleted, which leaves a tombstone for a while.", "delete 1 A x; pass 2000"],
];
const READ_AT_B: Step = ["The client reads at B.", "pass 30; read 1 B x linearizable; pass 25"];

export const CLUSTERS: readonly Script[] = [
  {
    name: "takes-over-in-the-middle",
    title: "A crash in the middle of a move",
    about: "A partition is moving from one worker to another when its leader crashes.",
    takeaway: "An election includes the old members until the new ones have all the data.",
    settings: { ...FOUR, bug: "earlier-forgotten" },
    steps: [
      ...ONLY_C_CONFIRMS,
      [
        "A crashes. The controller notices, and chooses B to lead.",
        "crash A; await K-B-assignment-3",
      ],
      [
        "B asks for votes, to collect the writes that it lacks.",
        "await B-D-requestVote",
        "B asks only D, the new member. It skips C, although C has x = 1.",
      ],
      ["B is elected, and takes over what its voters have.", "await B-D-lead"],
      ["The controller ends the move, so C deletes its replica.", "pass 1200"],
      READ_AT_B,
    ],
  },
  {
    name: "opens-with-nobody",
    title: "A move that ends too early",
    about: "The leader is cut off before the new members of its partition have all the data.",
    takeaway: "A leader reports a move as complete only when the new members have all its data.",
    settings: { ...FOUR, bug: "open-too-early" },
    steps: [
      ...ONLY_C_CONFIRMS,
      [
        "A hears the news, and asks for votes.",
        "join A K; await K-A-assignment; deliver K-A-assignment",
      ],
      ["A reaches B and D again.", "reset A B; reset A D; join A BD"],
      ["A is elected by the new members.", "await A-B-lead"],
      [
        "A loses B and D again before they have x.",
        "split A BD; pass 500",
        "A has reported the move as complete, so C deletes its replica. Only A has x = 1.",
      ],
      ["A crashes. The controller chooses B to lead.", "crash A; await B-D-requestVote; pass 5"],
      ["D votes for B.", "await D-B-vote"],
      ["B is elected.", "await B-D-lead"],
      ["The controller ends the move.", "pass 1000"],
      READ_AT_B,
    ],
  },
  {
    name: "learner-alone",
    title: "A learner counts toward the quorum",
    about: "The only worker that confirms a write is one that has no vote yet.",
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
      ["A crashes. The controller chooses B to lead.", "crash A; await B-C-preVote"],
      ["B is elected with C's vote.", "await B-C-lead"],
      READ_AT_B,
    ],
  },
  {
    name: "read-of-the-replaced",
    title: "A stale read at a replaced worker",
    about: "Two workers are cut off and replaced. One of them still believes that it leads.",
    takeaway:
      "A read needs as many confirmations as a write, so one of them would reveal the change.",
    settings: { nodes: 5, writeQuorum: 2, cluster: { replicas: 4 }, bug: "read-by-min" },
    steps: [
      ["The four members A, B, C and D get x = 1.", "write 1 A x; pass 50"],
      [
        "A and B are cut off. The controller chooses C to lead.",
        "split AB CDEK; await C-D-preVote",
      ],
      ["C is elected.", "await C-D-lead"],
      ["E catches up, to replace A.", "await K-C-assignment-3"],
      ["C is elected again, by the new members.", "await C-D-lead-2"],
      ["The controller ends the move.", "pass 1200"],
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
    about: "A worker leaves a partition, and is added again later with its old data on disk.",
    takeaway:
      "Each replica has a number. A worker discards data that it stored under an older number.",
    settings: { ...FOUR, bug: "old-copy-kept" },
    steps: [
      ...TWO_WRITES,
      ["C is drained, and crashes. D catches up.", "drain C; crash C; await K-A-assignment-2"],
      ...DELETE_WITHOUT_C,
      [
        "C is added again, and restarts.",
        "undrain C; pass 200; restart C; await A-C-lead",
        "C continues from its old replica, in which the key was never deleted. C has x = 1.",
      ],
      ["C catches up, and the client reads there.", "pass 40; read 1 C x local"],
    ],
  },
  {
    name: "dies-deciding",
    title: "A decision that was not stored",
    about: "The controller announces a decision, and crashes. Does it remember the decision?",
    takeaway: "The controller stores every decision before it announces it.",
    settings: { ...FOUR, bug: "generation-reissued" },
    steps: [
      [
        "C is drained. D catches up, and the controller makes it a member.",
        "drain C; await K-A-assignment-2",
        "The controller announces epoch 2 without storing it, so a restart undoes the decision.",
      ],
      ["A gets the news, and the controller crashes.", "deliver K-A-assignment; crash K; pass 15"],
      ["A is elected by the new members.", "pass 485"],
      ["Only D confirms a write.", "split A BC; write 1 A x; pass 50"],
      [
        "A crashes. The controller restarts, and chooses B.",
        "crash A; restart K; await B-C-preVote",
      ],
      ["B asks the members that the controller has named.", "await B-C-requestVote"],
      ["B is elected.", "await B-D-lead"],
      READ_AT_B,
    ],
  },
  {
    name: "returns-to-tombstones",
    title: "Replaced, but not gone",
    about: "A worker is replaced while it is down. It returns after a key has been deleted.",
    takeaway: "Tombstones are kept for every worker that may return with an old replica.",
    settings: { ...FOUR, bug: "tombstones-not-kept" },
    steps: [
      ...TWO_WRITES,
      ["C crashes. D catches up, to replace it.", "crash C; await K-A-assignment-2"],
      ...DELETE_WITHOUT_C,
      ["C restarts, and the controller adds it again.", "restart C; await A-C-lead"],
      [
        "C catches up, and the client reads there.",
        "pass 40; read 1 C x local",
        "The tombstone is gone, so C never learns of the delete. C has x = 1.",
      ],
    ],
  },
];
