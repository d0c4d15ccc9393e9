/** The second half of a challenge: the choice of a repair, its verdict and its price. */
import { useEffect, useRef } from "preact/hooks";
import { Button } from "#server/console/parts/controls.tsx";
import { Card, Table } from "#server/console/parts/layout.tsx";
import { CHALLENGES, chapterOf } from "../course/challenges/course.ts";
import type { ChallengePlayer } from "./challenge-player.ts";

export function RepairCard({ player }: { readonly player: ChallengePlayer }) {
  const { challenge, trial, tried, isPlaying } = player;
  const { question, choices, survival } = challenge.repair;
  const offered = choices.filter((it) => !it.isRetired || it === player.game.repair);
  const result = useRef<HTMLDivElement>(null);
  useEffect(() => void result.current?.scrollIntoView({ block: "nearest" }), [trial, isPlaying]);
  const next = CHALLENGES[CHALLENGES.indexOf(challenge) + 1];
  const goesOn = next && chapterOf(next) === chapterOf(challenge);
  const afterChapter = next ? `Next chapter: ${chapterOf(next).title}` : "Hand in";
  return (
    <Card title={trial ? "The repair" : "Goals reached. Now repair it."} class="repair">
      <p tabIndex={-1}>{question}</p>
      {offered.map((choice) => {
        const isChosen = choice === player.choice;
        const works = isChosen && isPlaying ? undefined : tried.get(choice);
        return (
          <Button key={choice.label} pressed={isChosen} onClick={() => player.repair(choice)}>
            {choice.label}
            <b class={works ? "tone-good" : "tone-bad"}>{works ? "✓" : works === false && "✗"}</b>
          </Button>
        );
      })}
      <div role="status" ref={result}>
        {!trial && (
          <p class="hint">The page replays your moves with your choice. Several may work.</p>
        )}
        {isPlaying && <Button onClick={() => player.stop()}>Skip to the end of the replay</Button>}
        {trial && !isPlaying && !player.isReplaying && (
          <>
            <p class={trial.harm ? "note note-failed" : "note"}>
              <strong>{trial.harm ? "Not repaired." : "Repaired."}</strong> {trial.harm}{" "}
              {trial.choice.effect}
            </p>
            {!trial.harm && (
              <Table label="Gain and price" headings={["What changes", "Before", "After"]}>
                {trial.price.map(([what, before, after]) => (
                  <tr key={what}>
                    <th scope="row">{what}</th>
                    <td>{before || "none"}</td>
                    <td class="changed">{after || "none"}</td>
                  </tr>
                ))}
              </Table>
            )}
            {!trial.harm && survival && (
              <Button onClick={() => player.demonstrate(survival)}>Show an OK that survives</Button>
            )}
          </>
        )}
        {!player.authorship.isOwnAttack && (
          <p class="hint">To have it counted, start over and make the moves.</p>
        )}
        {!isPlaying && [...tried.values()].includes(true) && (
          <a class="onward" href={next ? `#challenge=${next.number}` : "#challenges"}>
            {goesOn ? "Next challenge" : afterChapter} →
          </a>
        )}
      </div>
    </Card>
  );
}
