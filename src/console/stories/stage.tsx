/** The nodes and the diagram below them, which is scaled to show the whole run. */

import { useLayoutEffect } from "preact/hooks";
import { maxOf } from "../../base/arrays.ts";
import { useSize } from "../parts/layout.tsx";
import { Diagram } from "./diagram.tsx";
import { type Position, runOf, statesOf } from "./position.ts";
import { reveal } from "./use-player.ts";

export function Stage({ position }: { readonly position: Position }) {
  const { story, step } = position;
  const run = runOf(position);
  const states = statesOf(run, story.nodes);
  // Another story may need taller cards, and should not be drawn at the old scale first.
  const [room, width, height] = useSize(run);
  // In a small window the rows would become too low, so the diagram scrolls instead.
  useLayoutEffect(() => {
    const now = room.current?.querySelector(".row.now");
    if (room.current && now) reveal(room.current, now);
  }, [position, width, height]);
  // The cards keep room for the most values that any shows during the run, so nothing jumps.
  const sizes = states.flat().map(({ shows }) => Object.keys(shows).length);
  const keys = maxOf(sizes, 1);
  return (
    <div class="card stage">
      <ol class="cards" aria-label="Nodes">
        <li class="client">
          <strong>client</strong>
        </li>
        {states[step]?.map(({ role, epoch, blank, shows }, slot) => {
          const state = role === "down" ? "down" : blank ? "empty" : ROLES[role];
          return (
            <li key={slot} class={`card-${state}`}>
              <strong>{story.lanes?.[slot] ?? `node ${slot}`}</strong>
              <span>{state}</span>
              <span class="quiet">{role !== "down" && `epoch ${epoch}`}</span>
              <ul style={{ minHeight: `${keys}lh` }}>
                {Object.entries(shows).map(([key, value]) => (
                  <li key={key}>{`${key}=${value}`}</li>
                ))}
              </ul>
            </li>
          );
        })}
      </ol>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it may need scrolling */}
      <section class="room" aria-label="Messages" tabIndex={0} ref={room}>
        <Diagram position={position} states={states} width={width} room={height} />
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
