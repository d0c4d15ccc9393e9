/** What a write costs with asynchronous, semi-synchronous and synchronous replication. */
import { maxOf, minOf } from "../../base/arrays.ts";
import { duration } from "../../base/words.ts";
import type { Lesson } from "./lesson.ts";
import type { Stage } from "./stage.ts";

/** How much further away each follower is than the one before. */
const STEP_MS = 40;
const WRITES = 5;

export const costOfAWrite: Lesson = {
  id: "cost-of-a-write",
  title: "Asynchronous, semi-synchronous, synchronous",
  chapter: "Chapter 5, Synchronous Versus Asynchronous Replication",
  scene:
    `A copy takes ${STEP_MS} ms to the first follower, ${2 * STEP_MS} ms to the second, and so ` +
    "on. The leader answers a write when as many followers as the write quorum says have " +
    "confirmed it: none, one, or all.",
  question: "What does a write cost when all of them must confirm it?",
  choices: [
    "As much as the nearest follower takes",
    "As much as the farthest follower takes",
    "As much as all of them take together",
  ],
  truth: 1,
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
        "The copies leave at the same moment, so the slowest follower that is waited for " +
        `decides: ${duration(none)} with none, ${duration(one)} with one, ${duration(all)} with ` +
        "all. If one follower stands still, a synchronous write stands still with it. So most " +
        "systems wait for some of them.",
    };
  },
};

/** The quickest of a few writes in ms: what the machine adds by chance is not in it. */
async function timeWrites(stage: Stage, quorum: number, name: string): Promise<number> {
  await stage.turnQuorum(quorum);
  const times: number[] = [];
  for (let number = 1; number <= WRITES; number++) {
    const { ms } = await stage.mustWrite(stage.leader, number);
    times.push(ms);
  }
  const quickest = minOf(times);
  const deed = `${name}: ${WRITES} writes with a quorum of ${quorum}`;
  const outcome = `each ${duration(quickest)} to ${duration(maxOf(times))}`;
  stage.tell({ node: stage.leader.name, deed, outcome });
  return quickest;
}
