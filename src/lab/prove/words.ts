/** The sentences that describe a run, for the terminal and the report. */
import { count, duration } from "../../base/words.ts";
import type { Incident } from "./faults.ts";
import type { Trial } from "./trial.ts";

export interface Judgement {
  readonly kept: boolean | undefined;
  /** A one-line summary. */
  readonly text: string;
}

/** Decides whether the run shows that the guarantees held, were violated, or neither. */
export function judgementOf({ history, verdict }: Trial): Judgement {
  const isWritten = history.some(({ kind, outcome }) => kind === "write" && outcome === "ok");
  if (!isWritten) return { kept: undefined, text: "Inconclusive: no write was acknowledged." };
  if (verdict.linearizable === undefined) {
    return { kept: undefined, text: `Inconclusive: ${verdict.explanation}.` };
  }
  if (!verdict.linearizable) {
    const text = `Guarantee violated: the results for ${verdict.key} are not linearizable.`;
    return { kept: false, text };
  }
  const answers = count(history.filter(({ outcome }) => outcome === "ok").length, "operation");
  const text = `All guarantees held: ${answers} are linearizable, and no write was lost.`;
  return { kept: true, text };
}

/** For example, `follower2 killed`, followed by the recovery time if it is known. */
export function incidentText({ node, what, fromMs, untilMs }: Incident): string {
  if (what === "promoted") return `${node} promoted, because the leader was down`;
  const back =
    untilMs === undefined ? "" : `, up to date again after ${duration(untilMs - fromMs)}`;
  return `${node} ${what}${back}`;
}
