/** Stories without a bug, after chapter 5 of *Designing Data-Intensive Applications*. */
import { THREE } from "../steered-world.ts";
import type { Script } from "./script.ts";

export const TEXTBOOK: readonly Script[] = [
  {
    name: "replication-lag",
    title: "Replication lag",
    about:
      "A write is acknowledged as soon as one follower has it. The other follower receives it a " +
      "little later. Until then, the two return different values.",
    takeaway:
      "The replicas agree again once no write is in flight. This is eventual consistency, and it " +
      "gives no guarantee of how soon that happens.",
    settings: THREE,
    steps: [
      ["A write is slow on its way to C.", "write 1 A x; hold A-C-entries; play"],
      ["Another client reads at both followers.", "read 2 C x local; read 2 B x local"],
      ["The write reaches C, which is read again.", "deliver A-C-entries; play; read 2 C x local"],
    ],
  },
  {
    name: "own-writes",
    title: "Reading your own writes",
    about:
      "A client writes a value, then reads from a follower that does not have it yet, so the " +
      "write seems to be lost. The client then asks for a value at least as new as its own write.",
    takeaway:
      "Every write returns its version. When a read passes that version as ?atleast=, the " +
      "follower waits until it has the write.",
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
    about:
      "A client reads from one follower, then from another that lags behind. For this client, " +
      "time goes backward.",
    takeaway:
      "To avoid this, always read from the same node, or pass the last version you saw as " +
      "?atleast=.",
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
    title: "Asynchronous: a failover loses a write",
    about:
      "With a write quorum of 0, a write is acknowledged before any follower has it. That is " +
      "fast, but here the leader crashes right afterward.",
    takeaway:
      "With a quorum of 0, an acknowledged write is only as safe as a single node. With a quorum " +
      "of 1, it would not have been acknowledged until a follower had it too.",
    settings: { ...THREE, writeQuorum: 0 },
    steps: [
      ["A says OK while the write is still on its way.", "write 1 A x"],
      ["A crashes, and B is promoted by force.", "crash A; force B; play"],
      ["The client reads at B.", "read 1 B x local"],
    ],
  },
];
