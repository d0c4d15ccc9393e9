/** A challenge's task, the state of its goals, and what it teaches. */
import { useEffect, useRef } from "preact/hooks";
import { count } from "../../base/words.ts";
import type { Challenge } from "../../playground/challenges/challenge.ts";
import { CHALLENGES, openingOf } from "../../playground/challenges/course.ts";
import type { Findings } from "../../playground/lights.ts";
import { movesOf } from "../../playground/moves.ts";
import { Button } from "../parts/controls.tsx";
import { Card } from "../parts/layout.tsx";
import type { Player } from "./player.ts";

interface ChallengeProps {
  readonly player: Player;
  readonly challenge: Challenge;
  readonly findings: Findings;
}

export function ChallengeCard({ player, challenge, findings }: ChallengeProps) {
  const { title, task, hint, solution, settings } = challenge;
  const { world } = player.session;
  const goals = Object.entries(challenge.goals).map(([text, goal]) => ({
    text,
    isMet: goal(world, findings, player.session.moves),
  }));
  const isSolved = goals.every(({ isMet }) => isMet);
  const isCorrected = world.settings.bug !== settings.bug;
  const solve = () => {
    player.replay(openingOf(challenge), settings);
    player.perform(movesOf(solution));
  };
  return (
    <Card title={`${CHALLENGES.indexOf(challenge) + 1}. ${title}`} class="brief">
      <p>{isCorrected ? "These are your moves on the correct code." : task}</p>
      <ul class="goals" aria-label="Goals">
        {goals.map(({ text, isMet }) => (
          <li key={text} class={isMet ? "tone-good" : undefined}>
            <span role="img" aria-label={isMet ? "Reached:" : "Not reached:"}>
              {isMet ? "✓" : "–"}
            </span>
            {text}
          </li>
        ))}
      </ul>
      <div role="status">
        {(isCorrected ? !player.isPlaying : isSolved) && (
          <Ending player={player} challenge={challenge} />
        )}
      </div>
      {!isSolved && !isCorrected && (
        <details>
          <summary>Hint</summary>
          {hint}
        </details>
      )}
      <div class="buttons">
        <Button small onClick={() => player.replay(openingOf(challenge), settings)}>
          Start over
        </Button>
        <Button small onClick={solve}>
          Play the solution
        </Button>
      </div>
    </Card>
  );
}

function Ending({ player, challenge }: Omit<ChallengeProps, "findings">) {
  const { world, moves } = player.session;
  const next = CHALLENGES[CHALLENGES.indexOf(challenge) + 1];
  const skipped = world.timeline.events.filter(({ kind }) => kind === "skipped").length;
  const isCorrected = world.settings.bug !== challenge.settings.bug;
  const note = useRef<HTMLDivElement>(null);
  // On a phone, the moves are far below it.
  useEffect(() => void note.current?.scrollIntoView({ block: "nearest" }), []);
  const correct = () => {
    player.replay([], { bug: undefined });
    player.perform(moves);
  };
  return (
    <div class="note" ref={note}>
      <p>
        <strong>{isCorrected ? "Replayed without the bug." : "Solved."}</strong>{" "}
        {isCorrected && skipped > 0 && `${count(skipped, "move")} had to be skipped. `}
        {challenge.lesson}
      </p>
      <p class="hint">
        <cite>Designing Data-Intensive Applications</cite>, {challenge.section}
      </p>
      {world.settings.bug ? (
        <Button look="strong" onClick={correct}>
          Replay on the correct code
        </Button>
      ) : next ? (
        <a href={`#challenge=${next.number}`}>Next challenge →</a>
      ) : (
        <a href="#stories">More bugs are in the stories →</a>
      )}
    </div>
  );
}
