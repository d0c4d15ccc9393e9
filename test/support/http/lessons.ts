/** Requests to the lessons API of a running cluster. */
import type { LessonRun, LessonsAnswer } from "#server/contracts/lessons.ts";

/** Sends a lessons request and returns the response. */
export async function askLessons(
  url: string,
  call: "run" | "stop",
  wish: object = {},
): Promise<{ status: number; body: LessonsAnswer & { message?: string } }> {
  const body = JSON.stringify(wish);
  const reply = await fetch(`${url}/lab/lessons/${call}`, { method: "POST", body });
  return { status: reply.status, body: (await reply.json()) as LessonsAnswer };
}

/** Waits until `isSo` is true for the lesson's run, and returns the run. */
export async function runUntil(url: string, isSo: (run: LessonRun) => boolean): Promise<LessonRun> {
  let after = "";
  for (;;) {
    const reply = await fetch(`${url}/lab/lessons${after}`);
    const { run, changes } = (await reply.json()) as LessonsAnswer;
    if (run !== null && isSo(run)) return run;
    after = `?after=${changes}`;
  }
}
