/** The stale leader's read, and `level=linearizable`. */
import type { Lesson } from "./lesson.ts";
import type { Answer } from "./node-calls.ts";

export const staleLeader: Lesson = {
  id: "stale-leader",
  title: "The read of a stale leader",
  chapter: "Chapter 9, Linearizability",
  scene:
    "The leader is cut off, another node leads, and an account has gone from 100 to 20 there. " +
    "The old leader doesn't know, and answers a local read with 100. Now it is asked with " +
    "?level=linearizable.",
  question: "What does the old leader answer to that?",
  choices: ["100: it thinks that it leads", "20: it asks the others", "An error, and no value"],
  truth: 2,
  async play(stage) {
    const { leader, slowest } = stage;
    await stage.begin(100);
    const heir = await stage.replaceCutOff();
    await stage.mustWrite(heir, 20, { deed: "Write 20" });
    const tone = ({ body }: Answer) => (body.value === 100 ? "bad" : "good");
    await stage.read(leader, { deed: "A local read at the old leader", tone });
    const query = "?level=linearizable";
    const read = await stage.read(leader, { deed: "A linearizable read there", tone }, query);
    await stage.read(slowest, { deed: "A linearizable read at a follower", tone }, query);
    return {
      answer: !read.ok ? 2 : read.body.value === 100 ? 0 : 1,
      explanation:
        "Linearizable means: as if there were one copy, and each read saw the newest value. A " +
        "leader can't know by itself that it still leads, so it asks its followers after the " +
        "read has come, and answers only when enough of them confirm. The price: where the " +
        "network is broken, one side gets no answer. That is what the CAP theorem says.",
    };
  },
};
