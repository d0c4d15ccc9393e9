/**
 * The textbook scenarios of replication, which have no injected bug (Martin Kleppmann, *Designing
 * Data-Intensive Applications*, first edition, chapter 5). Each has its own text and schedule,
 * because the simulator's schedules are written to expose bugs.
 */
import type { Story } from "../../../src/console/stories/story.ts";
import type { StoryStage } from "./story-stage.ts";

export interface Classic extends Pick<Story, "title" | "about" | "takeaway"> {
  readonly writeQuorum: number;
  readonly play: (stage: StoryStage) => void;
}

const KEY = "k0";

export const CLASSICS = {
  "replication-lag": {
    title: "Replication lag",
    about:
      "A write is acknowledged as soon as one follower has it. The other follower receives " +
      "it a little later. Until then, the two return different values.",
    takeaway:
      "The replicas agree again once no write is in flight. This is eventual consistency, " +
      "and it gives no guarantee of how soon that happens.",
    writeQuorum: 1,
    play(stage) {
      const arrive = stage.slow(0, 2);
      stage.until("it is acknowledged", stage.ask(0, "write", KEY));
      stage.until("1 answers", stage.readLocal(1, KEY));
      stage.until("2 answers", stage.readLocal(2, KEY));
      arrive();
      stage.until("2 has it", () => stage.sequenceAt(2, KEY) > 0);
      stage.pass(5);
      stage.until("2 answers again", stage.readLocal(2, KEY));
    },
  },
  "own-writes": {
    title: "Reading your own writes",
    about:
      "A client writes a value, then reads from a follower that does not have it yet, so " +
      "the write seems to be lost. The client then asks for a value at least as new as its " +
      "own write.",
    takeaway:
      "Every write returns its version. When a read passes that version as ?atleast=, the " +
      "follower waits until it has the write.",
    writeQuorum: 1,
    play(stage) {
      writtenEverywhere(stage);
      const arrive = stage.slow(0, 2);
      stage.until("it is acknowledged", stage.ask(0, "write", KEY));
      stage.until("2 answers", stage.readLocal(2, KEY));
      const answered = stage.readLocal(2, KEY, stage.lastWritten);
      stage.pass(5);
      arrive();
      stage.until("2 answers with the write", answered);
    },
  },
  "monotonic-reads": {
    title: "Monotonic reads",
    about:
      "A client reads from one follower, then from another that lags behind. For this " +
      "client, time goes backward.",
    takeaway:
      "To avoid this, always read from the same node, or pass the last version you saw as " +
      "?atleast=.",
    writeQuorum: 1,
    play(stage) {
      writtenEverywhere(stage);
      const arrive = stage.slow(0, 2);
      stage.until("it is acknowledged", stage.ask(0, "write", KEY));
      stage.until("1 answers", stage.readLocal(1, KEY));
      stage.until("2 answers", stage.readLocal(2, KEY));
      const answered = stage.readLocal(2, KEY, stage.lastWritten);
      stage.pass(5);
      arrive();
      stage.until("2 answers with what was seen", answered);
    },
  },
  "quorum-of-none": {
    title: "Asynchronous: a failover loses a write",
    about:
      "With a write quorum of 0, a write is acknowledged before any follower has it. That " +
      "is fast, but here the leader crashes right afterward.",
    takeaway:
      "With a quorum of 0, an acknowledged write is only as safe as a single node. With a " +
      "quorum of 1, it would not have been acknowledged until a follower had it too.",
    writeQuorum: 0,
    play(stage) {
      writtenEverywhere(stage);
      stage.slow(0, 1);
      stage.slow(0, 2);
      stage.until("it is acknowledged", stage.ask(0, "write", KEY));
      stage.kill(0);
      stage.force(1);
      stage.until("1 leads", () => stage.isFollowed(1, [2]));
      stage.until("1 answers", stage.readLocal(1, KEY));
    },
  },
} as const satisfies Record<string, Classic>;

export type ClassicName = keyof typeof CLASSICS;

function writtenEverywhere(stage: StoryStage): void {
  stage.until("the first is acknowledged", stage.ask(0, "write", KEY));
  stage.until("all have it", () => [1, 2].every((slot) => stage.sequenceAt(slot, KEY) > 0));
  stage.pass(20);
}
