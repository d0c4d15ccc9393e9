/**
 * Who comes to lead and is replaced before it does anything for clients does not matter to a story:
 * neither its questions nor the promises that it got are told.
 */
import { type Beat, isBeat } from "./beats.ts";
import { isCarrier } from "./words.ts";

export function withoutVainLeaders(beats: readonly Beat[]): readonly Beat[] {
  const vain = new Set<Beat>();
  const elections = [...beats.entries()].filter(([, beat]) => isBeat(beat, "leads"));
  for (const [index, [at, beat]] of elections.entries()) {
    const next = elections[index + 1];
    const leader = isBeat(beat, "leads") ? beat.tells.node : -1;
    if (next === undefined || beats.slice(at, next[0]).some((each) => isWork(each, leader))) {
      continue;
    }
    const since = (elections[index - 1]?.[0] ?? -1) + 1;
    const own = beats.slice(since, at).filter((each) => isCandidacy(each, leader));
    const end = beats.slice(at, next[0]).find((each) => isEnd(each, leader));
    for (const each of [...own, beat, ...(end === undefined ? [] : [end])]) {
      vain.add(each);
    }
  }
  return beats.filter((beat) => !vain.has(beat));
}

/** A client, or somebody who is brought something, or a misfortune. */
function isWork(beat: Beat, leader: number): boolean {
  const { tells } = beat;
  const carries =
    isBeat(beat, "sends") && beat.tells.from === leader && isCarrier(beat.tells.words);
  return carries || tells.kind === "asks" || tells.kind === "hears" || beat.tone === "fault";
}

function isCandidacy(beat: Beat, candidate: number): boolean {
  if (!isBeat(beat, "sends")) {
    return false;
  }
  const { from, to, words } = beat.tells;
  return words.kind === "I promise"
    ? to === candidate
    : from === candidate && isQuestion(words.kind);
}

function isQuestion(kind: string): boolean {
  return /^epoch \d+\?$/.test(kind);
}

function isEnd({ tells }: Beat, leader: number): boolean {
  return tells.kind === "steps-down" && tells.node === leader;
}
