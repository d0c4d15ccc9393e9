/** Stories about who may lead, and with which data. */
import { THREE } from "../steered-world.ts";
import type { Script, Step } from "./script.ts";

/** Shared first steps. At their end, candidate B has C's vote, and B's request to F is delayed. */
const OLD_VOTE: readonly Step[] = [
  ["C is cut off. A restarts, and looks for a leader.", "isolate C; crash A; restart A; pass 65"],
  ["There is none, so A asks for votes.", "until A-B-requestVote"],
  ["A is elected again, without C.", "until A-B-lead"],
  ["The voters follow A. Then B reaches only C and F.", "play; split B ADE; mend B C"],
  ["B asks C and F for their votes.", "promote B; until B-F-requestVote"],
  ["C votes, but the request to F is delayed.", "hold B-F-requestVote; pass 30"],
];

export const ELECTIONS: readonly Script[] = [
  {
    name: "unfenced-leader",
    title: "Split brain: two leaders at once",
    about: "A has been replaced as leader, but does not know it, and accepts a write.",
    takeaway:
      "After its vote, a follower refuses writes from an older epoch. This is called fencing.",
    settings: { ...THREE, bug: "no-fence" },
    steps: [
      ["C loses its link to A. C is elected with B's vote.", "cut A C; promote C; until C-B-lead"],
      ["C's announcement to B is delayed.", "hold C-B-lead"],
      [
        "A client writes at A, the leader of the old epoch.",
        "write 1 A x; play",
        "B has voted for C, but still confirms A's write. C has no x.",
      ],
      [
        "The announcement arrives. The client reads at C.",
        "release C-B-lead; play; read 1 C x local",
      ],
    ],
  },
  {
    name: "own-promise-alone",
    title: "Elected with too few votes",
    about: "The one node that missed a write wants to become leader.",
    takeaway: "A new leader needs so many votes that one of them comes from a node with the write.",
    settings: { ...THREE, bug: "r-minus-1" },
    steps: [
      ["C is cut off, and misses a write.", "isolate C; write 1 A x; play"],
      [
        "C is told to become leader.",
        "promote C; play",
        "C is elected by its own vote alone, so it never learns about the write.",
      ],
      ["The network heals, and the nodes follow one leader.", "reconnect C; pass 2000"],
      ["The client reads at B.", "read 1 B x local"],
    ],
  },
  {
    name: "read-of-the-deposed",
    title: "The old leader's stale read",
    about: "A leader that has been replaced is asked for the latest value.",
    takeaway: "Before a linearizable read, a leader asks its followers whether it still leads.",
    settings: { ...THREE, bug: "read-unconfirmed" },
    steps: [
      ["All nodes get x = 1.", "write 1 A x; play"],
      ["A is cut off. B is elected, but A does not know that.", "isolate A; promote B; play"],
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
    about: "A leader that is cut off accepts a write, but never says OK. Later it returns.",
    takeaway:
      "A node that returns takes the new leader's data, and discards its own conflicting writes.",
    settings: { ...THREE, bug: "merge-all" },
    steps: [
      ["All nodes get x = 1.", "write 1 A x; play; wait"],
      ["A is cut off, and accepts x = 2.", "isolate A; write 1 A x"],
      ["B is elected, and the client's write times out.", "promote B; play"],
      [
        "A returns, and follows B.",
        "reconnect A; play; wait",
        "A keeps x = 2, although its new leader never had that write.",
      ],
      ["A client reads at A and at B.", "read 2 A x local; read 2 B x local"],
    ],
  },
  {
    name: "overtaken",
    title: "The most advanced node misses a write",
    about: "Each follower has only one of two writes. Then the leader crashes.",
    takeaway: "The new leader merges the data of all nodes that voted for it.",
    settings: { ...THREE, bug: "most-advanced" },
    steps: [
      ["x reaches only B, and gets its OK.", "write 1 A x; hold A-C-entries; play"],
      ["y reaches only C, and gets its OK.", "write 1 A y; hold A-B-entries; play"],
      ["A crashes.", "crash A"],
      [
        "B is elected, after it has asked C what it lacks.",
        "promote B; until B-C-lead",
        "B replaces its data with that of C, which has the later write. Now B has no x.",
      ],
      ["C catches up with B. The client reads x at B.", "play; read 1 B x local"],
    ],
  },
  {
    name: "blank-promise",
    title: "A vote from a node that lost its data",
    about: "The only follower that has a write loses its disk, and then votes.",
    takeaway: "The vote of a node that has lost its data does not count.",
    settings: { ...THREE, bug: "blank-votes" },
    steps: [
      ["A write reaches only B, and gets its OK.", "write 1 A x; hold A-C-entries; play"],
      ["A crashes. B loses its disk and restarts.", "crash A; erase B; restart B"],
      [
        "C is told to become leader.",
        "promote C; play",
        "B has no x any more, but its vote still counts.",
      ],
      ["A restarts, and looks for a leader.", "restart A; pass 85"],
      ["The nodes agree on one leader.", "pass 30"],
      ["The followers take that leader's data.", "pass 2900"],
      ["The client reads at A.", "read 1 A x local"],
    ],
  },
  {
    name: "promise-under-way",
    title: "A vote that was not stored",
    about: "B votes, and restarts before its vote arrives. Does it remember the vote?",
    takeaway: "A node stores its vote before sending it.",
    settings: { ...THREE, bug: "forget-promise" },
    steps: [
      ["B is cut off.", "isolate B"],
      ["C is elected with A's vote.", "promote C; play"],
      [
        "A now reaches only B, and asks for its vote.",
        "cut A C; mend A B; promote A; until B-A-vote",
      ],
      ["B's vote is delayed, and B restarts.", "hold B-A-vote; crash B; restart B"],
      [
        "C reaches B again, and a client writes at C.",
        "mend B C; pass 300; write 1 C x; pass 100",
        "B has forgotten its vote for A, and confirms C's write.",
      ],
      ["The vote arrives. The client reads at A.", "release B-A-vote; play; read 1 A x local"],
    ],
  },
  {
    name: "quorum-unheard",
    title: "A lowered quorum that few nodes know about",
    about: "The quorum is lowered while most nodes are cut off. One of those becomes leader.",
    takeaway: "A lower quorum takes effect only after the old quorum has confirmed it.",
    settings: { nodes: 5, writeQuorum: 3, bug: "quorum-early" },
    steps: [
      ["A and B are cut off. A is told to lower the quorum to 1.", "split AB CDE; quorum 1; play"],
      [
        "A client writes at A.",
        "write 1 A x; play",
        "One confirmation is now enough, but only A and B know that.",
      ],
      ["C asks D and E for their votes.", "promote C; until C-D-requestVote"],
      ["C is elected.", "until C-D-lead"],
      ["The client reads at C.", "play; read 1 C x local"],
    ],
  },
  {
    name: "led-since",
    title: "A former leader returns too easily",
    about: "A leader restarts and wants its role back, but another has led in the meantime.",
    takeaway: "A returning leader needs so many votes that one voter would know of a newer leader.",
    settings: { nodes: 5, writeQuorum: 2, bug: "again-c-minus-1" },
    steps: [
      ["A and E are cut off, and A crashes.", "split AE BCD; crash A"],
      ["B asks C and D for their votes.", "promote B; until B-C-requestVote"],
      ["B is elected.", "until B-C-lead"],
      ["A client writes at B.", "play; write 1 B x; play"],
      [
        "A restarts, and asks for votes.",
        "restart A; pass 2500",
        "A is elected with only two votes, and neither voter knows about epoch 2.",
      ],
      ["The network heals, and the two sides meet.", "join AE BCD; pass 65"],
      ["The followers take their leader's data. The client reads.", "pass 1935; read 1 B x local"],
    ],
  },
  {
    name: "unnoted-memory",
    title: "A data loss that too few nodes recorded",
    about: "C votes for B, and forgets that when it loses its disk. B still holds the vote.",
    takeaway:
      "An empty node counts again only after enough nodes have noted that its old votes are void.",
    settings: { nodes: 6, writeQuorum: 3, bug: "no-notes" },
    steps: [
      ...OLD_VOTE,
      ["C loses its disk, and A loses its link to F.", "cut B C; erase C; restart C; cut A F"],
      [
        "A reaches C again, and asks the others to note the erased disk.",
        "mend A C; pass 900",
        "C counts as a follower again, although only D and E have noted that its vote is void.",
      ],
      ["A client writes at A.", "write 1 A x; pass 50"],
      ["F gets B's request, and votes.", "release B-F-requestVote; pass 450"],
    ],
  },
  {
    name: "forgotten-promise",
    title: "A recorded data loss is ignored",
    about: "C votes for B, and loses its disk. Another voter tells B about that loss.",
    takeaway: "A candidate discards a vote once it learns that the voter has lost its data.",
    settings: { nodes: 6, writeQuorum: 3, bug: "notes-ignored" },
    steps: [
      ...OLD_VOTE,
      ["C loses its disk, and reaches A.", "cut B C; erase C; restart C; mend A C"],
      ["D, E and F note the erased disk.", "await F-A-incarnationRecorded; pass 10"],
      ["A loses its link to F.", "cut A F; pass 100"],
      ["C, D and E confirm a write.", "write 1 A x; pass 50"],
      [
        "F gets B's request, and votes.",
        "release B-F-requestVote; pass 450",
        "B still counts the vote that C cast before it lost its data.",
      ],
    ],
  },
  {
    name: "replaced-at-once",
    title: "Two membership changes at once",
    about: "One node is added and another removed, just as the network splits.",
    takeaway:
      "Members change one at a time, and both the old and the new ones must confirm each change.",
    settings: { nodes: 4, spares: 1, writeQuorum: 1, bug: "two-changes" },
    steps: [
      ["A is told to add D, which catches up.", "add D; await A-B-entries-2"],
      ["The network splits before B and C hear that D is a member.", "split AD BC; pass 50"],
      [
        "A is told to remove C.",
        "remove C; pass 50",
        "A starts the second change before B and C have confirmed the first.",
      ],
      ["A client writes at A.", "write 1 A x; play"],
      ["B asks C for its vote.", "promote B; until B-C-requestVote"],
      ["B is elected.", "until B-C-lead"],
      ["The client reads at B.", "play; read 1 B x local"],
    ],
  },
];
