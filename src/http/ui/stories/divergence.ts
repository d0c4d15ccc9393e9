/** Finds the step at which the run with the bug and the correct run diverge. */
import type { Story, StoryRun } from "./story.ts";

/** The step of the correct run that prevents the violation. */
export function divergenceOf({ withBug, withoutBug }: Story): number {
  return firstOther(withoutBug, withBug);
}

/** The step in which the bug occurs. It is never later than the next-to-last step. */
export function bugStepOf({ withBug, withoutBug }: Story): number {
  // A message that is never sent shows up as a difference only in the last step.
  return Math.min(firstOther(withBug, withoutBug), withBug.steps.length - 2);
}

/**
 * Finds the first step whose text or node values differ from the other run's. If that step is only
 * a fault, it returns the next step in which a node acts.
 */
function firstOther(run: StoryRun, other: StoryRun): number {
  const [signs, others] = [signsOf(run), signsOf(other)];
  const divergence = signs.findIndex((sign, step) => others[step] !== sign);
  const doing = run.steps.findIndex((step, index) => {
    return index >= divergence && step.signs.includes("");
  });
  return divergence === -1 || doing === -1 ? signs.length - 1 : doing;
}

/** A fingerprint of each step: its text and the values that all nodes show by then. */
function signsOf({ steps }: StoryRun): string[] {
  const shown: Record<string, unknown> = {};
  return steps.map(({ text, nodes }) => {
    for (const [slot, { shows }] of Object.entries(nodes)) shown[slot] = shows;
    // The order in which the controller reaches the workers is random, so ignore it.
    const stable = text.replace(/The controller sends .*? the assignment/, "");
    return `${stable} ${JSON.stringify(shown)}`;
  });
}
