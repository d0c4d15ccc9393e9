/**
 * Reorders a broadcast and its replies. A node may send to its second peer only after the first has
 * replied. That order is irrelevant, so a story shows all requests first and then all replies.
 */
import { type Beat, type BeatOf, isBeat } from "./beats.ts";

export function inRounds(beats: readonly Beat[]): readonly Beat[] {
  const ordered: Beat[] = [];
  for (let at = 0; at < beats.length; ) {
    const round = roundAt(beats, at);
    const first = round[0]?.content;
    const asks = round.filter(({ content }) => content.from === first?.from);
    const answers = round.filter((beat) => !asks.includes(beat));
    // Node states belong to the point in time, so they do not move with the message.
    const nodes = round.map((beat) => beat.nodes);
    for (const [index, beat] of [...asks, ...answers].entries()) {
      beat.nodes = nodes[index] ?? beat.nodes;
      ordered.push(beat);
    }
    ordered.push(...(round.length === 0 ? beats.slice(at, at + 1) : []));
    at += Math.max(1, round.length);
  }
  return ordered;
}

/** The longest run of one message from one node and identical replies to it. */
function roundAt(beats: readonly Beat[], at: number): readonly BeatOf<"sends">[] {
  const round: BeatOf<"sends">[] = [];
  const textOf = ({ content }: BeatOf<"sends">) =>
    `${content.words.kind} ${content.words.items.join()}`;
  for (const beat of beats.slice(at)) {
    if (!isBeat(beat, "sends")) break;
    const first = round[0] ?? beat;
    const isAsked = beat.content.from === first.content.from && textOf(beat) === textOf(first);
    const answer = round.find(({ content }) => content.to === first.content.from);
    const isAnswer =
      beat.content.to === first.content.from && textOf(beat) === textOf(answer ?? beat);
    if (!isAsked && !isAnswer) break;
    round.push(beat);
  }
  return round;
}
