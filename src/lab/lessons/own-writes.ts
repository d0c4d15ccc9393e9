/** Reading your own writes, and `?atleast=` as the cure. */
import type { Lesson } from "./lesson.ts";

export const ownWrites: Lesson = {
  id: "own-writes",
  title: "Reading your own writes",
  chapter: "Chapter 5, Reading Your Own Writes",
  scene:
    "You post a comment. The leader has it, and answers with its version. The page reloads from " +
    "a follower that has not got it yet, and your comment is gone. So you ask that follower " +
    "again, with ?atleast= and the version of your write.",
  question: "What does the follower do now?",
  choices: [
    "It answers at once, without the comment",
    "It waits until it has the comment, and shows it",
    "It sends you to the leader",
  ],
  truth: 1,
  async play(stage) {
    const { leader, slowest } = stage;
    await stage.begin("no comment");
    await stage.turnQuorum(1);
    await stage.cut(leader, [slowest]);
    const written = await stage.mustWrite(leader, "my comment", { deed: 'Write "my comment"' });
    await stage.read(slowest, {
      deed: "Reload the page from a follower",
      tone: ({ body }) => (body.value === "my comment" ? "good" : "bad"),
    });
    const again = await stage.readAtLeast(slowest, String(written.body.version));
    return {
      answer: again.body.value === "my comment" ? 1 : again.ok ? 0 : 2,
      explanation:
        "Read-after-write consistency: you always see what you wrote yourself. A version is a " +
        "logical timestamp; the follower compares it with how far it has come, and waits. If " +
        "that takes too long it answers 503, and never with something older. Others may still " +
        "see the page without your comment for a while.",
    };
  },
};
