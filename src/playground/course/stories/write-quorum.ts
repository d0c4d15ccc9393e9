/** Stories of the mistakes that a first implementation of a write quorum often has. */
import { THREE } from "../steered-world.ts";
import type { Script } from "./script.ts";

export const WRITE_QUORUM: readonly Script[] = [
  {
    name: "cancelled-sends",
    title: "Sends canceled at the quorum",
    about: "A write reaches its quorum while the send to one follower still waits out its delay.",
    takeaway:
      "The quorum decides when the client gets its OK, not who gets the write. The remaining " +
      "sends must go on. A canceled send is not lag, because nothing is on its way to C.",
    settings: { ...THREE, bug: "cancel-at-quorum" },
    steps: [
      ["A client writes at A. The send to C is delayed.", "write 1 A x; hold A-C-entries"],
      ["B gets x = 1 and tells A. The quorum is 1, so A says OK.", "play"],
      [
        "The delay of the send to C ends.",
        "release A-C-entries; play",
        "A has its quorum, so it cancels the remaining send. C has no x.",
      ],
      ["Two seconds pass. All nodes are up, and no write is in flight.", "wait; wait"],
      ["The client reads at C, which has received all that it ever will.", "read 1 C x local"],
    ],
  },
  {
    name: "leader-counts-itself",
    title: "The leader counts itself",
    about: "With a quorum of 2, a write that got its OK must survive two crashes.",
    takeaway:
      "The client got no OK, so no promise is broken. This quorum counts only followers: start " +
      "the count at 0, not at 1. Where a quorum includes the leader, as in Raft, it is one larger.",
    settings: { ...THREE, writeQuorum: 2, bug: "counts-itself" },
    steps: [
      ["A client writes at A. The send to C is delayed.", "write 1 A x; hold A-C-entries"],
      [
        "B gets x = 1 and tells A. C has no x.",
        "play",
        "A counts B's copy and its own as the quorum of 2, and says OK.",
      ],
      ["A and B crash.", "crash A; crash B"],
      ["C is elected. At quorum 2, it should have every write that got an OK.", "promote C; play"],
      ["The client reads at C.", "read 1 C x local"],
    ],
  },
];
