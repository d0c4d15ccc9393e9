/** Replication lag: a follower is read right after a write. */
import { duration } from "../../base/words.ts";
import type { Lesson } from "./lesson.ts";

export const lag: Lesson = {
  id: "lag",
  title: "Replication lag",
  chapter: "Chapter 5, Problems with Replication Lag",
  scene:
    "The write quorum is 1, and the network to the last follower stands still for a while. A " +
    "write is acknowledged at the leader. Then somebody reads the key at that follower.",
  question: "What does the follower answer?",
  choices: ["The new value", "The old value", "An error, since it is behind"],
  truth: 1,
  async play(stage) {
    const { leader, followers, slowest } = stage;
    await stage.begin("old price");
    await stage.turnQuorum(1);
    await stage.cut(leader, [slowest]);
    await stage.mustWrite(leader, "new price", { deed: 'Write "new price"' });
    const read = await stage.read(slowest, {
      deed: "Read it there at once",
      tone: ({ body }) => (body.value === "new price" ? "good" : "bad"),
    });
    const mendedAt = performance.now();
    await stage.mend(leader, [slowest]);
    await stage.until(`the write to reach ${slowest.name}`, async () => {
      return (await stage.read(slowest)).body.value === "new price";
    });
    const ms = performance.now() - mendedAt;
    stage.tell({
      ...{ node: slowest.name, deed: "Let its network go on, and read until it is there" },
      ...{ outcome: `"new price" after ${duration(ms)}`, tone: "good" },
    });
    return {
      answer: !read.ok ? 2 : read.body.value === "new price" ? 0 : 1,
      explanation:
        "A follower answers with what it holds, and does not know what it has not heard of. With " +
        `a quorum of 1 the leader waited for one of its ${followers.length} followers, and this ` +
        "was another one. When writes stop, all followers catch up: that is eventual " +
        "consistency, and nothing bounds how long it takes.",
    };
  },
};
