/** The calls about lessons, for the server of the lab's page. */
import type { LessonsAnswer } from "../../api/lessons.ts";
import type { LabHandler } from "../faults/lab-handler.ts";
import type { LocalLab } from "../faults/local-lab.ts";
import { refused, WishError, wishOf } from "../faults/wish.ts";
import { LESSONS } from "./all.ts";
import { LessonError } from "./lesson-error.ts";
import { LessonRunner } from "./runner.ts";

export interface LessonsOptions {
  /** The cluster keeps its data on disk. */
  readonly keepsData: boolean;
  /** Aborted when the cluster ends: then nothing is put back any more. */
  readonly ended: AbortSignal;
}

const KEEPS_DATA =
  "Some lessons lose data on purpose, so none runs in a cluster with --data-dir: start another " +
  "one without it.";

const NO_LEADER =
  "The lessons need one leader and followers that can be told to lead: start another cluster " +
  "with kvnode cluster alone.";

/**
 * - `GET /lab/lessons` tells of all lessons and of the one that runs. With `?after=` and the number
 *   of an earlier answer it waits until there is something else to tell.
 * - `POST /lab/lessons/run` begins the `lesson` of that id.
 * - `POST /lab/lessons/stop` answers when the cluster is as it was before.
 */
export function lessonsApi(lab: LocalLab, { keepsData, ended }: LessonsOptions): LabHandler {
  const runner = new LessonRunner(lab, ended);
  const refusal = lab.partitioned ? NO_LEADER : keepsData ? KEEPS_DATA : null;
  const lessons = LESSONS.map(({ play: _, truth: __, ...view }) => view);
  const answer = (): Response => {
    const { run, changes } = runner;
    const body: LessonsAnswer = { lessons, run, changes, refused: refusal };
    return Response.json(body);
  };
  const start = (id: unknown): void => {
    if (refusal !== null) throw new WishError(refusal);
    const lesson = LESSONS.find((one) => one.id === id);
    if (lesson === undefined) {
      throw new WishError(`"lesson" is one of ${LESSONS.map((one) => one.id).join(", ")}.`);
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
      start((await wishOf(request)).lesson);
      return answer();
    } catch (error) {
      if (error instanceof WishError || error instanceof LessonError) return refused(error.message);
      throw error;
    }
  };
}
