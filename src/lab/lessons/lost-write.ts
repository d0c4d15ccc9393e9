/** A failover that loses an acknowledged write, and the quorum that prevents the loss. */
import type { LabNode } from "../faults/local-lab.ts";
import type { Lesson } from "./lesson.ts";
import { LessonError } from "./lesson-error.ts";
import type { Answer } from "./node-calls.ts";
import type { Stage } from "./stage.ts";

export const lostWrite: Lesson = {
  id: "lost-write",
  title: "A failover that loses a write",
  chapter: "Designing Data-Intensive Applications, chapter 5: Handling Node Outages",
  scene:
    "The write quorum is 0, so the leader acknowledges a write first and replicates it " +
    "afterward. It responds to a write with 200 and crashes before any follower has " +
    "received it. A follower is then promoted.",
  question: "What does the new leader return for the key?",
  choices: ["The value that was written", "The old value, because the write is lost", "An error"],
  correctChoice: 1,
  async play(stage) {
    const { leader, followers } = stage;
    const [first = leader] = followers;
    const last = followers.at(-1) ?? first;
    await stage.begin("no order");
    const lost = await failOver(stage, { from: leader, to: first, quorum: 0, value: "order 1" });
    await stage.act(leader, "start");
    await stage.whole(first);
    stage.report({
      node: leader.name,
      deed: "Restart it",
      outcome: "it rejoins as a follower and catches up",
    });
    const kept = await failOver(stage, { from: first, to: last, quorum: 1, value: "order 2" });
    if (kept.body.value !== "order 2") throw new LessonError("An acknowledged write was lost.");
    return {
      answer: !lost.ok ? 2 : lost.body.value === "order 1" ? 0 : 1,
      explanation:
        "With asynchronous replication, only the crashed leader had the write. No failover " +
        "can recover it, even though the client was told that it succeeded. That is why " +
        "kvnode refused the promotion until it was forced. With a quorum of 1, one follower " +
        `had the write before it was acknowledged. ${last.name} fetched it from that ` +
        "follower before becoming leader.",
    };
  },
};

interface Failover {
  readonly from: LabNode;
  readonly to: LabNode;
  readonly quorum: number;
  readonly value: string;
}

/**
 * Sends a write that reaches `quorum` followers but not `to`, kills the leader, and promotes `to`.
 */
async function failOver(stage: Stage, { from, to, quorum, value }: Failover): Promise<Answer> {
  const others = [stage.leader, ...stage.followers].filter((node) => node !== from);
  const reached = others.filter((node) => node !== to).slice(0, quorum);
  await stage.setQuorum(quorum, from);
  await stage.cut(
    from,
    others.filter((node) => !reached.includes(node)),
  );
  const deed = `Write ${JSON.stringify(value)} with a quorum of ${quorum}`;
  await stage.mustWrite(from, value, { deed });
  await stage.act(from, "kill");
  await stage.restore(from, others);
  stage.report({
    node: from.name,
    deed: "Kill it",
    outcome: "data stored only on this node is lost",
  });
  const { ok, status, body } = await stage.promote(to);
  const refusal = `${status} ${body.error}: an acknowledged write could be lost`;
  stage.report({ node: to.name, deed: "Promote it", outcome: ok ? "it is the leader" : refusal });
  if (!ok) {
    const forced = quorum === 0 && (await stage.promote(to, true)).ok;
    if (!forced) throw new LessonError(`${to.name} could not be promoted: ${body.message}`);
    stage.report({ node: to.name, deed: "Force the promotion", outcome: "it is the leader" });
  }
  const tone = ({ body }: Answer) => (body.value === value ? "good" : "bad");
  return stage.read(to, { deed: "Read the key from the new leader", tone });
}
