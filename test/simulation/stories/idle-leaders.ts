/**
 * Omits leaders that are replaced before they do anything for clients, together with their vote
 * requests and votes.
 */
import { type Beat, isBeat } from "./beats.ts";
import { isCarrier } from "./words.ts";

export function withoutIdleLeaders(beats: readonly Beat[]): readonly Beat[] {
  const idle = new Set<Beat>();
  const elections = [...beats.entries()].filter(([, beat]) => isBeat(beat, "leads"));
  for (const [index, [at, beat]] of elections.entries()) {
    const next = elections[index + 1];
    const leader = isBeat(beat, "leads") ? beat.content.node : -1;
    if (next === undefined || beats.slice(at, next[0]).some((each) => isWork(each, leader))) {
      continue;
    }
    const since = (elections[index - 1]?.[0] ?? -1) + 1;
    const own = beats.slice(since, at).filter((each) => isCampaign(each, leader));
    const end = beats.slice(at, next[0]).find((each) => isEnd(each, leader));
    for (const each of [...own, beat, ...(end === undefined ? [] : [end])]) {
      idle.add(each);
    }
  }
  return beats.filter((beat) => !idle.has(beat));
}

/** Whether the beat involves a client, data sent by this leader, or a fault. */
function isWork(beat: Beat, leader: number): boolean {
  const { content } = beat;
  const carries =
    isBeat(beat, "sends") && beat.content.from === leader && isCarrier(beat.content.words);
  return carries || content.kind === "asks" || content.kind === "hears" || beat.tone === "fault";
}

function isCampaign(beat: Beat, candidate: number): boolean {
  if (!isBeat(beat, "sends")) {
    return false;
  }
  const { from, to, words } = beat.content;
  return words.kind === "vote" ? to === candidate : from === candidate && isQuestion(words.kind);
}

function isQuestion(kind: string): boolean {
  return /^epoch \d+\?$/.test(kind);
}

function isEnd({ content }: Beat, leader: number): boolean {
  return content.kind === "steps-down" && content.node === leader;
}
