/** Split brain and fencing: the old leader is cut off, and goes on. */
import type { Lesson } from "./lesson.ts";
import { LessonError } from "./lesson-error.ts";
import type { Answer } from "./node-calls.ts";

export const splitBrain: Lesson = {
  id: "split-brain",
  title: "Split brain and fencing",
  chapter: "Chapter 5, Leader Failure: Failover; chapter 8, Fencing Tokens",
  scene:
    "The network between the leader and its followers breaks, but the leader lives. A follower " +
    "takes over. Now two nodes think that they lead, and a client that has heard nothing of it " +
    "writes at the old one.",
  question: "What is that client told?",
  choices: [
    "200: the old leader takes the write",
    "An error: the write is refused, or nobody can say",
    "To go to the new leader",
  ],
  truth: 1,
  async play(stage) {
    const { leader } = stage;
    await stage.begin("seat free");
    const heir = await stage.replaceCutOff();
    await stage.mustWrite(heir, "Ann's seat", { deed: 'Ann writes "Ann\'s seat"' });
    const written = await stage.write(leader, "Bob's seat", {
      deed: 'Bob writes "Bob\'s seat"',
      tone: ({ ok }: Answer) => (ok ? "bad" : "good"),
    });
    await stage.mendAll(leader);
    const after = await stage.until(`${leader.name} to follow`, async () => {
      const read = await stage.read(leader);
      return read.body.value === "Ann's seat" && read;
    });
    const outcome = `it follows ${heir.name}, and holds ${JSON.stringify(after.body.value)}`;
    stage.tell({ node: leader.name, deed: "Mend the network", outcome, tone: "good" });
    if (written.ok) throw new LessonError("Both leaders have acknowledged a write.");
    return {
      answer: written.body.error === "not_leader" ? 2 : 1,
      explanation:
        "Before a node leads, enough others promise to hear no older leader any more. So the old " +
        "one finds nobody to confirm its writes: it is fenced off, though it knows nothing of " +
        "it. The number of the leader's epoch is the fencing token. With a quorum of 0 it would " +
        "have said 200, and Bob's write would be lost.",
    };
  },
};
