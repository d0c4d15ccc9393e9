/** The lesson endpoints of the console. */
import type { LessonsAnswer } from "../../api/lessons.ts";
import type { LabHandler } from "../faults/lab-handler.ts";
import { bodyOf, LabRequestError, refused } from "../faults/lab-request.ts";
import type { LocalLab } from "../faults/local-lab.ts";
import { LESSONS } from "./all.ts";
import { LessonError } from "./lesson-error.ts";
import { LessonRunner } from "./runner.ts";

export interface LessonsOptions {
  /** Whether the cluster stores its data on disk. */
  readonly keepsData: boolean;
  /** Aborted when the cluster shuts down. After that, nothing is restored. */
  readonly ended: AbortSignal;
}

const KEEPS_DATA =
  "Some lessons lose data on purpose, so lessons are disabled with --data-dir. Start " +
  "another cluster without it.";

const NO_LEADER =
  "Lessons need a single group with manual failover. Start one by running kvnode cluster " +
  "without flags.";

/**
 * - `GET /lab/lessons` returns all lessons and the current run. With `?after=` set to `changes`
 *   from an earlier response, it waits for the next change.
 * - `POST /lab/lessons/run` starts the lesson whose ID is `lesson`.
 * - `POST /lab/lessons/stop` stops it and responds once the cluster is restored.
 */
export function lessonsApi(lab: LocalLab, { keepsData, ended }: LessonsOptions): LabHandler {
  const runner = new LessonRunner(lab, ended);
  const refusal = lab.partitioned ? NO_LEADER : keepsData ? KEEPS_DATA : null;
  const lessons = LESSONS.map(({ play: _, correctChoice: __, ...view }) => view);
  const answer = (): Response => {
    const { run, changes } = runner;
    const body: LessonsAnswer = { lessons, run, changes, refused: refusal };
    return Response.json(body);
  };
  const start = (id: unknown): void => {
    if (refusal !== null) throw new LabRequestError(refusal);
    const lesson = LESSONS.find((one) => one.id === id);
    if (lesson === undefined) {
      throw new LabRequestError(
        `"lesson" must be one of ${LESSONS.map((one) => one.id).join(", ")}.`,
      );
    }
    runner.start(lesson);
  };
  return async (request) => {
    const { pathname, searchParams } = new URL(request.url);
    const call = `${request.method} ${pathname}`;
    if (call === "GET /lab/lessons") {
      const after = searchParams.get("after");
      if (after !== null) await runner.changeAfter(Number(after));
      return answer();
    }
    if (call === "POST /lab/lessons/stop") {
      await runner.stop();
      return answer();
    }
    if (call !== "POST /lab/lessons/run") return undefined;
    try {
      start((await bodyOf(request)).lesson);
      return answer();
    } catch (error) {
      if (error instanceof LabRequestError || error instanceof LessonError)
        return refused(error.message);
      throw error;
    }
  };
}
