/** The space-time diagram: one lane for each client and node, with time running downward. */
import { useLayoutEffect, useState } from "preact/hooks";
import { describeValue } from "../../playground/phrasebook.ts";
import type { SteeredWorld } from "../../playground/steered-world.ts";
import { type Lane, type Message, nameOf, sentenceOf } from "../../playground/timeline.ts";
import { useSize } from "../parts/layout.tsx";
import { type Arrow, type Label, LETTER_WIDTH, layOut } from "./diagram-layout.ts";

/** Only what is this close to the visible part is drawn. */
const OVERSCAN = 400;

interface DiagramProps {
  readonly world: SteeredWorld;
  /** The visible messages in flight, in the order of their numbers. */
  readonly flights: readonly Message[];
  /** The client requests to highlight. */
  readonly proof: readonly number[];
  /** The diagram scrolls to the proof whenever this changes. */
  readonly seeks: unknown;
  inspect(message: Message): void;
}

export function Diagram({ world, flights, proof, seeks, inspect }: DiagramProps) {
  const [box, width, height] = useSize();
  const [scrollTop, setScrollTop] = useState(0);
  const lanes = ["1", ...world.lanes, "2"];
  const xOf = (lane: Lane) => ((lanes.indexOf(lane) + 0.5) * width) / lanes.length;
  const { labels, arrows, nowY } = layOut(world.timeline.visible(), width);
  const proves = ({ request = 0 }: Message) => proof.includes(request);
  const isNear = (top: number, bottom = top) =>
    bottom > scrollTop - OVERSCAN && top < scrollTop + height + OVERSCAN;
  const scrollTo = (top: number) => {
    box.current?.scrollTo({ top });
    setScrollTop(box.current?.scrollTop ?? 0);
  };
  useLayoutEffect(() => {
    const first = arrows.find(({ message }) => proves(message));
    if (first === undefined || seeks === undefined) return;
    scrollTo(first.startY - 40);
    box.current?.parentElement?.scrollIntoView({ block: "nearest" });
  }, [seeks]);
  useLayoutEffect(() => scrollTo(nowY), [nowY, height]);
  const fullHeight = Math.max(nowY + 22, height);
  return (
    <div class="diagram">
      <div class={lanes.length > 6 ? "lanes many" : "lanes"} style={{ width: `${width}px` }}>
        {lanes.map((lane) => (
          <LaneHead key={lane} world={world} lane={lane} />
        ))}
      </div>
      <section
        class="sheet"
        ref={box}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll
        tabIndex={0}
        aria-label="What has happened. The left and right arrow keys choose a message."
        onKeyDown={chooseMessage}
        onScroll={(event) => setScrollTop(event.currentTarget.scrollTop)}
      >
        <svg width={width} height={fullHeight} aria-hidden="true">
          {lanes.map((lane) => (
            <path key={lane} class="lane" d={`M${xOf(lane)} 0V${fullHeight}`} />
          ))}
          <path class="now" d={`M0 ${nowY}H${width}`} />
          <text class="clock" x={4} y={nowY + 15}>
            now: {(world.elapsedMs / 1_000).toFixed(2)} s
          </text>
          {arrows
            .filter(({ startY, endY = nowY }) => isNear(startY, endY))
            .map((arrow) => (
              <Line
                key={arrow.message.id}
                {...{ arrow, xOf, nowY, flights }}
                isProof={proves(arrow.message)}
              />
            ))}
        </svg>
        {labels
          .filter(({ top }) => isNear(top))
          .map((label) => (
            <Text key={label.top} {...{ label, xOf, width, proves, inspect }} />
          ))}
        {labels.length === 0 && (
          <p class="blank">Messages appear here as arrows. Time runs downward.</p>
        )}
      </section>
    </div>
  );
}

/** The labels are not tab stops, because there can be hundreds. */
function chooseMessage({ key, currentTarget }: KeyboardEvent): void {
  const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
  const labels: HTMLElement[] = [...(currentTarget as HTMLElement).querySelectorAll("button")];
  const at = labels.indexOf(document.activeElement as HTMLElement);
  if (step !== undefined) (at < 0 ? labels.at(-1) : labels[at + step])?.focus();
}

export function conditionOf(world: SteeredWorld, lane: Lane): string | undefined {
  const role = world.states.get(lane)?.role;
  return role && world.machine(lane).process?.gate.frozen ? "frozen" : role;
}

function LaneHead({ world, lane }: { readonly world: SteeredWorld; readonly lane: Lane }) {
  const condition = conditionOf(world, lane);
  const values = Object.entries(world.states.get(lane)?.values ?? {}).filter(
    ([, value], _, all) => value || all.length < 3,
  );
  const cuts = world.lanes.filter((other) => world.isCut(lane, other));
  return (
    <div class={`head is-${condition ?? "client"}`}>
      <strong>{condition ? lane : nameOf(lane)}</strong>
      <span>{condition}</span>
      {cuts.length > 0 && (
        <span class="tone-bad">
          {cuts.length === world.lanes.length - 1 ? "isolated" : `no link to ${cuts.join(", ")}`}
        </span>
      )}
      <span class="tone-data">
        {values
          .map(([key, value]) => describeValue(key, value).replaceAll(" ", "\u00a0"))
          .join(", ")}
      </span>
    </div>
  );
}

interface LineProps extends Pick<DiagramProps, "flights"> {
  readonly arrow: Arrow;
  readonly nowY: number;
  readonly isProof: boolean;
  xOf(lane: Lane): number;
}

function Line({ arrow, xOf, nowY, flights, isProof }: LineProps) {
  const { message, startY, endY = nowY, isLost } = arrow;
  const [startX, laneX] = [xOf(message.from), xOf(message.to)];
  const at = flights.indexOf(message);
  // A message that has not arrived stops short of its lane, behind the others for that lane.
  const ahead = flights.slice(0, Math.max(0, at)).filter(({ to }) => to === message.to).length;
  const gap = at < 0 && !isLost ? 0 : Math.min(20 + 19 * ahead, Math.abs(laneX - startX));
  const endX = laneX - Math.sign(laneX - startX) * gap;
  const degrees = (Math.atan2(endY - startY, endX - startX) * 180) / Math.PI;
  const line = `M${startX} ${startY}L${endX} ${endY}`;
  return (
    <g class={`arrow tone-${isLost ? "bad" : at >= 0 && message.isHeld ? "held" : message.tone}`}>
      {isProof && <path class="proof" d={line} />}
      <path class={gap > 0 ? "unfinished" : undefined} d={line} />
      <g transform={`translate(${endX} ${endY})`}>
        {isLost && <path d="M-5 -5L5 5M-5 5L5 -5" />}
        {gap === 0 && <polygon points="0,0 -9,-4 -9,4" transform={`rotate(${degrees})`} />}
        {at >= 0 && <circle r={9} onPointerUp={() => showControlsOf(message)} />}
        {at >= 0 && <text y={4}>{at + 1}</text>}
      </g>
    </g>
  );
}

function showControlsOf({ id }: Message): void {
  document.getElementById(id)?.querySelector<HTMLElement>("[data-move]")?.focus();
}

interface TextProps extends Pick<DiagramProps, "inspect">, Pick<LineProps, "xOf"> {
  readonly label: Label;
  readonly width: number;
  proves(message: Message): boolean;
}

function Text({ label: { event, top }, xOf, width, proves, inspect }: TextProps) {
  const { text, tone } = "message" in event ? event.message : event;
  const room = text.length * LETTER_WIDTH + 8;
  const within = (x: number) => `${Math.max(0, Math.min(x, width - room))}px`;
  if (event.kind === "state") {
    const style = { top: `${top}px`, left: within(xOf(event.lane) - room / 2), width: `${room}px` };
    return (
      <span class={`change tone-${tone}`} style={style}>
        {text}
      </span>
    );
  }
  if (!("message" in event))
    return (
      <p
        class={`event ${event.kind === "skipped" ? "tone-held" : `tone-${tone}`}`}
        style={{ top: `${top}px` }}
      >
        {text}
      </p>
    );
  const { message } = event;
  const x = xOf(message.from);
  const side = x < xOf(message.to) ? { left: within(x + 3) } : { right: within(width - x + 3) };
  return (
    <button
      type="button"
      tabIndex={-1}
      class={`says tone-${tone} ${proves(message) ? "proof" : ""}`}
      style={{ top: `${top}px`, ...side }}
      aria-label={sentenceOf(event)}
      title="Show the real message"
      onClick={() => inspect(message)}
    >
      {text}
    </button>
  );
}
