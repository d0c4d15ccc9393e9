/**
 * Merges scenes into steps. A scene is one or two sentences and one row of the diagram. Related
 * scenes form one step, such as a request and its response, a write and its replication, or two
 * faults.
 */
import type { Step, Tone } from "../../../src/console/stories/story.ts";
import { type Beat, isBeat } from "./beats.ts";
import { isCarrier } from "./words.ts";

export interface Scene {
  readonly beats: readonly Beat[];
  readonly text: string;
  readonly sign: string;
  /** The default is the tone of its first beat. */
  readonly tone?: Tone;
  readonly isCalm?: boolean;
}

/** The role of a scene, which decides whether it can join the previous one. */
type Part =
  | "fault"
  | "decision"
  | "question"
  | "copies"
  | "confirmation"
  | "answer"
  | "candidacy"
  | "promise"
  | "leads"
  | "handover"
  | "refusal"
  | "note"
  | "noted"
  | "late"
  | "end"
  | "verdict"
  | "other";

/** The roles that may follow each role within a step. */
const FOLLOWERS: Readonly<Partial<Record<Part, readonly Part[]>>> = {
  fault: ["fault", "decision", "late"],
  question: ["copies", "answer"],
  copies: ["confirmation"],
  confirmation: ["answer"],
  candidacy: ["promise", "leads"],
  promise: ["leads", "verdict"],
  handover: ["leads"],
  refusal: ["answer"],
  note: ["noted"],
  late: ["promise", "refusal", "answer", "leads", "confirmation"],
  end: ["copies", "handover", "verdict"],
};

/** A step has one or two sentences. */
const SENTENCES_MAX = 2;

export function stepsOf(scenes: readonly Scene[]): Step[] {
  const groups: { scenes: Scene[]; text: string }[] = [];
  for (const [index, scene] of scenes.entries()) {
    const group = groups.at(-1);
    const last = group?.scenes.at(-1);
    const text = group === undefined || last === undefined ? "" : joined(group.text, last, scene);
    // An ack that is followed by the client's response starts a new step together with it.
    const isAwaited =
      last !== undefined && partOf(last) === "copies" && isAnswered(scenes.slice(index));
    if (group !== undefined && text !== "" && !isAwaited) {
      group.scenes.push(scene);
      group.text = text;
    } else {
      groups.push({ scenes: [scene], text: scene.text });
    }
  }
  return groups.map((group, index) => {
    const before = groups[index - 1]?.scenes.at(-1);
    return stepOf(group.scenes, group.text, before);
  });
}

/** The combined text of both scenes, or "" if they are unrelated or it would be too long. */
function joined(text: string, last: Scene, next: Scene): string {
  const [part, nextPart] = [partOf(last), partOf(next)];
  if (last.isCalm || next.isCalm || !FOLLOWERS[part]?.includes(nextPart)) {
    return "";
  }
  const both =
    part === "promise" && nextPart === "leads"
      ? `${text.slice(0, -1)}, and ${next.text.charAt(0).toLowerCase()}${next.text.slice(1)}`
      : `${text} ${next.text}`;
  return both.split(". ").length > SENTENCES_MAX ? "" : both;
}

function isAnswered([confirmation, answer]: readonly Scene[]): boolean {
  return (
    confirmation !== undefined &&
    answer !== undefined &&
    partOf(confirmation) === "confirmation" &&
    partOf(answer) === "answer"
  );
}

function partOf({ beats, tone }: Scene): Part {
  const [beat] = beats;
  if (beat === undefined) return "other";
  if (beats.some((each) => isBeat(each, "ends"))) return "end";
  if (isBeat(beat, "sends")) {
    const { words } = beat.content;
    if (words.kind === "fetched") return "handover";
    if (isCarrier(words)) return "copies";
    return MESSAGES.find(([kind]) => kind.test(words.kind))?.[1] ?? "other";
  }
  if ((tone ?? beat.tone) === "fault") return "fault";
  if (beat.content.kind === "text" && beat.tone === "good") return "verdict";
  return PARTS[beat.content.kind] ?? "other";
}

/** Must match the labels in words.ts. */
const MESSAGES: readonly (readonly [RegExp, Part])[] = [
  [/^decision/, "decision"],
  [/^ack$/, "confirmation"],
  [/^epoch \d+\?$/, "candidacy"],
  [/^vote$/, "promise"],
  [/^no: epoch/, "refusal"],
  [/lost data$/, "note"],
  [/^recorded$/, "noted"],
];

const PARTS: Readonly<Partial<Record<Beat["content"]["kind"], Part>>> = {
  leads: "leads",
  late: "late",
  asks: "question",
  hears: "answer",
};

function stepOf(scenes: readonly Scene[], text: string, before: Scene | undefined): Step {
  const tones = scenes.map(({ beats, tone = beats[0]?.tone ?? "plain" }) => tone);
  const nodes = scenes.at(-1)?.beats.at(-1)?.nodes ?? [];
  const known = before?.beats.at(-1)?.nodes;
  const changed = Object.entries(nodes).filter(([slot, node]) => {
    return JSON.stringify(known?.[Number(slot)]) !== JSON.stringify(node);
  });
  return {
    text,
    tone: (["fault", "good"] as const).find((tone) => tones.includes(tone)) ?? tones[0] ?? "plain",
    signs: scenes.map(({ sign }) => sign),
    nodes: Object.fromEntries(changed),
  };
}
