/** The lessons of the local lab: predict a result, then watch it happen on the real nodes. */
import { useEffect, useRef } from "preact/hooks";
import type { LessonView } from "../../contracts/lessons.ts";
import { Button } from "../parts/controls.tsx";
import { Card } from "../parts/layout.tsx";
import { Answer } from "../parts/note.tsx";
import { hrefOf, type RouteParameters } from "../shell/route.ts";
import { Player } from "./player.tsx";
import { type Attempt, isUnderWay, type Lessons, useLessons } from "./use-lessons.ts";
import { usePlayback } from "./use-playback.ts";

export function LessonsView({ parameters }: { readonly parameters: RouteParameters }) {
  const all = useLessons();
  const { attempts, verdicts } = all;
  if (all.known === undefined) return <Answer note={all.note} />;
  const { lessons, refused, run } = all.known;
  if (refused !== null) return <p class="card">{refused}</p>;
  // Without a link to a lesson, show the last one that this page has seen running.
  const wanted = parameters.lesson ?? (run && run.lesson in attempts ? run.lesson : undefined);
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
                {verdicts[id] !== undefined && (
                  <span
                    class="lesson-verdict"
                    role="img"
                    aria-label={verdicts[id] ? "correct" : "incorrect"}
                  >
                    {verdicts[id] ? "✓" : "✗"}
                  </span>
                )}
              </a>
            </li>
          ))}
        </ol>
      </nav>
      {open && <Lesson key={open.id} lesson={open} all={all} />}
    </div>
  );
}

interface LessonProps {
  readonly lesson: LessonView;
  readonly all: Lessons;
}

function Lesson({ lesson, all }: LessonProps) {
  const { id, title, chapter, scene, question, choices } = lesson;
  const attempt = all.attempts[id];
  const run = attempt?.run;
  const playback = usePlayback(run?.steps ?? [], run !== undefined && run.state !== "running");
  const answer = playback.isAtEnd ? (run?.answer ?? null) : null;
  // The result is known early, but judged only after the playback.
  useEffect(() => {
    if (attempt !== undefined && answer !== null) all.judge(attempt);
  }, [attempt, answer, all.judge]);
  const current = all.known?.run;
  const other = isUnderWay(current) && current?.lesson !== id ? current?.lesson : undefined;
  const predict = (choice: number) => {
    playback.playFrom(0);
    return all.predict(id, choice);
  };
  const fieldset = useRef<HTMLFieldSetElement>(null);
  const again = () => {
    all.forget(id);
    fieldset.current?.querySelector("button")?.focus();
  };
  return (
    <>
      <Card title={title} class="lesson-question">
        <p>{scene}</p>
        <fieldset class="lesson-choices" ref={fieldset}>
          <legend>{question}</legend>
          {choices.map((text, choice) => (
            <Button
              key={choice}
              onClick={() => predict(choice)}
              pressed={attempt?.prediction === choice}
              disabled={run !== undefined || other !== undefined}
            >
              {text}
              {answer === choice && (
                <strong class="lesson-came-true">
                  {" "}
                  ✓<span class="unseen"> observed</span>
                </strong>
              )}
            </Button>
          ))}
        </fieldset>
        {other !== undefined && (
          <p class="hint">
            Wait for{" "}
            <a href={hrefOf("lab", { part: "lessons", lesson: other })}>the running lesson</a> to
            end, or stop it.
          </p>
        )}
        <p class="hint">{chapter}</p>
        <Answer note={all.note} />
      </Card>
      <Player run={run} playback={playback} onStop={all.stop} onAgain={again}>
        <div class="answer" role="status">
          {attempt && answer !== null && <Verdict {...attempt} choice={choices[answer] ?? ""} />}
          {run?.problem && <p class="note note-failed">{run.problem}</p>}
        </div>
      </Player>
    </>
  );
}

/** An anomaly is a warning even if the user predicted it. */
function Verdict({ run, prediction, choice }: Attempt & { choice: string }) {
  const index = run.steps.findIndex((step) => step.anomaly !== null);
  const anomaly = run.steps[index]?.anomaly;
  const isRight = prediction === run.answer;
  const correction = `${prediction === undefined ? "" : "Not quite. "}The answer is: ${choice}.`;
  return (
    <p class={`note${anomaly || !isRight ? " note-uncertain" : ""}`}>
      <strong>{isRight ? "Correct." : correction}</strong> {run.explanation}
      {anomaly && <strong>{` Anomaly in step ${index + 1}: ${anomaly.toLowerCase()}.`}</strong>}
    </p>
  );
}
