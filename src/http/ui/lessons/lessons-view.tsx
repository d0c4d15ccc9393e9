/** The lessons of the local lab: predict a result, then watch it happen on the real nodes. */
import { useCallback, useState } from "preact/hooks";
import { Answer } from "../parts/note.tsx";
import { hrefOf, type RouteParameters } from "../shell/route.ts";
import { Lesson } from "./lesson.tsx";
import { type Attempt, useLessons } from "./use-lessons.ts";

export function LessonsView({ parameters }: { readonly parameters: RouteParameters }) {
  const all = useLessons();
  // Whether each prediction was correct. It is known early, but shown only after the playback.
  const [marks, setMarks] = useState<Readonly<Record<string, boolean>>>({});
  const mark = useCallback(({ run, prediction }: Attempt) => {
    if (prediction === undefined) return;
    setMarks((old) => ({ ...old, [run.lesson]: prediction === run.answer }));
  }, []);
  if (all.known === undefined) return <Answer note={all.note} />;
  const { lessons, refused } = all.known;
  if (refused !== null) return <p class="card">{refused}</p>;
  // Without a link to a lesson, show one that was already running.
  const wanted = parameters.lesson ?? Object.keys(all.attempts)[0];
  const open = lessons.find(({ id }) => id === wanted) ?? lessons[0];
  return (
    <div class="lessons">
      <nav class="card lesson-list" aria-label="Lessons">
        <ol>
          {lessons.map(({ id, title }) => (
            <li key={id}>
              <a
                href={hrefOf("lab", { part: "lessons", lesson: id })}
                aria-current={id === open?.id ? "page" : undefined}
              >
                {title}
                {marks[id] !== undefined && (
                  <span
                    class="lesson-mark"
                    role="img"
                    aria-label={marks[id] ? "correct" : "incorrect"}
                  >
                    {marks[id] ? "✓" : "✗"}
                  </span>
                )}
              </a>
            </li>
          ))}
        </ol>
      </nav>
      {open && <Lesson key={open.id} lesson={open} all={all} onAnswer={mark} />}
    </div>
  );
}
