/** Stories in which a replica is taken to have writes that it lacks. */
import { THREE } from "../steered-world.ts";
import type { Script } from "./script.ts";

export const REPLICAS: readonly Script[] = [
  {
    name: "full-disk",
    title: "Confirmed, but not on disk",
    about:
      "A follower confirms a write although its disk is full. If it crashes now, only the leader " +
      "has the write.",
    takeaway: "A follower confirms a write only after storing it on disk.",
    settings: { ...THREE, bug: "ack-before-commit" },
    steps: [
      ["A loses its link to C, and B's disk fills up.", "cut A C; fill B"],
      [
        "A client writes at A.",
        "write 1 A x; pass 60",
        "B confirms the write without having stored it.",
      ],
      ["A and B crash. B restarts with room on its disk.", "crash A; crash B; free B; restart B"],
      ["C is elected, and the client reads there.", "promote C; play; read 1 C x local"],
    ],
  },
  {
    name: "forgotten-tombstone",
    title: "A deleted key comes back",
    about:
      "C is cut off while a key is deleted. A delete leaves a marker called a tombstone. If the " +
      "tombstone is dropped as soon as a quorum has it, C never learns about the delete.",
    takeaway: "The tombstone is kept until every follower has it.",
    settings: { ...THREE, bug: "tombstone-at-quorum" },
    steps: [
      ["All nodes get x = 1.", "write 1 A x; play"],
      ["x is deleted while C is cut off.", "isolate C; reset A C; delete 1 A x; play; wait"],
      [
        "C returns, and catches up.",
        "reconnect C; play; wait",
        "The tombstone is gone, so C never learns that the key was deleted.",
      ],
      ["The client reads at C.", "read 1 C x local"],
    ],
  },
  {
    name: "half-way-there",
    title: "Confirmed before catching up",
    about:
      "A is catching up in several pages. If it confirms new writes before the last one, it " +
      "counts toward the quorum, although its data would not survive an election.",
    takeaway: "A follower confirms nothing until it has caught up.",
    settings: { ...THREE, bug: "ack-unsynced" },
    steps: [
      ["A is cut off, and B is elected.", "isolate A; promote B; play"],
      ["A misses three large values.", "large 2 B u; play; large 2 B v; play; large 2 B w; play"],
      ["B now reaches only A, and sends the first page.", "cut B C; mend A B; await B-A-page"],
      [
        "A new write reaches A before the last page.",
        "write 1 B x; deliver B-A-entries; pass 10",
        "A confirms a write while it is still missing older ones.",
      ],
      ["B crashes, and C is elected.", "reset A B; crash B; mend A C; promote C; pass 1500"],
      ["The client reads at C.", "read 1 C x local"],
    ],
  },
  {
    name: "overwritten-in-catch-up",
    title: "Overwritten during catch-up",
    about:
      "C catches up in pages. A key changes between two pages, so no page contains it. If C " +
      "considers itself complete after the last page, an acknowledged write has fewer replicas " +
      "than the leader thinks.",
    takeaway: "The follower also waits for all writes made before the last page was built.",
    settings: { ...THREE, bug: "jump-early" },
    steps: [
      [
        "A is cut off, and accepts two large values and x = 1.",
        "isolate A; large 2 A v; large 2 A w; write 1 A x",
      ],
      ["C reconnects, and A sends the first page.", "reset A C; mend A C; await A-C-page"],
      ["x is overwritten, and x = 2 is slow on its way to C.", "write 2 A x; hold A-C-entries"],
      [
        "C gets the remaining pages.",
        "pass 200",
        "C reports that it has everything up to x = 1, but it has never received x.",
      ],
      ["A crashes, and C is elected.", "crash A; promote C; play"],
      ["Client 1 reads at C.", "read 1 C x local"],
    ],
  },
  {
    name: "two-names",
    title: "One node counts twice",
    about:
      "For a while, B's hostname points to C. C confirms a write under both names, and the " +
      "leader counts it as two followers.",
    takeaway: "A node is identified by its own ID, not by the address at which it was reached.",
    settings: { nodes: 4, writeQuorum: 2, bug: "by-address" },
    steps: [
      ["B and C crash, and C gets B's hostname.", "crash B; crash C; point B C; point C nothing"],
      ["C restarts, and A dials it as B.", "restart C; pass 500"],
      ["A loses its link to D. A client writes.", "cut A D; write 1 A x; pass 50"],
      [
        "The hostnames are corrected.",
        "point B B; point C C; reset A C; pass 1500",
        "A gets two confirmations from C and counts two followers.",
      ],
      ["A and C crash, and B restarts.", "crash A; crash C; restart B"],
      ["D is elected, and the client reads there.", "promote D; play; read 1 D x local"],
    ],
  },
];
