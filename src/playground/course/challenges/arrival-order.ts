/** The challenge on followers that store whichever write arrives last. */
import { HAS_NEWER } from "../fates.ts";
import { movesOf } from "../moves.ts";
import { THREE } from "../steered-world.ts";
import type { Challenge } from "./challenge.ts";
import { breaks, harmTo, quorumChoice, replacing } from "./parts.ts";

export const ARRIVAL_ORDER: Challenge = {
  number: 18,
  title: "Make two replicas differ forever",
  task:
    "This code has a common bug: a follower keeps whichever write arrives last. Write x twice " +
    "at A, and leave a follower with the old value.",
  terms: { replica: "A replica is one node's copy of the data." },
  // With this seed, the first writes arrive in order unless the learner interferes.
  settings: { ...THREE, seed: 11, bug: "arrival-order" },
  controls: ["write"],
  lights: ["converges"],
  goals: {
    "Two writes get their OK": ({ history }) => history.succeeded("write").length >= 2,
    "A follower gets every write, and still differs from A": breaks("converges"),
  },
  hint: "Write x, and hold its message to C. Write x again, and press Play. Then deliver x = 1.",
  solution: "write 1 A x; hold A-C-entries; write 1 A x; play; deliver A-C-entries",
  lesson: "The leader's order must decide which write wins, not the order of arrival.",
  section: "chapter 5, Converging toward a consistent state",
  repair: {
    question: "How can all replicas end with the same value?",
    harm: harmTo("converges"),
    choices: [
      quorumChoice(
        2,
        "Both followers confirm every write, but writes that overlap can still swap.",
      ),
      {
        label: "Give the followers more time",
        effect: "This is not lag. Every write has arrived, so the leader has nothing left to send.",
        rewrite: (moves) => [...moves, ...movesOf("wait; wait")],
      },
      {
        label: "Let the higher version win",
        effect:
          "This is the correct code. The leader gives each write a version, and a follower " +
          "stores it with the key and ignores lower ones. Applying writes strictly in the " +
          "leader's order, as in the book, works too, but one late write then delays the rest.",
        settings: { bug: undefined },
      },
      {
        label: "Wait a second before each write",
        effect: "A pause makes overtaking rare, but a network can delay a message for any time.",
        rewrite: replacing(/^write .*/, "wait; $&"),
      },
    ],
    measures: {
      "Writes ignored": ({ timeline: { events } }) =>
        `${events.filter((it) => "fate" in it && it.fate?.why === HAS_NEWER).length}`,
    },
  },
};
