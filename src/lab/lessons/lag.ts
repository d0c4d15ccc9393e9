/** Replication lag: reading from a follower right after a write. */
import { duration } from "../../base/words.ts";
import { BOOK, type Lesson } from "./lesson.ts";

export const lag: Lesson = {
  id: "lag",
  title: "Replication lag",
  chapter: `${BOOK}, chapter 5: Problems with Replication Lag`,
  scene:
    "The write quorum is 1, and the link to the last follower is temporarily cut. The " +
    "leader acknowledges a write. Then a client reads the key from that follower.",
  question: "What does the follower return?",
  choices: ["The new value", "The old value", "An error, because it is behind"],
  correctChoice: 1,
  async play(stage) {
    const { leader, followers, slowest } = stage;
    await stage.begin("old price");
    await stage.setQuorum(1);
    await stage.cutOff(leader, [slowest]);
    await stage.mustWrite(leader, "new price", { deed: 'Write "new price"' });
    const read = await stage.read(slowest, {
      deed: "Read from this follower right away",
      intro: `The client reads from ${slowest.name} right away.`,
      anomaly: "Stale read",
      tone: ({ body }) => (body.value === "new price" ? "good" : "bad"),
    });
    const { scene, ms } = await stage.observe(async () => {
      await stage.restore(leader, [slowest]);
      await stage.untilHas(slowest, "new price");
    });
    stage.report({
      node: slowest.name,
      deed: "Restore the link and read until the write arrives",
      outcome: `"new price" after ${duration(ms)}`,
      tone: "good",
      scene,
      caption: `The link is restored. ${slowest.name} has "new price" after ${duration(ms)}.`,
    });
    return {
      answer: !read.ok ? 2 : read.body.value === "new price" ? 0 : 1,
      explanation:
        "A follower returns the data it has, and it can't know about writes it has not " +
        "received. With a quorum of 1, the leader waited for only one of its " +
        `${followers.length} followers, and not for this one. Once writes stop, all ` +
        "followers catch up. This is eventual consistency: there is no limit on how long it " +
        "takes.",
    };
  },
};
