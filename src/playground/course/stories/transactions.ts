/** Stories about preconditions, batches and retries. */
import { THREE } from "../steered-world.ts";
import type { Script } from "./script.ts";

export const TRANSACTIONS: readonly Script[] = [
  {
    name: "decided-too-early",
    title: "A condition sees an unconfirmed write",
    about: "A client asks whether a key exists, just after the leader has accepted a write to it.",
    takeaway: "A leader answers only after a quorum has confirmed what it checked.",
    settings: { ...THREE, bug: "decided-on-uncommitted" },
    steps: [
      ["A accepts x = 1, which is delayed.", "write 1 A x; hold A-B-entries; hold A-C-entries"],
      [
        "Client 2 asks to write y if there is no x.",
        "unless x 2 A y; pass 50",
        "A reveals a write that no other node has.",
      ],
      ["A crashes.", "crash A"],
      ["B is elected.", "promote B; play"],
      ["Client 2 reads x at B.", "read 2 B x local"],
    ],
  },
  {
    name: "read-too-early",
    title: "A batch reads an unconfirmed write",
    about: "A batch reads a value that only the leader has. Then the leader crashes.",
    takeaway: "A batch returns only after a quorum has confirmed everything that it read.",
    settings: { ...THREE, bug: "read-in-batch" },
    steps: [
      ["A accepts x = 1, which is delayed.", "write 1 A x; hold A-B-entries; hold A-C-entries"],
      [
        "Client 2 reads x in a batch.",
        "get 2 A x; pass 100",
        "A returns a write that no other node has.",
      ],
      ["A crashes.", "crash A"],
      ["B is elected.", "promote B; play"],
      ["Client 2 reads x at B.", "read 2 B x local"],
    ],
  },
  {
    name: "applied-twice",
    title: "A retry is applied twice",
    about: "A reply is lost, so the request is sent again. Does it run again?",
    takeaway:
      "A forwarded write is stored with its reply, so the next leader can recognize a retry.",
    settings: { nodes: 3, writeQuorum: 1, bug: "record-ignored" },
    steps: [
      [
        "The client asks B to append “a” to x. B forwards that to A.",
        "append 1 B x; until A-B-calls",
      ],
      ["A's reply is lost, and A crashes.", "drop A-B-calls; crash A"],
      ["C is elected.", "promote C; until C-B-lead"],
      ["B follows C, and sends the request again.", "until B-C-calls"],
      [
        "C answers the retry.",
        "play",
        "C does not look for a record of the first attempt, and appends again. C has x = aa.",
      ],
      ["The client reads at C.", "read 1 C x local"],
    ],
  },
  {
    name: "half-a-batch",
    title: "Half a batch",
    about: "Three keys are written in one batch, but reach a follower in two pages.",
    takeaway: "A follower shows the data of a catch-up only when all of it has arrived.",
    settings: { nodes: 3, writeQuorum: 1, bug: "shown-half-way" },
    steps: [
      ["C is cut off, and the clients' messages are slow.", "isolate C; reset A C; clients on"],
      [
        "A batch writes x, y and z. Its OK is delayed.",
        "batch 1 A xyz; until A-1-reply; hold A-1-reply",
      ],
      ["C also misses a large value.", "large 2 A w; play"],
      ["B gets z = 2. That OK is delayed too.", "write 1 A z; until A-1-reply-2; hold A-1-reply-2"],
      [
        "C returns, and gets the first page.",
        "reconnect C; await A-C-page; deliver A-C-page",
        "C makes the first page readable before the second has arrived.",
      ],
      ["Client 2 reads x and z at C.", "clients off; read 2 C x local; read 2 C z local"],
      ["The rest arrives.", "release A-1-reply-1; release A-1-reply-2; pass 200"],
    ],
  },
];
