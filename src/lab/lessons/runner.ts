/** Runs one lesson at a time, and puts the cluster back however it ends. */
import type { LessonRun, LessonStep } from "../../api/lessons.ts";
import type { LocalLab } from "../faults/local-lab.ts";
import { type ClusterBefore, lookBefore, putBack } from "./cluster-before.ts";
import type { Lesson } from "./lesson.ts";
import { LessonError } from "./lesson-error.ts";
import { Stage } from "./stage.ts";

/** Shorter than a browser's patience. */
const WAIT_MS = 10_000;

export class LessonRunner {
  readonly #lab: LocalLab;
  readonly #clusterEnded: AbortSignal;
  #run: LessonRun | null = null;
  #stop = new AbortController();
  #ended: Promise<void> = Promise.resolve();
  #changes = 0;
  #changed = Promise.withResolvers<void>();

  constructor(lab: LocalLab, clusterEnded: AbortSignal) {
    this.#lab = lab;
    this.#clusterEnded = clusterEnded;
  }

  /** The one that runs, or the last one. */
  get run(): LessonRun | null {
    return this.#run;
  }

  get busy(): boolean {
    return this.#run?.state === "running" || this.#run?.state === "tidying";
  }

  /** How often there was something to tell. */
  get changes(): number {
    return this.#changes;
  }

  /** Resolves when there is more to tell than after so many changes, or after a while. */
  async changeAfter(changes: number): Promise<void> {
    if (this.#changes !== changes) return;
    const late = Promise.withResolvers<void>();
    const timer = setTimeout(late.resolve, WAIT_MS);
    // Who waits does not keep a cluster's process from ending.
    timer.unref();
    await Promise.race([this.#changed.promise, late.promise]);
    clearTimeout(timer);
  }

  /** Begins it; throws LessonError while another one runs. */
  start(lesson: Lesson): void {
    if (this.busy) throw new LessonError("A lesson is under way: wait for its end, or stop it.");
    this.#show({
      ...{ lesson: lesson.id, state: "running", steps: [] },
      ...{ answer: null, explanation: "", problem: null },
    });
    this.#stop = new AbortController();
    this.#ended = this.#perform(lesson);
  }

  /** Ends the lesson that runs, if any; resolves when the cluster is as it was before. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#ended;
  }

  async #perform(lesson: Lesson): Promise<void> {
    const signal = AbortSignal.any([this.#stop.signal, this.#clusterEnded]);
    let state: "done" | "stopped" | "failed" = "done";
    let before: ClusterBefore | undefined;
    try {
      before = await lookBefore(this.#lab, signal);
      const tell = (step: LessonStep): void => {
        this.#change({ steps: [...(this.#run?.steps ?? []), step] });
      };
      const stage = new Stage({ lab: this.#lab, before, lesson: lesson.id, signal, tell });
      const finding = await lesson.play(stage);
      if (finding.answer !== lesson.truth) throw new LessonError(surprise(lesson, finding.answer));
      this.#change(finding);
    } catch (error) {
      state = signal.aborted ? "stopped" : "failed";
      if (state === "failed") this.#change({ problem: sentenceOf(error) });
    }
    this.#change({ state: "tidying" });
    if (before !== undefined) await this.#tidy(before);
    this.#change({ state });
  }

  async #tidy(before: ClusterBefore): Promise<void> {
    try {
      await putBack(this.#lab, before, this.#clusterEnded);
    } catch (error) {
      const problem = `The cluster is not yet as it was before. ${sentenceOf(error)}`;
      this.#change({ problem: [this.#run?.problem, problem].filter(Boolean).join(" ") });
    }
  }

  #change(change: Partial<LessonRun>): void {
    if (this.#run !== null) this.#show({ ...this.#run, ...change });
  }

  #show(run: LessonRun): void {
    this.#run = run;
    this.#changes += 1;
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}

/** Something from outside has come between, such as a person who healed the links. */
function surprise({ choices }: Lesson, answer: number): string {
  const what = choices[answer] ?? "something else";
  return `This time it went otherwise (${what}): was the cluster changed meanwhile? Try again.`;
}

function sentenceOf(error: unknown): string {
  if (error instanceof LessonError) return error.message;
  return `A node did not answer: ${error instanceof Error ? error.message : error}`;
}
