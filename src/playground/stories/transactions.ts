/** Stories about preconditions, batches and retries. */
import { THREE } from "../steered-world.ts";
import type { Script } from "./script.ts";

export const TRANSACTIONS: readonly Script[] = [
  {
    name: "decided-too-early",
    title: "A precondition sees an uncommitted write",
    about:
      "A client writes one key only if another key does not exist. The leader has just accepted " +
      "a write to that other key, but no follower has it yet. If the leader rejects the request " +
      "and then crashes, it has revealed a write that never committed.",
    takeaway: "A leader reports a precondition's result only after what it checked has committed.",
    settings: { ...THREE, bug: "decided-on-uncommitted" },
    steps: [
      ["A accepts x = 1, which is delayed.", "write 1 A x; hold A-B-entries; hold A-C-entries"],
      [
        "Client 2 asks to write y if there is no x.",
        "unless x 2 A y; pass 50",
        "A reveals a write that no other node has.",
      ],
      ["A crashes, and B is elected.", "crash A; promote B; play"],
      ["Client 2 reads x at B.", "read 2 B x local"],
    ],
  },
  {
    name: "read-too-early",
    title: "A batch reads an uncommitted write",
    about:
      "A client reads a key in a batch, just after the leader has accepted a write to it. If the " +
      "leader responds before that write is replicated and then crashes, the client has seen a " +
      "value that never committed.",
    takeaway: "A batch returns only after everything it read has committed.",
    settings: { ...THREE, bug: "read-in-batch" },
    steps: [
      ["A accepts x = 1, which is delayed.", "write 1 A x; hold A-B-entries; hold A-C-entries"],
      [
        "Client 2 reads x in a batch.",
        "get 2 A x; pass 100",
        "A returns a write that no other node has.",
      ],
      ["A crashes, and B is elected.", "crash A; promote B; play"],
      ["Client 2 reads x at B.", "read 2 B x local"],
    ],
  },
  {
    name: "applied-twice",
    title: "A retry is applied twice",
    about:
      "A follower forwards an append to the leader, which replicates it and crashes before its " +
      "reply arrives. The follower cannot know the outcome, so it retries at the next leader. If " +
      "that leader does not recognize the request, it appends a second time.",
    takeaway:
      "A forwarded write stores its reply in the same batch, so any leader that has the write " +
      "answers a retry with that reply.",
    settings: { nodes: 3, writeQuorum: 1, bug: "record-ignored" },
    steps: [
      ["B forwards an append, and A replicates it.", "append 1 B x; until A-B-calls"],
      ["A's reply is lost, and A crashes.", "drop A-B-calls; crash A"],
      [
        "C is elected, and B retries there.",
        "promote C; play",
        "C runs the retry without looking for a record of the first attempt.",
      ],
      ["The client reads at C.", "read 1 C x local"],
    ],
  },
  {
    name: "half-a-batch",
    title: "Half a batch",
    about:
      "Three keys are written in one batch, and one of them is overwritten later. C was cut off " +
      "and catches up in two pages, with the overwritten key in the second. If it serves the " +
      "first page right away, a reader sees only part of the batch.",
    takeaway: "A follower exposes the data from a catch-up only when all of it has arrived.",
    settings: { nodes: 3, writeQuorum: 1, bug: "shown-half-way" },
    steps: [
      ["C is cut off, and the clients' messages are slow.", "isolate C; reset A C; clients on"],
      ["A batch commits. Its OK is delayed.", "batch 1 A xyz; until A-1-reply; hold A-1-reply"],
      ["C also misses a large value.", "large 2 A w; play"],
      ["z = 2 commits. Its OK is delayed too.", "write 1 A z; until A-1-reply-2; hold A-1-reply-2"],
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
