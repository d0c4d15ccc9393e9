/**
 * Monotonic reads: a client that reads from a fast and then a slow follower sees time go backward.
 */
import { BOOK, type Lesson } from "./lesson.ts";

export const monotonicReads: Lesson = {
  id: "monotonic-reads",
  title: "Monotonic reads",
  chapter: `${BOOK}, chapter 5: Monotonic Reads`,
  scene:
    "The score of a match changes from 0:0 to 1:0. One follower has received the change and " +
    "another has not. You load the page twice. The fast follower serves the first request, " +
    "and the slow one serves the second.",
  question: "What do you see?",
  choices: ["1:0, then 1:0", "0:0, then 1:0", "1:0, then 0:0"],
  correctChoice: 2,
  async play(stage) {
    const { leader, slowest, followers } = stage;
    const [quick = leader] = followers;
    const version = await stage.leaveSlowestBehind("0:0", "1:0");
    const first = await stage.read(
      quick,
      { deed: "Load the page", intro: "You load the page." },
      `?atleast=${version}`,
    );
    const second = await stage.read(slowest, {
      deed: "Load it again",
      intro: "You load it again, and another follower serves the request.",
      anomaly: "Read went back in time",
      tone: ({ body }) => (body.value === first.body.value ? "good" : "bad"),
    });
    await stage.read(quick, {
      deed: "Fix 1: always read from the same node",
      intro: "Fix 1: you always read from the same node.",
      tone: () => "good",
    });
    await stage.readAtLeast(slowest, version, {
      deed: "Fix 2: request at least the version you saw",
      intro: `Fix 2: you request at least the version that you saw, ${version}.`,
    });
    const seen = [first, second].map(({ body }) => body.value).join(", then ");
    return {
      answer: this.choices.indexOf(seen),
      explanation:
        "Each follower returned a value that was correct at some point, but the second read " +
        "went back in time. Monotonic reads guarantee that this never happens. That is " +
        "weaker than strong consistency, but stronger than eventual consistency. A single " +
        "node never goes backward, so it is enough for each user to stay with one node, or " +
        "to send the last version they saw.",
    };
  },
};
