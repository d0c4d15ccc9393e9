/** What a lesson is: a question, and a play on the real nodes that answers it. */
import type { LessonView } from "../../api/lessons.ts";
import type { Stage } from "./stage.ts";

export interface Lesson extends LessonView {
  /** The choice that comes true, and that `explanation` speaks of. */
  readonly truth: number;
  /** Rejects where the cluster does not do what the lesson needs; the runner cleans up. */
  readonly play: (stage: Stage) => Promise<Finding>;
}

/** What the play has shown, from what was measured and not from what should be. */
export interface Finding {
  /** The choice that came true. */
  readonly answer: number;
  readonly explanation: string;
}
