/** The lessons of a local cluster, as its process sends them to the page. */

/** The description of a lesson, shown before it runs. */
export interface LessonView {
  readonly id: string;
  readonly title: string;
  /** The related chapter of *Designing Data-Intensive Applications*. */
  readonly chapter: string;
  /** What is about to happen, in a few sentences. */
  readonly scene: string;
  readonly question: string;
  readonly choices: readonly string[];
}

/** An action on the cluster, and its result. */
export interface LessonStep {
  /** The node that responded or was acted on. Empty for the whole cluster. */
  readonly node: string;
  readonly deed: string;
  /** The result, including measured values. */
  readonly outcome: string;
  /** `bad` means that a client saw an anomaly. */
  readonly tone: "plain" | "good" | "bad";
}

export interface LessonRun {
  readonly lesson: string;
  /** `tidying` means that all steps are done and the cluster is being restored. */
  readonly state: "running" | "tidying" | "done" | "stopped" | "failed";
  readonly steps: readonly LessonStep[];
  /** The index of the choice that the measurements confirmed. Null until it is known. */
  readonly answer: number | null;
  readonly explanation: string;
  /** Why the lesson failed, or what could not be restored. Normally null. */
  readonly problem: string | null;
}

/** The response of every lesson endpoint. */
export interface LessonsAnswer {
  readonly lessons: readonly LessonView[];
  /** Why this cluster can't run lessons, or null if it can. */
  readonly refused: string | null;
  /** The current or most recent run. */
  readonly run: LessonRun | null;
  /** Increases with each change to the run. */
  readonly changes: number;
}
