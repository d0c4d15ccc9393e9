/** Stories without a bug, after chapter 5 of *Designing Data-Intensive Applications*. */
import { THREE } from "../steered-world.ts";
import type { Script } from "./script.ts";

export const TEXTBOOK: readonly Script[] = [
  {
    name: "replication-lag",
    title: "Replication lag",
    about: "Two followers are asked for the same key, and give different answers.",
    takeaway: "The nodes agree again once no write is in flight. This is eventual consistency.",
    settings: THREE,
    steps: [
      [
        "B gets x = 1, but the write is slow on its way to C.",
        "write 1 A x; hold A-C-entries; play",
      ],
      ["Another client reads at both followers.", "read 2 C x local; read 2 B x local"],
      ["C gets x = 1, and is read again.", "deliver A-C-entries; play; read 2 C x local"],
    ],
  },
  {
    name: "own-writes",
    title: "Reading your own writes",
    about: "A client writes a value, reads it back, and finds nothing.",
    takeaway:
      "Every OK has a version. A read can ask for at least that version, and then waits for it.",
    settings: THREE,
    steps: [
      ["A write gets its OK before it reaches C.", "write 1 A x; hold A-C-entries; play"],
      ["The same client reads at C.", "read 1 C x local"],
      ["It asks again, for at least its own version. C waits.", "read 1 C x atleast"],
      ["The write arrives, and C replies.", "deliver A-C-entries; play"],
    ],
  },
  {
    name: "monotonic-reads",
    title: "Monotonic reads",
    about: "A client reads twice, and time seems to go backward.",
    takeaway:
      "To avoid this, always read at the same node, or ask for at least the last version seen.",
    settings: THREE,
    steps: [
      ["All nodes get x = 1.", "write 1 A x; play"],
      ["x = 2 is slow on its way to C.", "write 1 A x; hold A-C-entries; play"],
      ["Client 2 reads at B, and then at C.", "read 2 B x local; read 2 C x local"],
      ["It asks again, for at least the version that it saw. C waits.", "read 2 C x atleast"],
      ["The write arrives, and C replies.", "deliver A-C-entries; play"],
    ],
  },
  {
    name: "quorum-of-none",
    title: "A fast OK, and a lost write",
    about: "With a quorum of 0, the leader says OK without waiting. Then it crashes.",
    takeaway: "With a quorum of 1, the OK would have waited until a follower had the write too.",
    settings: { ...THREE, writeQuorum: 0 },
    steps: [
      ["A says OK while the write is still on its way.", "write 1 A x"],
      ["A crashes. B has no x, and neither has C.", "crash A"],
      ["B is elected by force, although it may lack writes.", "force B; play"],
      ["The client reads at B.", "read 1 B x local"],
    ],
  },
];
