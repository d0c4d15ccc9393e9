/**
 * The draft of a story. A beat is the smallest event that can be narrated, together with the state
 * of all nodes at that time. shorten.ts merges beats into steps.
 */
import type { NodeState, Tone } from "../../../src/console/stories/story.ts";
import type { Route } from "../../../src/simulation/cuts.ts";
import type { Answer, Question } from "./events.ts";
import type { Cast } from "./names.ts";
import type { Words } from "./words.ts";

export type BeatContent =
  | { readonly kind: "text"; readonly text: string; readonly sign: string }
  | { readonly kind: "leads"; readonly node: number; readonly text: string }
  | { readonly kind: "steps-down"; readonly node: number; readonly text: string }
  | { readonly kind: "ends"; readonly text: string; readonly sign: string }
  | { readonly kind: "dies"; readonly node: number }
  | { readonly kind: "starts"; readonly node: number }
  | { readonly kind: "ways"; readonly does: "cut" | "open"; readonly ways: readonly Route[] }
  | { readonly kind: "sends"; readonly from: number; readonly to: number; readonly words: Words }
  /** The arrival of a message that was sent several beats earlier. */
  | { readonly kind: "late"; readonly arrow: DraftArrow }
  | {
      readonly kind: "asks";
      readonly slot: number;
      /** The display name of that node. */
      readonly where: string;
      readonly question: Question;
    }
  | {
      readonly kind: "hears";
      readonly slot: number;
      readonly question: Question;
      readonly answer: Answer;
    };

export interface Beat {
  readonly content: BeatContent;
  readonly tone: Tone;
  nodes: readonly NodeState[];
}

export interface DraftArrow {
  readonly from: number;
  readonly to: number;
  readonly items: readonly string[];
  readonly tone: Tone;
  /** The message type, or `asks` or `hears` for a client's request or response. */
  readonly type: string;
  readonly leaves: Beat;
  arrives: Beat | null;
  /** Whether the link was cut when the message was sent. */
  readonly wasCut: boolean;
}

/** A beat of the given kind. */
export type BeatOf<Kind extends BeatContent["kind"]> = Beat & {
  readonly content: Extract<BeatContent, { kind: Kind }>;
};

export function isBeat<Kind extends BeatContent["kind"]>(
  beat: Beat | undefined,
  kind: Kind,
): beat is BeatOf<Kind> {
  return beat?.content.kind === kind;
}

/** A story before it is shortened. */
export interface Draft {
  readonly beats: readonly Beat[];
  readonly arrows: readonly DraftArrow[];
  readonly cast: Cast;
}
