/** A failover that loses an acknowledged write, and the quorum with which none is lost. */
import type { LabNode } from "../faults/local-lab.ts";
import type { Lesson } from "./lesson.ts";
import { LessonError } from "./lesson-error.ts";
import type { Answer } from "./node-calls.ts";
import type { Stage } from "./stage.ts";

export const lostWrite: Lesson = {
  id: "lost-write",
  title: "A failover that loses a write",
  chapter: "Chapter 5, Handling Node Outages",
  scene:
    "The write quorum is 0: the leader answers at once and sends the copies afterwards. It " +
    "answers a write with 200, and dies before a copy has arrived. A follower takes over.",
  question: "What does the new leader answer when it is asked for the key?",
  choices: ["What was written", "The old value: the write is gone", "An error"],
  truth: 1,
  async play(stage) {
    const { leader, followers } = stage;
    const [first = leader] = followers;
    const last = followers.at(-1) ?? first;
    await stage.begin("no order");
    const lost = await failOver(stage, { from: leader, to: first, quorum: 0, value: "order 1" });
    await stage.act(leader, "start");
    await stage.whole(first);
    stage.tell({ node: leader.name, deed: "Start it again", outcome: "it follows, empty-handed" });
    const kept = await failOver(stage, { from: first, to: last, quorum: 1, value: "order 2" });
    if (kept.body.value !== "order 2") throw new LessonError("A confirmed write was lost.");
    return {
      answer: !lost.ok ? 2 : lost.body.value === "order 1" ? 0 : 1,
      explanation:
        "With asynchronous replication only the dead leader had the write, so no failover can " +
        "save it, and its client was told that all is well. kvnode refused to promote until it " +
        "was forced. With a quorum of 1 one follower had the write before the answer left; " +
        `${last.name} had not got it, and took it from there before it led.`,
    };
  },
};

interface Failover {
  readonly from: LabNode;
  readonly to: LabNode;
  readonly quorum: number;
  readonly value: string;
}

/** A write that reaches `quorum` followers, never `to`, and then the leader's end. */
async function failOver(stage: Stage, { from, to, quorum, value }: Failover): Promise<Answer> {
  const others = [stage.leader, ...stage.followers].filter((node) => node !== from);
  const reached = others.filter((node) => node !== to).slice(0, quorum);
  await stage.turnQuorum(quorum, from);
  await stage.cut(
    from,
    others.filter((node) => !reached.includes(node)),
  );
  const deed = `Write ${JSON.stringify(value)} with a quorum of ${quorum}`;
  await stage.mustWrite(from, value, { deed });
  await stage.act(from, "kill");
  await stage.mend(from, others);
  stage.tell({ node: from.name, deed: "Kill it", outcome: "what only it had is gone" });
  const { ok, status, body } = await stage.promote(to);
  const refusal = `${status} ${body.error}: an acknowledged write could be lost`;
  stage.tell({ node: to.name, deed: "Promote it", outcome: ok ? "it leads" : refusal });
  if (!ok) {
    const forced = quorum === 0 && (await stage.promote(to, true)).ok;
    if (!forced) throw new LessonError(`${to.name} could not take over: ${body.message}`);
    stage.tell({ node: to.name, deed: "Force it", outcome: "it leads" });
  }
  const tone = ({ body }: Answer) => (body.value === value ? "good" : "bad");
  return stage.read(to, { deed: "Read the key at the new leader", tone });
}
