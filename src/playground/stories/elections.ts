/** Stories about who may lead, and with which data. */
import { THREE } from "../steered-world.ts";
import type { Script } from "./script.ts";

export const ELECTIONS: readonly Script[] = [
  {
    name: "unfenced-leader",
    title: "Split brain: two leaders at once",
    about:
      "C has become leader, but A does not know that, so both accept writes. If a follower still " +
      "accepts writes from the old leader, a write is acknowledged that the new leader never " +
      "receives.",
    takeaway: "The follower rejects the old leader, because the epoch acts as a fencing token.",
    settings: { ...THREE, bug: "no-fence" },
    steps: [
      [
        "C loses its link to A, and is elected with B's vote.",
        "cut A C; promote C; until C-B-lead",
      ],
      ["C's announcement to B is delayed.", "hold C-B-lead"],
      [
        "A client writes at A.",
        "write 1 A x; play",
        "B has voted for C, but still confirms a write from the old leader, A. C never receives " +
          "that write.",
      ],
      [
        "The announcement arrives. The client reads at C.",
        "release C-B-lead; play; read 1 C x local",
      ],
    ],
  },
  {
    name: "own-promise-alone",
    title: "A failover that loses a write",
    about:
      "C is cut off while a write is acknowledged. If it can become leader with too few votes, " +
      "the group continues without that write.",
    takeaway:
      "A new leader needs enough votes that at least one comes from a node that has the write.",
    settings: { ...THREE, bug: "r-minus-1" },
    steps: [
      ["C is cut off, and misses a write.", "isolate C; write 1 A x; play"],
      [
        "C is told to become leader.",
        "promote C; play",
        "C becomes leader with only its own vote, so it never learns about the write.",
      ],
      ["The network heals. The client reads at B.", "reconnect C; pass 2000; read 1 B x local"],
    ],
  },
  {
    name: "read-of-the-deposed",
    title: "The old leader's stale read",
    about:
      "A has been replaced as leader but does not know it. A client sends it a linearizable " +
      "read, and gets a value that had already been overwritten.",
    takeaway:
      "A leader confirms with its followers that it is still the leader before it serves a " +
      "linearizable read.",
    settings: { ...THREE, bug: "read-unconfirmed" },
    steps: [
      ["All nodes get x = 1.", "write 1 A x; play"],
      ["A is cut off, and B is elected.", "isolate A; promote B; play"],
      ["The client writes x = 2 at B.", "write 1 B x; play"],
      [
        "It sends A a linearizable read.",
        "read 1 A x linearizable; play",
        "A responds without checking that it is still the leader.",
      ],
    ],
  },
  {
    name: "dead-value",
    title: "A write comes back from the dead",
    about:
      "While cut off from the other nodes, A accepts a write that is never acknowledged. Another " +
      "node becomes leader. When A rejoins, it must discard that write.",
    takeaway:
      "A node that rejoins adopts the new leader's state and discards its own conflicting writes.",
    settings: { ...THREE, bug: "merge-all" },
    steps: [
      ["All nodes get x = 1.", "write 1 A x; play; wait"],
      ["A is cut off, and accepts x = 2.", "isolate A; write 1 A x"],
      ["B is elected.", "promote B; play"],
      [
        "A returns, and follows B.",
        "reconnect A; play; wait",
        "A merges its unacknowledged write into the state that it gets from the new leader.",
      ],
      ["A client reads at A and at B.", "read 2 A x local; read 2 B x local"],
    ],
  },
  {
    name: "overtaken",
    title: "The most advanced node misses a write",
    about:
      "Two writes arrive out of order, so one follower has only the later one and the other only " +
      "the earlier one. A new leader that copies the state of the most advanced node loses the " +
      "earlier write.",
    takeaway: "The new leader merges the data of all nodes that voted for it.",
    settings: { ...THREE, bug: "most-advanced" },
    steps: [
      ["x reaches only B, and gets its OK.", "write 1 A x; hold A-C-entries; play"],
      ["y reaches only C, and gets its OK.", "write 1 A y; hold A-B-entries; play"],
      [
        "A crashes, and B is elected.",
        "crash A; promote B; play",
        "B replaces its state with that of C, and drops a write that only B had.",
      ],
      ["The client reads x at B.", "read 1 B x local"],
    ],
  },
  {
    name: "blank-promise",
    title: "A vote from a node that lost its data",
    about:
      "B had an acknowledged write and then lost its disk. Now empty, it votes for C, which " +
      "assumes that its voters have all acknowledged writes between them.",
    takeaway: "The vote of a node that has lost its data does not count.",
    settings: { ...THREE, bug: "blank-votes" },
    steps: [
      ["A write reaches only B, and gets its OK.", "write 1 A x; hold A-C-entries; play"],
      ["A crashes. B loses its disk and restarts.", "crash A; erase B; restart B"],
      [
        "C is told to become leader.",
        "promote C; play",
        "B no longer has the write, but its vote still counts.",
      ],
      ["A restarts. The client reads there.", "restart A; pass 3000; read 1 A x local"],
    ],
  },
  {
    name: "promise-under-way",
    title: "A vote that was not stored",
    about:
      "B casts a vote and restarts before the vote is delivered. If it has forgotten the vote, " +
      "it supports two leaders at once.",
    takeaway: "A node stores its vote before sending it.",
    settings: { ...THREE, bug: "forget-promise" },
    steps: [
      ["C is elected while B is cut off.", "isolate B; promote C; play"],
      ["A now reaches only B, and campaigns.", "cut A C; mend A B; promote A; until B-A-vote"],
      ["B's vote is delayed, and B restarts.", "hold B-A-vote; crash B; restart B"],
      [
        "C reaches B again, and a client writes at C.",
        "mend B C; pass 300; write 1 C x; pass 100",
        "B voted for A, but forgot that in the restart and confirms C's write.",
      ],
      ["The vote arrives. The client reads at A.", "release B-A-vote; play; read 1 A x local"],
    ],
  },
  {
    name: "quorum-unheard",
    title: "A lowered quorum that few nodes know about",
    about:
      "The write quorum is lowered while most nodes are cut off, and a write is acknowledged " +
      "under the new quorum. Then a node that still assumes the old quorum becomes leader.",
    takeaway:
      "Lowering the quorum is itself a write. It takes effect only after the old quorum has " +
      "confirmed it.",
    settings: { nodes: 5, writeQuorum: 3, bug: "quorum-early" },
    steps: [
      ["A and B are cut off. A is told to lower the quorum to 1.", "split AB CDE; quorum 1; play"],
      [
        "A client writes at A.",
        "write 1 A x; play",
        "One confirmation is now enough, but only A and B know that.",
      ],
      ["C is elected, and the client reads there.", "promote C; play; read 1 C x local"],
    ],
  },
  {
    name: "led-since",
    title: "A former leader returns too easily",
    about:
      "A restarts, believes that it was the last leader, and tries to resume. In the meantime, " +
      "another node has become leader and acknowledged a write.",
    takeaway:
      "A returning leader needs enough votes that at least one voter would know about a newer " +
      "leader.",
    settings: { nodes: 5, writeQuorum: 2, bug: "again-c-minus-1" },
    steps: [
      ["A and E are cut off, and A crashes.", "split AE BCD; crash A"],
      ["B is elected, and a client writes there.", "promote B; play; write 1 B x; play"],
      [
        "A restarts, and tries to resume.",
        "restart A; pass 2500",
        "A resumes with only two votes, and neither voter knows about epoch 2.",
      ],
      ["The network heals. The client reads at B.", "join AE BCD; pass 2000; read 1 B x local"],
    ],
  },
  {
    name: "unnoted-memory",
    title: "A data loss that too few nodes recorded",
    about:
      "C votes for B, loses its disk, and is readmitted by A. B still holds the old vote, which " +
      "C has forgotten.",
    takeaway:
      "Before an empty node counts again, enough other nodes must record its new incarnation, " +
      "which voids its old votes.",
    settings: { nodes: 6, writeQuorum: 3, bug: "no-notes" },
    steps: [
      ["A restarts, and is elected again without C.", "isolate C; crash A; restart A; play"],
      ["B campaigns among C and F.", "split B ADE; mend B C; promote B; until B-F-requestVote"],
      ["C votes, but the request to F is delayed.", "hold B-F-requestVote; pass 30"],
      ["C loses its disk, and A loses its link to F.", "cut B C; erase C; restart C; cut A F"],
      [
        "A reaches C again, and a client writes at A.",
        "mend A C; pass 900; write 1 A x; pass 50",
        "C counts toward the quorum again, although too few nodes have recorded that its old " +
          "vote is void.",
      ],
      ["F gets B's request, and votes.", "release B-F-requestVote; pass 200"],
    ],
  },
  {
    name: "forgotten-promise",
    title: "A recorded data loss is ignored",
    about:
      "C votes for B and then loses its disk. This time, enough nodes record its new " +
      "incarnation. The last vote that B receives includes that record, and B must act on it.",
    takeaway: "A candidate discards a vote once it learns that the voter has lost its data.",
    settings: { nodes: 6, writeQuorum: 3, bug: "notes-ignored" },
    steps: [
      ["A restarts, and is elected again without C.", "isolate C; crash A; restart A; play"],
      ["B campaigns among C and F.", "split B ADE; mend B C; promote B; until B-F-requestVote"],
      ["C votes, but the request to F is delayed.", "hold B-F-requestVote; pass 30"],
      ["C loses its disk, and reaches A.", "cut B C; erase C; restart C; mend A C"],
      ["D, E and F record the loss.", "await F-A-incarnationRecorded; pass 10"],
      [
        "A loses its link to F. C, D and E confirm a write.",
        "cut A F; pass 100; write 1 A x; pass 50",
      ],
      [
        "F gets B's request, and votes.",
        "release B-F-requestVote; pass 200",
        "B still counts the vote that C cast before it lost its data.",
      ],
    ],
  },
  {
    name: "replaced-at-once",
    title: "Two membership changes at once",
    about:
      "The operator replaces C with D while the network splits. If the removal starts before the " +
      "addition is complete, the leader's quorum no longer overlaps with that of the nodes that " +
      "have heard of neither change.",
    takeaway:
      "Members change one at a time, and each change needs a quorum of both the old and the new " +
      "voters.",
    settings: { nodes: 4, spares: 1, writeQuorum: 1, bug: "two-changes" },
    steps: [
      ["A is told to add D, which catches up.", "add D; await A-B-entries-2"],
      ["The network splits before B and C hear that D is a voter.", "split AD BC; pass 50"],
      [
        "A is told to remove C.",
        "remove C; pass 50",
        "A starts the second change before B and C have confirmed the first, so it stops waiting " +
          "for them.",
      ],
      ["A client writes at A.", "write 1 A x; play"],
      ["B is elected, and the client reads there.", "promote B; play; read 1 B x local"],
    ],
  },
];
