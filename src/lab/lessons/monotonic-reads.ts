/** Monotonic reads: who asks a quick and a slow follower sees time go back. */
import type { Lesson } from "./lesson.ts";

export const monotonicReads: Lesson = {
  id: "monotonic-reads",
  title: "Monotonic reads",
  chapter: "Chapter 5, Monotonic Reads",
  scene:
    "The score of a match changes from 0:0 to 1:0. One follower has the change, another one " +
    "not yet. You load the page twice, and each time another follower answers: first the quick " +
    "one, then the slow one.",
  question: "What do you see?",
  choices: ["1:0, then 1:0", "0:0, then 1:0", "1:0, then 0:0"],
  truth: 2,
  async play(stage) {
    const { leader, slowest, followers } = stage;
    const [quick = leader] = followers;
    await stage.begin("0:0");
    await stage.turnQuorum(1);
    await stage.cut(leader, [slowest]);
    const written = await stage.mustWrite(leader, "1:0", { deed: 'Write "1:0"' });
    const version = String(written.body.version);
    const first = await stage.read(quick, { deed: "Load the page" }, `?atleast=${version}`);
    const second = await stage.read(slowest, {
      deed: "Load it again",
      tone: ({ body }) => (body.value === first.body.value ? "good" : "bad"),
    });
    await stage.read(quick, { deed: "Cure 1: ask the same node again", tone: () => "good" });
    await stage.readAtLeast(slowest, version, "Cure 2: ask for at least the version that you saw");
    const seen = [first, second].map(({ body }) => body.value).join(", then ");
    return {
      answer: this.choices.indexOf(seen),
      explanation:
        "Each follower is right for its own time, but the reader has moved to an earlier one. " +
        "Monotonic reads promise that this never happens: weaker than strong consistency, and " +
        "stronger than eventual consistency. One node never goes back by itself, so it is enough " +
        "that each user stays with one, or says which version was seen last.",
    };
  },
};
