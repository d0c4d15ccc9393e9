/** Reading your own writes, and how `?atleast=` guarantees it. */
import { BOOK, type Lesson } from "./lesson.ts";

export const ownWrites: Lesson = {
  id: "own-writes",
  title: "Reading your own writes",
  chapter: `${BOOK}, chapter 5: Reading Your Own Writes`,
  scene:
    "You post a comment. The leader stores it and returns its version. The page then " +
    "reloads from a follower that has not received it yet, and your comment is missing. You " +
    "read from that follower again, this time with ?atleast= set to the version of your " +
    "write.",
  question: "What does the follower do now?",
  choices: [
    "It responds at once, without the comment",
    "It waits until it has the comment, then returns it",
    "It redirects you to the leader",
  ],
  correctChoice: 1,
  async play(stage) {
    const { slowest } = stage;
    const version = await stage.leaveSlowestBehind("no comment", "my comment");
    await stage.read(slowest, {
      deed: "Reload the page from a follower",
      intro: `The page reloads from ${slowest.name}.`,
      anomaly: "Own write missing",
      tone: ({ body }) => (body.value === "my comment" ? "good" : "bad"),
    });
    const again = await stage.readAtLeast(slowest, version);
    return {
      answer: again.body.value === "my comment" ? 1 : again.ok ? 0 : 2,
      explanation:
        "This is read-after-write consistency: you always see your own writes. A version is " +
        "a logical timestamp. The follower compares it with its own position and waits " +
        "until it has caught up. If that takes too long, it returns 503 rather than an " +
        "older value. Other users may not see your comment for a while.",
    };
  },
};
