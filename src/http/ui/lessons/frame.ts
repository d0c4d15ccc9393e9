/** What the picture shows at one moment of a step. */
import type { LessonScene, SceneLink, SceneMessage, SceneNode } from "../../../api/lessons.ts";
import type { Timeline } from "./timeline.ts";

export interface Frame {
  readonly nodes: readonly SceneNode[];
  readonly links: readonly SceneLink[];
  /** The messages that have left so far. */
  readonly messages: readonly SentMessage[];
  /** True once everything has arrived. */
  readonly isStill: boolean;
}

export interface SentMessage extends SceneMessage {
  /** From 0 when it leaves to 1 when it arrives, or stops at a cut. */
  readonly progress: number;
}

export function frameAt(scene: LessonScene, timeline: Timeline, atMs: number): Frame {
  const { before, after } = scene;
  const { flights, stillMs } = timeline;
  const messages = flights
    .filter(({ startMs }) => startMs <= atMs)
    .map(({ message, startMs, endMs }) => {
      return { ...message, progress: Math.min(1, (atMs - startMs) / (endMs - startMs)) };
    });
  if (atMs >= stillMs) return { ...after, messages, isStill: true };

  const hasReplied = messages.some(({ kind }) => kind === "reply");
  const nodes = after.nodes.map((node, index): SceneNode => {
    const old = before.nodes[index] ?? node;
    const causes = flights.filter(({ message: { to, kind, fate } }) => {
      return to === node.name && kind !== "ack" && fate !== "lost";
    });
    if (causes.length > 0 && causes.every(({ endMs }) => endMs <= atMs)) return node;
    // A restarted node runs before anything reaches it.
    if (old.state !== node.state) return { ...node, value: null, version: null };
    // A value becomes stale when the client is told that a newer one was written.
    if (!hasReplied) return old;
    return { ...old, standing: old.value === node.value ? node.standing : "stale" };
  });
  // A cut link was restored by the time that a message crossed it.
  const isRestored = messages.some(({ from, to, fate }) => {
    return fate !== "lost" && before.links.some((l) => l.cut && l.from === from && l.to === to);
  });
  return { nodes, links: (isRestored ? after : before).links, messages, isStill: false };
}
