/** A challenge's task, the state of its goals, and what it teaches. */

import { Button } from "#server/console/parts/controls.tsx";
import { Card } from "#server/console/parts/layout.tsx";
import { isTooLate } from "../course/challenges/attempt.ts";
import { chapterOf } from "../course/challenges/course.ts";
import type { ChallengePlayer } from "./challenge-player.ts";

/** Defined by `src/playground/build/bundle.ts`. */
declare const FAULTY_LINES: readonly {
  bug: string;
  file: string;
  effect: string;
  lines: string[];
}[];

export function ChallengeCard({ player }: { readonly player: ChallengePlayer }) {
  const { challenge, isBroken } = player;
  const { title, task, terms = {}, goals, hint, lesson, section } = challenge;
  const { world, findings, moves } = player.attack;
  const chapter = chapterOf(challenge);
  const place = (
    <a href={`#chapter=${chapter.name}`}>
      {chapter.title}, {chapter.challenges.indexOf(challenge) + 1} of {chapter.challenges.length}
    </a>
  );
  return (
    <Card title={title} actions={place} class="brief challenge">
      <p>{task}</p>
      {Object.entries(terms).map(([term, sentence]) => (
        <p key={term} class="definition">
          <Highlighted text={sentence} pattern={new RegExp(`(${term})`, "i")} />
        </p>
      ))}
      <ul class="goals" aria-label="Goals" hidden={!!player.trial}>
        {Object.entries(goals).map(([text, goal]) => (
          <li key={text}>
            <Tick isDone={goal(world, findings, moves)} />
            {text}
          </li>
        ))}
      </ul>
      {!isBroken && isTooLate(challenge, player.attack) && (
        <p class="note note-uncertain">All copies of x have arrived. Press Undo, or start over.</p>
      )}
      {[...player.tried.values()].includes(true) ? (
        <p class="lesson">
          {lesson}
          <small>
            See <cite>Designing Data-Intensive Applications</cite>, {section}
          </small>
        </p>
      ) : (
        <details hidden={isBroken}>
          <summary>Hint</summary>
          <p>{hint}</p>
          <Button small onClick={() => player.startOver(true)}>
            Play the solution
          </Button>
        </details>
      )}
      <Button small onClick={() => player.startOver()}>
        Start over
      </Button>
    </Card>
  );
}

export function Tick({ isDone }: { readonly isDone: boolean }) {
  return <span class="tick" role="img" aria-label={isDone ? "Done:" : "To do:"} />;
}

export function FaultyLines({ bug }: { readonly bug: string | undefined }) {
  const { file, effect, lines } = FAULTY_LINES.find((it) => it.bug === bug) ?? {};
  if (lines === undefined) return null;
  return (
    <Card title="The faulty lines" class="faulty">
      <p class="definition">
        In the correct code, the marked condition is false. If it is true, {effect}.
      </p>
      <pre>
        {lines.map((line) => (
          <code key={line}>
            <Highlighted text={line} pattern={/(INJECTED_BUG === ".*?")/} />
          </code>
        ))}
      </pre>
      <p class="definition">{file}</p>
    </Card>
  );
}

function Highlighted({ text, pattern }: { readonly text: string; readonly pattern: RegExp }) {
  return <>{text.split(pattern).map((part, at) => (at === 1 ? <b key={at}>{part}</b> : part))}</>;
}
