/** Runs one lesson at a time, and always restores the cluster afterward. */
import { setTimeout as sleep } from "node:timers/promises";
import type { LessonRun, LessonStep } from "#server/contracts/lessons.ts";
import { printNote } from "../../cli/io/output.ts";
import { UnreachableError } from "../../cli/nodes/errors.ts";
import type { LocalLab } from "../faults/local-lab.ts";
import { type ClusterBefore, recordCluster, restoreCluster } from "./cluster-before.ts";
import type { Lesson } from "./lesson.ts";
import { LessonError } from "./requests.ts";
import { Stage } from "./stage.ts";

/** The long-poll timeout. It is shorter than the page's request timeout. */
const WAIT_MS = 10_000;

export class LessonRunner {
  readonly #lab: LocalLab;
  readonly #clusterEnded: AbortSignal;
  /** The current run, or else the last one. */
  run: LessonRun | null = null;
  /** A counter that increases whenever the run changes. */
  changes = 0;
  #stop = new AbortController();
  #ended: Promise<void> = Promise.resolve();
  #changed = Promise.withResolvers<void>();

  constructor(lab: LocalLab, clusterEnded: AbortSignal) {
    this.#lab = lab;
    this.#clusterEnded = clusterEnded;
  }

  /** Resolves when the counter differs from `changes`, or after a timeout. */
  async changeAfter(changes: number): Promise<void> {
    if (this.changes !== changes) return;
    // A pending poll must not keep the process alive.
    await Promise.race([this.#changed.promise, sleep(WAIT_MS, undefined, { ref: false })]);
  }

  /** Throws LessonError until the current lesson has restored the cluster. */
  refuseIfBusy(): void {
    if (this.run?.state === "running" || this.run?.state === "tidying") {
      throw new LessonError("A lesson is already running. Wait for it or stop it.");
    }
  }

  start(lesson: Lesson): void {
    this.refuseIfBusy();
    this.#show({
      lesson: lesson.id,
      state: "running",
      steps: [],
      answer: null,
      explanation: "",
      problem: null,
    });
    this.#stop = new AbortController();
    printNote(`The lesson "${lesson.title}" starts. ${lesson.notice ?? ""}`.trim());
    this.#ended = this.#perform(lesson);
  }

  /** Stops the running lesson, if any. Resolves when the cluster is restored. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#ended;
  }

  async #perform(lesson: Lesson): Promise<void> {
    const signal = AbortSignal.any([this.#stop.signal, this.#clusterEnded]);
    let state: "done" | "stopped" | "failed" = "done";
    let before: ClusterBefore | undefined;
    try {
      before = await recordCluster(this.#lab, signal);
      const report = (step: LessonStep): void => {
        this.#change({ steps: [...(this.run?.steps ?? []), step] });
      };
      const stage = new Stage({ lab: this.#lab, before, signal, report });
      const finding = await lesson.play(stage);
      if (finding.answer !== lesson.correctChoice) throw surprise(lesson, finding.answer);
      this.#change(finding);
    } catch (error) {
      state = signal.aborted ? "stopped" : "failed";
      if (state === "failed") this.#change({ problem: sentenceOf(error) });
    }
    this.#change({ state: "tidying" });
    try {
      if (before !== undefined) await restoreCluster(this.#lab, before, this.#clusterEnded);
    } catch (error) {
      const problem = `The cluster could not be fully restored. ${sentenceOf(error)}`;
      this.#change({ problem: [this.run?.problem, problem].filter(Boolean).join(" ") });
    }
    const outcome = this.run?.problem ?? "The cluster is restored.";
    if (!this.#clusterEnded.aborted) printNote(`The lesson has ended. ${outcome}`);
    this.#change({ state });
  }

  #change(change: Partial<LessonRun>): void {
    if (this.run !== null) this.#show({ ...this.run, ...change });
  }

  #show(run: LessonRun): void {
    this.run = run;
    this.changes += 1;
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}

/** The error for a run that was disturbed, for example by a user who repaired the links. */
function surprise({ choices }: Lesson, answer: number): LessonError {
  const what = choices[answer] ?? "something else";
  const advice = "Something else may have changed the cluster. Try again.";
  return new LessonError(`Unexpected result (${what}). ${advice}`);
}

function sentenceOf(error: unknown): string {
  if (error instanceof LessonError) return error.message;
  const reason = error instanceof UnreachableError ? error.reason : (error as Error).message;
  return `A node did not respond: ${reason}`;
}
