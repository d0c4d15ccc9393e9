/** Where the reader is: a story, one of its runs, and a step. */
import type { Classic, NodeState, Story, StoryRun } from "./story.ts";

export interface Position {
  readonly story: Story | Classic;
  /** Whether this is the run without the bug. A textbook scenario has no other. */
  readonly isCorrect: boolean;
  /** Counted from 0. */
  readonly step: number;
}

/** The first step of a story, with its bug if it has one. */
export function startOf(story: Story | Classic): Position {
  return { story, isCorrect: story.withBug === undefined, step: 0 };
}

export function runOf({ story, isCorrect }: Position): StoryRun {
  return isCorrect ? story.withoutBug : (story.withBug ?? story.withoutBug);
}

export function isAtEnd(position: Position): boolean {
  return position.step === runOf(position).steps.length - 1;
}

/** Moves to a step of the same run, or to the nearest one that exists. */
export function atStep(position: Position, step: number): Position {
  return { ...position, step: Math.min(Math.max(0, step), runOf(position).steps.length - 1) };
}

/** Switches between the two runs, and rewinds to just before they diverge. */
export function inOtherRun(position: Position): Position {
  const { story, isCorrect, step } = position;
  if (story.withBug === undefined) return position;
  return atStep({ story, isCorrect: !isCorrect, step }, Math.min(step, divergenceOf(story) - 1));
}

/** The step in which the bug occurs, if the current run has one. */
export function slipOf({ story, isCorrect }: Position): number | undefined {
  return story.withBug === undefined || isCorrect ? undefined : story.slipStep;
}

/** The URL fragment, such as `#unfenced-leader/correct/7`. */
export function hashOf({ story, isCorrect, step }: Position): string {
  return `#${story.name}/${isCorrect ? "correct" : "mistake"}/${step + 1}`;
}

/** Parses such a fragment, or a bug's ID. Missing parts default to the first step with the bug. */
export function parseHash(
  stories: readonly (Story | Classic)[],
  hash: string,
): Position | undefined {
  const [name, version, step] = hash.slice(1).split("/");
  const story = stories.find((each) => {
    return each.name === name || (each.withBug !== undefined && each.bug === name);
  });
  if (story === undefined) return undefined;
  const start = startOf(story);
  const isCorrect = start.isCorrect || version === "correct";
  return atStep({ ...start, isCorrect }, Math.trunc(Number(step)) - 1 || 0);
}

export function statesOf({ steps }: StoryRun, nodes: number): NodeState[][] {
  const unknown: NodeState = { role: "follower", epoch: 0, blank: true, shows: {} };
  let current = Array.from({ length: nodes }, () => unknown);
  return steps.map((step) => {
    current = current.map((node, slot) => step.nodes[slot] ?? node);
    return current;
  });
}

/**
 * The step of the correct run that prevents the violation: the first whose text or node values
 * differ from the other run's. If that step is only a fault, it is the next in which a node acts.
 */
export function divergenceOf({ withBug, withoutBug }: Story): number {
  const [signs, others] = [signsOf(withoutBug), signsOf(withBug)];
  const divergence = signs.findIndex((sign, step) => others[step] !== sign);
  const doing = withoutBug.steps.findIndex((step, index) => {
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
