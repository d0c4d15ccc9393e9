/** The lessons, their runs on the cluster, and the user's predictions. */
import { useCallback, useEffect, useState } from "preact/hooks";
import type { LessonRun, LessonsAnswer } from "../../contracts/lessons.ts";
import { ask } from "../net/browser.ts";
import { failureNote, type Note, type Reply } from "../net/requests.ts";

const RETRY_MS = 1_000;

export interface Attempt {
  readonly run: LessonRun;
  /** The index of the user's choice. Undefined if the run was started in another window. */
  readonly prediction: number | undefined;
}

interface State {
  readonly known: LessonsAnswer | undefined;
  /** The latest attempt at each lesson, by ID. */
  readonly attempts: Readonly<Record<string, Attempt | undefined>>;
  /** Whether the prediction was correct, for each lesson whose answer has been shown. */
  readonly verdicts: Readonly<Record<string, boolean>>;
  readonly note: Note | undefined;
}

/** The state outlives the view, so that a look at another view loses no lesson. */
let kept: State = { known: undefined, attempts: {}, verdicts: {}, note: undefined };

export type Lessons = ReturnType<typeof useLessons>;

export function useLessons() {
  const [state, setState] = useState(() => {
    // Ask the server again, because nothing has followed its runs meanwhile.
    kept = { ...kept, known: undefined, note: undefined };
    return kept;
  });
  const update = useCallback((change: (old: State) => State) => {
    kept = change(kept);
    setState(kept);
  }, []);
  const take = useCallback(
    (reply: Reply, prediction?: number) => update((old) => withReply(old, reply, prediction)),
    [update],
  );
  const judge = useCallback(
    ({ run, prediction }: Attempt) => {
      if (prediction === undefined) return;
      update((old) => ({
        ...old,
        verdicts: { ...old.verdicts, [run.lesson]: prediction === run.answer },
      }));
    },
    [update],
  );

  // The server holds each request until the run changes. An idle page sends none.
  const changes = state.known?.changes;
  const follows = changes === undefined || isUnderWay(state.known?.run);
  useEffect(() => {
    if (!follows) return undefined;
    const left = new AbortController();
    const path = changes === undefined ? "/lab/lessons" : `/lab/lessons?after=${changes}`;
    const follow = async () => {
      while (!left.signal.aborted) {
        const reply = await ask({ path, signal: left.signal });
        if (left.signal.aborted) return;
        take(reply);
        if (reply.ok && reply.body.changes !== changes) return;
        if (!reply.ok) await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      }
    };
    void follow();
    return () => left.abort();
  }, [follows, changes, take]);

  return {
    ...state,
    judge,
    async predict(lesson: string, choice: number) {
      const body = JSON.stringify({ lesson });
      const reply = await ask({ method: "POST", path: "/lab/lessons/run", body });
      // Another window may have started a lesson, which this page then follows.
      if (!reply.ok) take(await ask({ path: "/lab/lessons" }));
      take(reply, choice);
    },
    stop: async () => take(await ask({ method: "POST", path: "/lab/lessons/stop" })),
    forget(lesson: string) {
      update((old) => ({ ...old, attempts: { ...old.attempts, [lesson]: undefined } }));
    },
  };
}

function withReply(old: State, reply: Reply, prediction: number | undefined): State {
  if (!reply.ok) return { ...old, note: failureNote(reply) };
  const known = reply.body as unknown as LessonsAnswer;
  // Responses can arrive out of order.
  if (known.changes < (old.known?.changes ?? 0)) return old;
  const { run } = known;
  // The server keeps only its last run, so an unfinished attempt at another lesson would never end.
  const attempts = Object.fromEntries(
    Object.entries(old.attempts).filter(([id, one]) => id === run?.lesson || !isUnderWay(one?.run)),
  );
  const attempt = run === null ? undefined : attempts[run.lesson];
  // A run that ended before this page saw it stays hidden, because it would reveal the answer.
  if (run === null || (attempt === undefined && !isUnderWay(run))) {
    return { ...old, known, attempts, note: undefined };
  }
  const latest = { run, prediction: prediction ?? attempt?.prediction };
  return { ...old, known, attempts: { ...attempts, [run.lesson]: latest }, note: undefined };
}

/** Whether the run is still changing the cluster. */
export function isUnderWay(run: LessonRun | null | undefined): boolean {
  return run?.state === "running" || run?.state === "tidying";
}
