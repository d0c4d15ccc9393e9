/** Reading from a stale leader, with and without `level=linearizable`. */
import { BOOK, type Lesson } from "./lesson.ts";
import type { StepReport } from "./stage.ts";

export const staleLeader: Lesson = {
  id: "stale-leader",
  title: "Reading from a stale leader",
  chapter: `${BOOK}, chapter 9: Linearizability`,
  scene:
    "The leader is cut off and another node is promoted. On the new leader, an account " +
    "balance changes from 100 to 20. The old leader does not know this, and a local read " +
    "there still returns 100. Now a client reads from it with ?level=linearizable.",
  question: "What does the old leader return?",
  choices: [
    "100, because it believes that it is the leader",
    "20, because it checks with the other nodes",
    "An error instead of a value",
  ],
  correctChoice: 2,
  async play(stage) {
    const { leader, slowest } = stage;
    await stage.begin(100);
    const successor = await stage.replaceCutOff();
    await stage.mustWrite(successor, 20, { deed: "Write 20" });
    const step = (level: string, from: string): StepReport => ({
      deed: `${level} read from ${from}`,
      intro: `The client sends a ${level.toLowerCase()} read to ${from}.`,
      anomaly: "Stale read",
      tone: ({ body }) => (body.value === 100 ? "bad" : "good"),
    });
    await stage.read(leader, step("Local", "the old leader"));
    const query = "?level=linearizable";
    const read = await stage.read(leader, step("Linearizable", "the old leader"), query);
    await stage.read(slowest, step("Linearizable", "a follower"), query);
    return {
      answer: !read.ok ? 2 : read.body.value === 100 ? 0 : 1,
      explanation:
        "A linearizable system behaves as if there were only one replica, so every read " +
        "sees the latest value. A leader can't tell on its own whether it has been " +
        "replaced. After it receives a read, it checks with its followers and responds only " +
        "when enough of them confirm. The cost is that one side of a network partition " +
        "can't serve such reads. This is the trade-off that the CAP theorem describes.",
    };
  },
};
