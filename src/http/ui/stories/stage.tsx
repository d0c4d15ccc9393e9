/** The nodes and the diagram below them, which is scaled to show the whole run. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { Diagram, rowHeightFor } from "./diagram.tsx";
import { type Position, runOf, slipOf, statesOf } from "./position.ts";
import { type NodeState, rowsOf } from "./story.ts";
import { reveal } from "./use-player.ts";

export function Stage({ position }: { readonly position: Position }) {
  const { story, step } = position;
  const run = runOf(position);
  const states = statesOf(run, story.nodes);
  const room = useRef<HTMLElement>(null);
  const [size, setSize] = useState({ width: 320, height: 320 });
  useLayoutEffect(() => {
    const box = room.current as HTMLElement;
    const measure = () => setSize({ width: box.clientWidth, height: box.clientHeight });
    const observer = new ResizeObserver(measure);
    observer.observe(box);
    // Another story may need taller cards, and should not be drawn at the old scale first.
    measure();
    return () => observer.disconnect();
  }, [run]);
  // In a small window the rows would become too low, so the diagram scrolls instead.
  useLayoutEffect(() => {
    const now = room.current?.querySelector(".row.now");
    if (room.current && now) reveal(room.current, now);
  }, [position, size]);
  const keys = states
    .flat()
    .reduce((most, { shows }) => Math.max(most, Object.keys(shows).length), 1);
  return (
    <div class="card stage">
      <ol class="cards" aria-label="Nodes">
        <li class="client">
          <strong>client</strong>
        </li>
        {states[step]?.map((node, slot) => (
          <NodeCard
            key={slot}
            name={story.lanes?.[slot] ?? `node ${slot}`}
            node={node}
            keys={keys}
          />
        ))}
      </ol>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it may need scrolling */}
      <section class="room" aria-label="Messages" tabIndex={0} ref={room}>
        <Diagram
          run={run}
          states={states}
          step={step}
          slip={slipOf(position)}
          width={size.width}
          rowHeight={rowHeightFor(rowsOf(run.steps), size.height)}
        />
      </section>
    </div>
  );
}

/** Role labels. They must be short enough that seven fit side by side on a phone. */
const ROLES = {
  leader: "leader",
  follower: "follower",
  candidate: "electing",
  controller: "running",
} as const;

interface NodeCardProps {
  readonly name: string;
  readonly node: NodeState;
  /** The most values that any card shows during the run. The space is kept, so nothing jumps. */
  readonly keys: number;
}

function NodeCard({ name, node: { role, epoch, blank, shows }, keys }: NodeCardProps) {
  const state = role === "down" ? "down" : blank ? "empty" : ROLES[role];
  return (
    <li class={`card-${state}`}>
      <strong>{name}</strong>
      <span>{state}</span>
      <span class="quiet">{role !== "down" && `epoch ${epoch}`}</span>
      <ul style={{ minHeight: `${keys}lh` }}>
        {Object.entries(shows).map(([key, value]) => (
          <li key={key}>{`${key}=${value}`}</li>
        ))}
      </ul>
    </li>
  );
}
