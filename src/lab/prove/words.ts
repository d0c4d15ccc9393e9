/** A trial in sentences, for the terminal and for the report. */
import { count, duration } from "../../base/words.ts";
import type { Incident } from "./faults.ts";
import type { Trial } from "./trial.ts";

export interface Judgement {
  readonly kept: boolean | undefined;
  /** One sentence. */
  readonly text: string;
}

/** What the trial has shown. */
export function judgementOf({ history, verdict }: Trial): Judgement {
  const isWritten = history.some(({ kind, outcome }) => kind === "write" && outcome === "ok");
  if (!isWritten) return { kept: undefined, text: "Nothing is shown: no write was acknowledged." };
  if (verdict.linearizable === undefined) {
    return { kept: undefined, text: `Nothing is shown: ${verdict.explanation}.` };
  }
  if (!verdict.linearizable) {
    const text = `A promise was broken: no order explains what clients saw of ${verdict.key}.`;
    return { kept: false, text };
  }
  const answers = count(history.filter(({ outcome }) => outcome === "ok").length, "answer");
  const text = `Every promise was kept: one order explains all ${answers}, and no write was lost.`;
  return { kept: true, text };
}

/** `follower2 killed`, with what became of it where that is known. */
export function incidentText({ node, what, fromMs, untilMs }: Incident): string {
  if (what === "promoted") return `${node} promoted, since the leader was gone`;
  const back =
    untilMs === undefined ? "" : `, up to date again after ${duration(untilMs - fromMs)}`;
  return `${node} ${what}${back}`;
}
