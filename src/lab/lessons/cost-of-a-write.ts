/** The latency of a write with asynchronous, semi-synchronous and synchronous replication. */
import { maxOf, minOf } from "../../base/arrays.ts";
import { duration } from "../../base/words.ts";
import type { Lesson } from "./lesson.ts";
import type { Stage } from "./stage.ts";

/** Each follower has this much more delay than the previous one. */
const STEP_MS = 40;
const WRITES = 5;

export const costOfAWrite: Lesson = {
  id: "cost-of-a-write",
  title: "Asynchronous, semi-synchronous, synchronous",
  chapter:
    "Designing Data-Intensive Applications, chapter 5: Synchronous Versus Asynchronous Replication",
  scene:
    `A write takes ${STEP_MS} ms to reach the first follower, ${2 * STEP_MS} ms to reach ` +
    "the second, and so on. The write quorum sets how many followers the leader waits for " +
    "before it acknowledges a write: none, one or all.",
  question: "How long does a write take when all followers must confirm it?",
  choices: [
    "As long as the nearest follower takes",
    "As long as the farthest follower takes",
    "As long as all followers added together",
  ],
  correctChoice: 1,
  async play(stage) {
    const { leader, followers } = stage;
    await stage.noDelay();
    await Promise.all(
      followers.map((node, index) => stage.slowDown(leader, node, (index + 1) * STEP_MS)),
    );
    const none = await timeWrites(stage, 0, "Asynchronous");
    const one = await timeWrites(stage, 1, "Semi-synchronous");
    const all = await timeWrites(stage, followers.length, "Synchronous");
    const farthestMs = followers.length * STEP_MS;
    const togetherMs = (farthestMs * (followers.length + 1)) / 2;
    const distances = [STEP_MS, farthestMs, togetherMs].map((ms) => Math.abs(all - ms));
    return {
      answer: distances.indexOf(minOf(distances)),
      explanation:
        "The leader sends the write to all followers at once, so the latency is that of the " +
        `slowest follower it waits for: ${duration(none)} with none, ${duration(one)} with ` +
        `one, and ${duration(all)} with all. A single stalled follower blocks every ` +
        "synchronous write, which is why most systems wait for only some followers.",
    };
  },
};

/** Returns the fastest of several writes in ms, which filters out noise from the machine. */
async function timeWrites(stage: Stage, quorum: number, name: string): Promise<number> {
  await stage.setQuorum(quorum);
  const times: number[] = [];
  for (let number = 1; number <= WRITES; number++) {
    const { ms } = await stage.mustWrite(stage.leader, number);
    times.push(ms);
  }
  const quickest = minOf(times);
  const deed = `${name}: ${WRITES} writes with a quorum of ${quorum}`;
  const outcome = `${duration(quickest)} to ${duration(maxOf(times))} each`;
  stage.report({ node: stage.leader.name, deed, outcome });
  return quickest;
}
