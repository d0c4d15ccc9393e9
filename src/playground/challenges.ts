/** The challenges. Their goals look at the history, so any way to reach them counts. */
import type { Findings, LightName } from "./lights.ts";
import type { MoveName } from "./moves.ts";
import { type Settings, type SteeredWorld, THREE } from "./steered-world.ts";

/** A kind of move, or a choice among clients, keys or read levels. */
export type Control = MoveName | "client" | "key" | "level";

type Goal = (world: SteeredWorld, findings: Findings) => boolean;

export interface Challenge {
  readonly title: string;
  readonly task: string;
  readonly goals: Readonly<Record<string, Goal>>;
  readonly hint: string;
  readonly solution: string;
  readonly lesson: string;
  /** In the first edition of *Designing Data-Intensive Applications*. */
  readonly section: string;
  readonly settings: Settings;
  /** Besides writes, and the moves on messages and time. */
  readonly controls: readonly Control[];
}

const breaks =
  (light: LightName): Goal =>
  (_, findings) =>
    findings[light]?.state === "broken";
const acknowledged: Goal = ({ history }) => history.succeeded("write").length > 0;
const replaced: Goal = ({ history }) => history.epoch >= 2;
const LOSS = {
  "A write gets its OK": acknowledged,
  "A new leader does not have it": breaks("kept"),
};

const twoCrashed: Goal = (world) =>
  !world.isRunning("A") && world.lanes.filter((lane) => !world.isRunning(lane)).length >= 2;

export const CHALLENGES: readonly Challenge[] = [
  {
    title: "Find the fastest safe quorum",
    task:
      "The quorum is how many followers must confirm a write. Fewer is faster. Find the smallest " +
      "with which these six nodes survive the crash of the leader and a follower.",
    goals: {
      "A write gets its OK": acknowledged,
      "The leader A and a follower crash": twoCrashed,
      "The four that are left elect a leader": survives,
      "No smaller quorum would do": (world) => survives(world) && world.lastElection.quorum === 2,
    },
    hint:
      "Set the quorum, write, crash two nodes and promote a third, with Play after each. Two " +
      "crashes must leave a copy of every write, and the leader holds one of the copies.",
    solution: "quorum 2; play; write 1 A x; play; crash A; crash B; promote C; play",
    lesson: "A write that k followers have confirmed survives the loss of any k nodes.",
    section: "chapter 5, Synchronous Versus Asynchronous Replication",
    settings: { nodes: 6, writeQuorum: 1 },
    controls: ["quorum", "crash", "promote"],
  },
  {
    title: "Miss your own write",
    task: "Write x, get the OK, and then fail to read it. Then read in a way that cannot miss it.",
    goals: {
      "After its OK, a read misses the write": breaks("ownWrites"),
      "A later read finds it, and not by luck": ({ history }, { ownWrites }) =>
        history.succeeded("read").some(({ invokedAt, node, level }) => {
          const isLater = invokedAt > (ownWrites?.proof[1]?.invokedAt ?? invokedAt);
          return isLater && (node === "A" || level !== "local");
        }),
    },
    hint: "Hold the write on its way to C, press Play, and read at C. Then change the read level.",
    solution:
      "write 1 A x; hold A-C-entries; play; read 1 C x local; read 1 C x atleast; " +
      "deliver A-C-entries",
    lesson: "To see your own writes, read at the leader, or name the version that you need.",
    section: "chapter 5, Reading Your Own Writes",
    settings: THREE,
    controls: ["read", "level"],
  },
  {
    title: "Make time run backward",
    task: "Let one client read x twice, and get an older value the second time.",
    goals: { "A client reads a value, and then an older one": breaks("monotonic") },
    hint: "Deliver a write to only one follower. Read there first, and then at the other.",
    solution: "write 1 A x; hold A-C-entries; play; read 2 B x local; read 2 C x local",
    lesson: "Followers lag by different amounts, so a client that switches can go back in time.",
    section: "chapter 5, Monotonic Reads",
    settings: THREE,
    controls: ["read", "client"],
  },
  {
    title: "Go backward with a full quorum",
    task: "Now a write waits for both followers. Make time run backward for a reader anyway.",
    goals: { "A client reads a value, and then an older one": breaks("monotonic") },
    hint: "The quorum delays only the writer's OK. A reader does not have to wait for that.",
    solution: "write 1 A x; deliver A-B-entries; read 2 B x local; read 2 C x local",
    lesson: "No quorum makes a write appear on all nodes at the same moment.",
    section: "chapter 5, Limitations of Quorum Consistency",
    settings: { ...THREE, writeQuorum: 2 },
    controls: ["read", "client"],
  },
  {
    title: "See an answer before its question",
    task: "Write x, a question, and then y, its answer. Let a reader find y, and then no x.",
    goals: { "A client sees the later write, and then misses the earlier": breaks("prefix") },
    hint: "Hold x on its way to C, so that y overtakes it. At C, read y and then x.",
    solution:
      "write 1 A x; hold A-C-entries; play; write 1 A y; play; read 2 C y local; read 2 C x local",
    lesson: "Writes that travel separately can arrive in any order, so an effect can come first.",
    section: "chapter 5, Consistent Prefix Reads",
    settings: THREE,
    controls: ["read", "client", "key"],
  },
  {
    title: "Make a timed-out write take effect",
    task: "Let a write fail with a timeout. Then show that it has happened all the same.",
    goals: {
      "A write times out": (world) => timedOut(world).length > 0,
      "Afterward, a read at a follower returns it": (world) =>
        timedOut(world).some(({ value, returnedAt }) =>
          world.history
            .succeeded("read")
            .some((it) => it.value === value && it.invokedAt > returnedAt && it.node !== "A"),
        ),
    },
    hint: "Hold both copies of a write, and wait until the leader gives up. Then deliver one.",
    solution:
      "write 1 A x; hold A-B-entries; hold A-C-entries; wait; wait; wait; deliver A-B-entries; " +
      "read 1 B x local",
    lesson: "A timeout does not mean no; it means that the client cannot know.",
    section: "chapter 8, Unreliable Networks",
    settings: THREE,
    controls: ["read"],
  },
  {
    title: "Lose a write at quorum 0",
    task: "With a quorum of 0, the leader says OK without waiting. Lose a write that got its OK.",
    goals: LOSS,
    hint: "Crash A before the write arrives anywhere. The others then take over only by force.",
    solution: "write 1 A x; crash A; force B; play",
    lesson: "With asynchronous replication, a failover loses what only the old leader had.",
    section: "chapter 5, Handling Node Outages",
    settings: { ...THREE, writeQuorum: 0 },
    controls: ["read", "crash", "promote", "force"],
  },
  {
    title: "Lose a write at quorum 1",
    task: "Now each OK means that two nodes have the write. Lose one without erasing a disk.",
    goals: LOSS,
    hint: "Keep a write from C. Then force C to lead while it can reach neither of the others.",
    solution: "write 1 A x; hold A-C-entries; play; crash A; crash B; force C; play",
    lesson: "When too many nodes are gone, you must choose between waiting and losing writes.",
    section: "chapter 5, Handling Node Outages",
    settings: THREE,
    controls: ["read", "crash", "isolate", "promote", "force"],
  },
  {
    title: "Read from a deposed leader",
    task: "Replace the leader without telling it, and get an outdated value from it.",
    goals: {
      "Another node becomes leader": replaced,
      "A node that still acts as leader misses a write that got its OK": ({ history }) =>
        history.succeeded("read").some(({ atDeposedLeader, invokedAt, key, value }) => {
          const epoch = history.sourcesOf(key, value).at(-1)?.epoch ?? 0;
          const earlier = history.succeeded("write").filter((it) => it.returnedAt < invokedAt);
          return atDeposedLeader && earlier.some(({ version }) => version && version.epoch > epoch);
        }),
    },
    hint: "Isolate A, promote B, and write at B. Clients can still reach A.",
    solution: "isolate A; promote B; play; write 1 B x; play; read 1 A x local",
    lesson: "A node cannot know that it still leads, so a linearizable read asks a quorum first.",
    section: "chapter 8, The Truth Is Defined by the Majority",
    settings: THREE,
    controls: ["read", "level", "isolate", "promote"],
  },
  {
    title: "Split the brain",
    task:
      "This code has a bug: a node that has voted for a new leader still obeys the old one. Get " +
      "an OK from the old leader after a new one was elected.",
    goals: {
      "Another node becomes leader": replaced,
      "The old leader still says OK to a new write": ({ history }) =>
        history.succeeded("write").some(({ atDeposedLeader }) => atDeposedLeader),
    },
    hint:
      "Cut the link A–C and promote C. Press Next until C sends “I lead” to B, and hold that " +
      "message. Then write at A.",
    solution: "cut A C; promote C; until C-B-lead; hold C-B-lead; write 1 A x; play",
    lesson: "A vote is a promise to refuse older epochs, which makes the epoch a fencing token.",
    section: "chapter 8, Fencing tokens",
    settings: { ...THREE, bug: "no-fence" },
    controls: ["cut", "promote"],
  },
  {
    title: "Elect a node that lacks a write",
    task: "This code has a bug: an election needs one vote too few. Lose a write without force.",
    goals: LOSS,
    hint: "Of three nodes, a candidate now needs only its own vote. Let it hear from nobody.",
    solution: "isolate C; write 1 A x; play; promote C; play",
    lesson: "The voters must overlap with every write quorum, so that one of them has the write.",
    section: "chapter 5, Quorums for reading and writing",
    settings: { ...THREE, bug: "r-minus-1" },
    controls: ["read", "crash", "isolate", "promote"],
  },
  {
    title: "Bring a deleted key back",
    task:
      "A delete leaves a marker, called a tombstone. This code has a bug: it forgets the marker " +
      "once a quorum has it. Make a deleted key return for good.",
    goals: {
      "A delete gets its OK": ({ history }) => history.succeeded("delete").some((it) => it.version),
      "A node that has caught up still has the key": (_, { converges, kept }) =>
        [converges, kept].some((finding) => finding?.proof[0]?.kind === "delete"),
    },
    hint: "Write x everywhere. Delete it while C is down, wait a second, and restart C.",
    solution:
      "write 1 A x; play; crash C; delete 1 A x; play; wait; restart C; play; read 1 C x local",
    lesson: "A tombstone must stay until every replica has seen it, or the delete is forgotten.",
    section: "chapter 5, Merging concurrently written values",
    settings: { ...THREE, bug: "tombstone-at-quorum" },
    controls: ["read", "delete", "crash", "isolate"],
  },
];

/** Whether the present leader was elected while two nodes were down, one of them node A. */
function survives({ lastElection: { down }, leaders }: SteeredWorld): boolean {
  return leaders.length > 0 && down.length >= 2 && down.includes("A");
}

function timedOut({ history }: SteeredWorld) {
  return history.operations.filter(
    ({ kind, outcome }) => kind === "write" && outcome === "unknown",
  );
}
