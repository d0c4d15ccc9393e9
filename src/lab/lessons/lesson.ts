/** A lesson: a question, and an experiment on the real nodes that answers it. */
import type { LessonView } from "../../api/lessons.ts";
import type { Stage } from "./stage.ts";

export interface Lesson extends LessonView {
  /** The index of the correct choice, which the explanation describes. */
  readonly correctChoice: number;
  /** Runs the experiment. Rejects if the cluster behaves unexpectedly; the runner cleans up. */
  readonly play: (stage: Stage) => Promise<Finding>;
}

/** The result of the experiment, derived from what was observed. */
export interface Finding {
  /** The index of the choice that matches the observation. */
  readonly answer: number;
  readonly explanation: string;
}

export const BOOK = "Martin Kleppmann, Designing Data-Intensive Applications (first edition)";
