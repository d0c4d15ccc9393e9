/** The text of the current step, with an explanation at the key steps. */
import { divergenceOf } from "./divergence.ts";
import { atStep, inOtherRun, isAtEnd, type Position, runOf, slipOf } from "./position.ts";
import type { Player } from "./use-player.ts";

export function Caption({ player: { position, go } }: { readonly player: Player }) {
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
          <button type="button" class="strong small" onClick={() => leaveFor(inOtherRun(position))}>
            Replay without the bug
          </button>
          <button
            type="button"
            class="plain small"
            onClick={() => leaveFor(atStep(position, slip ?? 0))}
          >
            Back to the bug
          </button>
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
