/** The playback controls, and the switch between the two runs. */
import { atStep, inOtherRun, runOf } from "./position.ts";
import type { Player } from "./use-player.ts";

const SPEEDS = [0.5, 1, 2, 4];

export function Controls({ player }: { readonly player: Player }) {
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
        <button type="button" class="strong" onClick={player.playOrPause}>
          {isPlaying ? "Pause" : "Play"}
        </button>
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

/** Renders nothing for a story without a bug. */
export function Versions({ player: { position, go } }: { readonly player: Player }) {
  if (position.story.withBug === undefined) return null;
  return (
    <fieldset class="versions" aria-label="Version of the code">
      {[false, true].map((isCorrect) => (
        <button
          key={isCorrect}
          type="button"
          class="plain"
          aria-pressed={position.isCorrect === isCorrect}
          onClick={() => position.isCorrect !== isCorrect && go(inOtherRun(position))}
        >
          {isCorrect ? "Without the bug" : "With the bug"}
        </button>
      ))}
    </fieldset>
  );
}
