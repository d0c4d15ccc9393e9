/** The stories page: the list of stories, the diagram, and the text with its controls. */

import { count } from "../../base/words.ts";
import { Button } from "../parts/controls.tsx";
import {
  atStep,
  divergenceOf,
  inOtherRun,
  isAtEnd,
  type Position,
  runOf,
  slipOf,
} from "./position.ts";
import { Shelf } from "./shelf.tsx";
import { Stage } from "./stage.tsx";
import type { Classic, Story } from "./story.ts";
import { type Player, usePlayer } from "./use-player.ts";

interface StoriesPageProps {
  readonly stories: readonly (Story | Classic)[];
  /** The URL of the console. A copy in a local folder has none. */
  readonly home: string | undefined;
  readonly icon: string;
}

export function StoriesPage({ stories, home, icon }: StoriesPageProps) {
  const player = usePlayer(stories);
  const { story, step } = player.position;
  return (
    <>
      <header class="bar">
        <p class="brand">
          <img src={icon} alt="" width={22} height={22} />
          <strong>kvnode</strong>
        </p>
        <h1>Replication stories</h1>
        {home !== undefined && <a href={home}>Back to the console</a>}
      </header>
      <main class={step === 0 ? "stories" : "stories begun"}>
        <Shelf stories={stories} player={player} />
        <article class="card narration">
          <h2>{story.title}</h2>
          <p class="about">{story.about}</p>
          <Versions player={player} />
          <Controls player={player} />
          <Caption player={player} />
          <Footnotes story={story} />
        </article>
        <Stage position={player.position} />
      </main>
    </>
  );
}

function Footnotes({ story }: { readonly story: Story | Classic }) {
  const { nodes, lanes, writeQuorum } = story;
  const who = lanes ? `${nodes - 1} workers and a controller` : `${nodes} nodes`;
  return (
    <div class="hint footnotes">
      <p>
        Recorded from the real code in the simulator, with {who}. Writes wait for{" "}
        {count(writeQuorum, "follower")}.{" "}
        {story.withBug === undefined ? (
          <>
            See Martin Kleppmann, <cite>Designing Data-Intensive Applications</cite>, first edition,
            chapter 5.
          </>
        ) : (
          <>
            Injected bug: <code>{story.bug}</code>
          </>
        )}
      </p>
      <p class="shortcuts">
        <kbd>←</kbd> <kbd>→</kbd> step, <kbd>Space</kbd> plays
        {story.withBug && (
          <>
            , <kbd>M</kbd> toggles the bug
          </>
        )}
        . In the list, <kbd>↑</kbd> <kbd>↓</kbd> choose a story.
      </p>
    </div>
  );
}

/** The text of the current step, with an explanation at the key steps. */
function Caption({ player: { position, go } }: { readonly player: Player }) {
  const { steps, broken } = runOf(position);
  const { tone = "plain", text = "" } = steps[position.step] ?? {};
  const slip = slipOf(position);
  const isViolation = broken !== null && isAtEnd(position);
  // These buttons disappear when pressed, so the focus moves to the control that continues.
  const leaveFor = (to: Position) => {
    document.querySelector<HTMLElement>(".controls .strong")?.focus();
    go(to);
  };
  return (
    <div class={`caption caption-${position.step === slip ? "bad" : tone}`} role="status">
      <p>
        {isViolation && <strong>Guarantee violated: {broken}. </strong>}
        {text.replaceAll(" = ", "\u00a0=\u00a0")}
      </p>
      <Remark position={position} />
      {isViolation && (
        <div class="buttons">
          <Button small look="strong" onClick={() => leaveFor(inOtherRun(position))}>
            Replay without the bug
          </Button>
          <Button small onClick={() => leaveFor(atStep(position, slip ?? 0))}>
            Back to the bug
          </Button>
        </div>
      )}
    </div>
  );
}

function Remark({ position }: { readonly position: Position }) {
  const { story, step } = position;
  if (story.withBug === undefined) {
    return isAtEnd(position) ? <p class="remark">{story.takeaway}</p> : null;
  }
  const slip = slipOf(position);
  if (slip === undefined) {
    if (step !== divergenceOf(story)) return null;
    return <p class="remark saves">This is the difference. {story.takeaway}</p>;
  }
  if (step !== slip && !isAtEnd(position)) return null;
  const where = step === slip ? "Here is the bug." : `The bug occurred in step ${slip + 1}.`;
  return <p class="remark slip">{`${where} ${story.slip}`}</p>;
}

const SPEEDS = [0.5, 1, 2, 4];

function Controls({ player }: { readonly player: Player }) {
  const { position, isPlaying, speed } = player;
  const { step } = position;
  const steps = runOf(position).steps.length;
  const seek = (to: number) => player.go(atStep(position, to));
  const stepButton = (label: string, shape: string, to: number) => (
    <button type="button" class="plain" aria-label={label} title={label} onClick={() => seek(to)}>
      <svg viewBox="0 0 12 12" width={12} height={12} aria-hidden="true">
        <path d={shape} />
      </svg>
    </button>
  );
  return (
    <div class="controls">
      <div>
        {stepButton("First step", "M2 1v10M10 1L5 6l5 5", 0)}
        {stepButton("Previous step", "M8 1L3 6l5 5", step - 1)}
        <Button look="strong" onClick={player.playOrPause}>
          {isPlaying ? "Pause" : "Play"}
        </Button>
        {stepButton("Next step", "M4 1l5 5-5 5", step + 1)}
        <select
          aria-label="Speed"
          value={speed}
          onChange={(event) => player.setSpeed(Number(event.currentTarget.value))}
        >
          {SPEEDS.map((each) => (
            <option key={each} value={each}>
              {each} ×
            </option>
          ))}
        </select>
      </div>
      <div>
        <input
          type="range"
          aria-label="Step"
          min={1}
          max={steps}
          value={step + 1}
          onInput={(event) => seek(Number(event.currentTarget.value) - 1)}
        />
        <span class="count">{`${step + 1} of ${steps}`}</span>
      </div>
    </div>
  );
}

function Versions({ player: { position, go } }: { readonly player: Player }) {
  if (position.story.withBug === undefined) return null;
  return (
    <fieldset class="versions" aria-label="Version of the code">
      {[false, true].map((isCorrect) => (
        <Button
          key={isCorrect}
          pressed={position.isCorrect === isCorrect}
          onClick={() => position.isCorrect !== isCorrect && go(inOtherRun(position))}
        >
          {isCorrect ? "Without the bug" : "With the bug"}
        </Button>
      ))}
    </fieldset>
  );
}
