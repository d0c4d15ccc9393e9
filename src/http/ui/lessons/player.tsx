/** The picture of a lesson with its caption and controls. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import type { LessonStep } from "../../../api/lessons.ts";
import type { Overview } from "../../../api/overview.ts";
import { Button } from "../parts/controls.tsx";
import { useOverview } from "../shell/contexts.ts";
import { ScenePicture } from "./scene-picture.tsx";
import type { Frame } from "./timeline.ts";
import type { Playback } from "./use-playback.ts";

interface PlayerProps {
  readonly steps: readonly LessonStep[];
  readonly playback: Playback;
  readonly isComplete: boolean;
  /** Shown instead of a caption while there is no step. */
  readonly placeholder: string;
  /** The controls of the run. Undefined before it has started. */
  readonly actions: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Player(props: PlayerProps) {
  const { steps, playback, isComplete, placeholder, actions, children } = props;
  const { index, frame, playing, isAtEnd, pause, playFrom, show } = playback;
  const { overview } = useOverview();
  const step = steps[index];
  const hasStarted = actions !== undefined;
  const element = useRef<HTMLElement>(null);
  // On a phone, the picture is below the question.
  useLayoutEffect(() => {
    if (!hasStarted) return;
    element.current?.focus({ preventScroll: true });
    element.current?.scrollIntoView({ block: "nearest" });
  }, [hasStarted]);

  const toggle = playing ? pause : () => playFrom(isAtEnd ? 0 : index);
  const onKeyDown = (event: KeyboardEvent) => {
    const action = {
      ArrowLeft: () => show(index - 1),
      ArrowRight: () => show(index + 1),
      Home: () => show(0),
      End: () => show(steps.length - 1),
      // On a button, the space bar presses that button.
      " ": event.target === element.current ? toggle : undefined,
    }[event.key];
    if (action === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    action();
  };
  const anomaly = frame?.isStill ? step?.anomaly : null;
  return (
    <section
      class="card lesson-player"
      aria-label="Experiment"
      {...{ ref: element, tabIndex: -1, onKeyDown }}
    >
      <ScenePicture frame={frame ?? idleFrame(overview)} step={step} />
      <p class={`lesson-caption${anomaly ? " lesson-anomaly" : ""}`} aria-live="polite">
        <span key={index}>{step?.caption ?? placeholder}</span>
        {anomaly && <strong> {anomaly}.</strong>}
      </p>
      {hasStarted && (
        <div class="buttons lesson-controls">
          <Button look="strong" onClick={toggle}>
            {playing ? "Pause" : "Play"}
          </Button>
          <Button onClick={() => show(index - 1)} disabled={index === 0}>
            Previous
          </Button>
          <Button onClick={() => show(index + 1)} disabled={index >= steps.length - 1}>
            Next
          </Button>
          <Button onClick={() => playFrom(0)}>Replay</Button>
          <span class="hint lesson-position">
            {step && `Step ${index + 1}${isComplete ? ` of ${steps.length}` : ""}`}
          </span>
          {actions}
        </div>
      )}
      {children}
    </section>
  );
}

/** The cluster as it is now. */
function idleFrame(overview: Overview | undefined): Frame {
  const nodes = (overview?.nodes ?? []).map(({ name, role, epoch, state }) => {
    const unread = { value: null, version: null, standing: "current" } as const;
    return {
      name,
      role,
      epoch,
      state: state === "down" ? "stopped" : "running",
      ...unread,
    } as const;
  });
  return { nodes, links: [], messages: [], isStill: true };
}
