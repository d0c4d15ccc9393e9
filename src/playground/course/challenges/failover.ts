/** The chapter on replacing a leader. */
import { votesNeeded } from "../quorums.ts";
import { type SteeredWorld, THREE } from "../steered-world.ts";
import type { Challenge, Chapter, Look } from "./challenge.ts";
import { harmTo, LOSS, READ_MY_VERSION, replacing, WAIT_BEFORE_READING } from "./parts.ts";

const LEADERS = {
  "Leaders at the end": ({ leaders }: SteeredWorld) =>
    leaders.map(({ lane }) => lane).join(" and ") || "none, so no writes",
};

const FORCED: Challenge = {
  number: 8,
  title: "Force the wrong node to lead",
  task: "The write has its OK: A and B have it, but C does not. Lose it without erasing a disk.",
  terms: {
    promote: "If you promote or force a node, it first copies what the nodes in its reach have.",
    epoch: "Each election starts a higher epoch, and may skip numbers.",
  },
  settings: THREE,
  opening: "write 1 A x; hold A-C-entries; play",
  controls: ["crash", "promote", "force"],
  lights: ["kept"],
  goals: { "A new leader does not have the write": LOSS["A new leader does not have it"] },
  hint: "C copies x from any node that it can reach. Crash both, force C to lead, and press Play.",
  solution: "crash A; crash B; force C; play",
  lesson: "When too many nodes are gone, you must choose between waiting and losing writes.",
  section: "chapter 5, Handling Node Outages",
  repair: {
    question: "What should the operator have done to keep the write?",
    harm: harmTo("kept"),
    choices: [
      {
        label: "Promote, but never force",
        effect: "Without enough votes there is no new leader. Writes stop until a node returns.",
        rewrite: replacing(/^force/, "promote"),
      },
      {
        label: "Force, and then restart the other nodes",
        effect: "They follow the leader of the higher epoch, and discard what it does not have.",
        rewrite: (moves) => [...moves, "restart A", "restart B", "play"],
      },
    ],
    measures: LEADERS,
  },
};

const staleAtDeposed: Look<string | undefined> = ({ history }) => {
  const stale = history.succeeded("read").find(({ atDeposedLeader, invokedAt, key, value }) => {
    const epoch = history.sourcesOf(key, value).at(-1)?.epoch ?? 0;
    const earlier = history.succeeded("write").filter((it) => it.returnedAt < invokedAt);
    return atDeposedLeader && earlier.some(({ version }) => version && version.epoch > epoch);
  });
  return stale && `${stale.node} answered a read without the write of the new leader.`;
};

const DEPOSED: Challenge = {
  number: 9,
  title: "Read from a deposed leader",
  task: "Replace the leader without telling it. Then let client 2 get an outdated answer from it.",
  terms: {
    isolate: "If you isolate a node, only clients can still reach it.",
    linearizable: "A linearizable read returns the latest write that got an OK, or a later one.",
  },
  settings: THREE,
  controls: ["write", "read", "isolate", "promote"],
  reader: "2",
  lights: ["linearizable"],
  goals: {
    "Another node becomes leader": ({ history }) => history.epoch >= 2,
    "A write gets its OK there": ({ history }) =>
      history.succeeded("write").some(({ version }) => version && version.epoch >= 2),
    "The old leader still leads, and a read there misses it": (...run) => !!staleAtDeposed(...run),
  },
  hint: "Isolate A, promote B, and write at B, with Play after each. Then read at A.",
  solution: "isolate A; promote B; play; write 1 B x; play; read 2 A x local",
  lesson: "A node cannot know that it still leads, unless it asks the others.",
  section: "chapter 8, The Truth Is Defined by the Majority",
  repair: {
    question: "How can client 2 avoid the outdated answer?",
    harm: staleAtDeposed,
    choices: [
      { ...READ_MY_VERSION, effect: "Client 2 has not seen the new write, so it cannot name it." },
      WAIT_BEFORE_READING,
      {
        label: "Make each read linearizable",
        effect:
          "A leader first asks a quorum whether it still leads. If it cannot, the read fails.",
        rewrite: replacing(/local$/, "linearizable"),
      },
    ],
  },
};

const okAtDeposed: Look<string | undefined> = ({ history }) => {
  const write = history.succeeded("write").find(({ atDeposedLeader }) => atDeposedLeader);
  return write && `${write.node} said OK to x = ${write.value}, although it had been replaced.`;
};

const SPLIT_BRAIN: Challenge = {
  number: 10,
  title: "Split the brain",
  task:
    "C has just won an election with B's vote, and A knows nothing of it. This code has a bug: B " +
    "obeys A until it hears that C leads. Get an OK from A.",
  terms: { fencing: "Fencing means that a node that has voted refuses all older epochs." },
  settings: { ...THREE, bug: "no-fence" },
  opening: "cut A C; promote C; until C-B-lead",
  controls: ["write"],
  lights: ["kept"],
  goals: { "The old leader A says OK to a write": (...run) => !!okAtDeposed(...run) },
  hint: "Hold C's message “I lead” to B. Then write at A, and press Play.",
  solution: "hold C-B-lead; write 1 A x; play",
  lesson: "A vote is a promise to refuse older epochs, so an old leader finds no quorum.",
  section: "chapter 8, Fencing tokens",
  repair: {
    question: "How can the old leader be kept from saying OK?",
    harm: okAtDeposed,
    choices: [
      {
        label: "Wait a second before each write",
        effect: "No wait is long enough, because the news of an election can take any time.",
        rewrite: replacing(/^write .*/, "wait; $&"),
      },
      {
        label: "Let a voter refuse older epochs at once",
        effect: "This is the correct code. B refuses A, and without B, A has no quorum.",
        settings: { bug: undefined },
      },
    ],
    measures: LEADERS,
  },
};

const TOO_FEW_VOTES: Challenge = {
  number: 11,
  title: "Win an election alone",
  task:
    "An election should need 2 of the 3 votes. This code has a bug: one vote fewer will do. Lose " +
    "a write while every node keeps running, and without force.",
  settings: { ...THREE, bug: "r-minus-1" },
  controls: ["write", "isolate", "promote"],
  lights: ["kept"],
  goals: LOSS,
  hint: "A candidate now needs only its own vote. Isolate C, write x, and then promote C.",
  solution: "isolate C; write 1 A x; play; promote C; play",
  lesson: "The voters must overlap with the nodes that confirmed a write, so that one has it.",
  section: "chapter 5, Quorums for reading and writing",
  repair: {
    question: "How can every new leader have all writes that got an OK?",
    harm: harmTo("kept"),
    choices: [
      {
        label: "Require 2 of the 3 votes",
        effect: "This is the correct code. Any two voters include a node that has the write.",
        settings: { bug: undefined },
      },
      {
        label: "Wait a second before each election",
        effect: "A node that hears from nobody does not catch up, however long it waits.",
        rewrite: replacing(/^promote .*/, "wait; $&"),
      },
    ],
    measures: {
      ...LEADERS,
      "Nodes that an election needs": (world) => `${votesNeeded(world).needed}`,
    },
  },
};

export const FAILOVER: Chapter = {
  name: "failover",
  title: "Failover",
  about: "The leader is gone, or only seems to be. Who may take over?",
  challenges: [FORCED, DEPOSED, SPLIT_BRAIN, TOO_FEW_VOTES],
};
