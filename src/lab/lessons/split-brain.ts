/** Split brain and fencing: the old leader is cut off but keeps running. */
import type { Lesson } from "./lesson.ts";
import { LessonError } from "./lesson-error.ts";
import type { Answer } from "./node-calls.ts";

export const splitBrain: Lesson = {
  id: "split-brain",
  title: "Split brain and fencing",
  chapter:
    "Designing Data-Intensive Applications, chapter 5: Leader Failure: Failover, and chapter " +
    "8: Fencing Tokens",
  scene:
    "The leader is cut off from its followers but keeps running. A follower is promoted, so " +
    "two nodes now believe that they are the leader. A client that does not know about the " +
    "failover writes to the old leader.",
  question: "What response does that client get?",
  choices: [
    "200, because the old leader accepts the write",
    "An error, because the write can't be confirmed",
    "A redirect to the new leader",
  ],
  correctChoice: 1,
  async play(stage) {
    const { leader } = stage;
    await stage.begin("seat free");
    const successor = await stage.replaceCutOff();
    await stage.mustWrite(successor, "Ann's seat", { deed: 'Ann writes "Ann\'s seat"' });
    const written = await stage.write(leader, "Bob's seat", {
      deed: 'Bob writes "Bob\'s seat"',
      tone: ({ ok }: Answer) => (ok ? "bad" : "good"),
    });
    await stage.restoreAll(leader);
    const after = await stage.until(`${leader.name} to become a follower`, async () => {
      const read = await stage.read(leader);
      return read.body.value === "Ann's seat" && read;
    });
    const outcome = `it follows ${successor.name} and has ${JSON.stringify(after.body.value)}`;
    stage.report({ node: leader.name, deed: "Restore the network", outcome, tone: "good" });
    if (written.ok) throw new LessonError("Both leaders acknowledged a write.");
    return {
      answer: written.body.error === "not_leader" ? 2 : 1,
      explanation:
        "A node becomes leader only after enough others have voted for it, and a node that " +
        "has voted rejects all older leaders. The old leader therefore can't get its writes " +
        "confirmed: it is fenced off without knowing it. The leader's epoch number is the " +
        "fencing token. With a quorum of 0, the old leader would have returned 200, and " +
        "Bob's write would have been lost.",
    };
  },
};
