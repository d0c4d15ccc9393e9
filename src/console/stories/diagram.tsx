/**
 * The space-time diagram. The client and each node have a lane, time runs downward, and each
 * message is an arrow. A lane is thick while its node is the leader and dashed while it is empty.
 */

import type { Point } from "../picture/layout.ts";
import { type Position, runOf, slipOf } from "./position.ts";
import { type Arrow, CLIENT, type NodeState, rowsOf } from "./story.ts";

/** In CSS pixels. In a lower row, labels would overlap. */
const ROW = { least: 20, most: 44 };
const MARGIN = 8;
const HEAD = 7;
/** Where in its row an arrow leaves and arrives, as a share of the row's height. */
const [LEAVES, ARRIVES] = [0.3, 0.85];

/** The point on a lane. A fraction of `row` lies within that row. */
type At = (lane: number, row: number) => Point;

interface DiagramProps {
  /** Later steps are not drawn. */
  readonly position: Position;
  readonly states: readonly (readonly NodeState[])[];
  readonly width: number;
  /** The height into which the whole run should fit, if that is legible. */
  readonly room: number;
}

export function Diagram({ position, states, width, room }: DiagramProps) {
  const { step } = position;
  const run = runOf(position);
  const slip = slipOf(position);
  const fitting = Math.floor((room - MARGIN) / rowsOf(run.steps));
  const rowHeight = Math.min(ROW.most, Math.max(ROW.least, fitting));
  const lanes = (states[0]?.length ?? 0) + 1;
  const at: At = (lane, row) => ({
    x: ((lane - CLIENT + 0.5) * width) / lanes,
    y: MARGIN - 1 + row * rowHeight,
  });
  const firstRowOf = (index: number) => rowsOf(run.steps.slice(0, index));
  const steps = run.steps.slice(0, step + 1);
  const rows = steps.flatMap(({ signs }, index) => {
    const isViolation = run.broken !== null && index === run.steps.length - 1;
    return signs.map((sign) => ({
      sign: isViolation ? "guarantee violated" : sign,
      nodes: states[index] ?? [],
    }));
  });
  const isInBug = (row: number) => {
    return slip !== undefined && row >= firstRowOf(slip) && row < firstRowOf(slip + 1);
  };
  const shown = { now: firstRowOf(step), end: rows.length };
  const messages = run.arrows
    .filter(({ leaves }) => leaves < rows.length)
    .map((arrow) => placed(isInBug(arrow.leaves) ? { ...arrow, tone: "bad" } : arrow, shown, at));
  const height = MARGIN + rowsOf(run.steps) * rowHeight;
  return (
    <svg class="diagram" width={width} height={height} role="img" aria-label={steps.at(-1)?.text}>
      {steps.map(({ tone, signs }, index) => (
        <rect
          key={index}
          class={`row row-${index === slip ? "bad" : tone}${index === step ? " now" : ""}`}
          x={1}
          y={at(CLIENT, firstRowOf(index)).y}
          width={Math.max(0, width - 2)}
          height={signs.length * rowHeight}
          rx={4}
        />
      ))}
      <Lane kind="client" from={at(CLIENT, 0)} to={at(CLIENT, rows.length)} />
      {rows.flatMap(({ nodes }, row) =>
        nodes.map(({ role, blank }, lane) => (
          <Lane
            key={`${lane} ${row}`}
            kind={role !== "down" && blank ? "blank" : role}
            from={at(lane, row)}
            to={at(lane, row + 1)}
          />
        )),
      )}
      {messages.map((message, index) => (
        <Message key={index} {...message} />
      ))}
      {labeled(messages).map((message) => (
        <Label key={labelKey(message.arrow)} {...message} />
      ))}
      {rows.map(
        ({ sign }, row) =>
          sign !== "" && (
            <text key={row} class="sign" x={8} y={at(CLIENT, row + 0.5).y}>
              {sign}
            </text>
          ),
      )}
    </svg>
  );
}

function Lane({ kind, from, to }: { kind: string; from: Point; to: Point }) {
  return <line class={`lane lane-${kind}`} x1={from.x} y1={from.y} x2={to.x} y2={to.y} />;
}

/** An arrow as it is drawn at the current step. */
interface Placed {
  readonly arrow: Arrow;
  readonly start: Point;
  readonly end: Point;
  readonly isHere: boolean;
  /** Whether it leaves or arrives in the current step. */
  readonly isNow: boolean;
}

/** `shown` has the rows of the current step. */
function placed(arrow: Arrow, shown: { now: number; end: number }, at: At): Placed {
  const { from, to, leaves, arrives } = arrow;
  const isHere = arrives !== null && arrives < shown.end;
  const start = at(from, leaves + LEAVES);
  const goal = at(to, (isHere ? arrives : leaves) + ARRIVES);
  // A message that has not arrived is drawn halfway.
  const end = isHere ? goal : { x: (start.x + goal.x) / 2, y: (start.y + goal.y) / 2 };
  const isNow = leaves >= shown.now || (isHere && arrives >= shown.now);
  return { arrow, start, end, isHere, isNow };
}

/** Equal messages in one row share a label. It goes to the flattest, and so stays near that row. */
function labeled(messages: readonly Placed[]): Placed[] {
  const slope = ({ start, end }: Placed) => (end.y - start.y) / Math.abs(end.x - start.x);
  const flattestLast = messages.toSorted((a, b) => slope(b) - slope(a));
  return [...new Map(flattestLast.map((each) => [labelKey(each.arrow), each])).values()];
}

/** A client's request keeps its label, even if its replication in that row has the same. */
function labelKey({ leaves, from, label }: Arrow): string {
  return `${leaves} ${from === CLIENT} ${label}`;
}

function Message({ arrow, start, end, isHere, isNow }: Placed) {
  return (
    <g class={`arrow arrow-${arrow.tone}${isNow ? " now" : ""}${isHere ? "" : " waiting"}`}>
      <path class="shaft" pathLength={1} d={`M${place(start)}L${place(end)}`} />
      {arrow.arrives === null ? (
        <path class="head lost" d={cross(end)} />
      ) : (
        <path class="head" d={head(start, end)} />
      )}
    </g>
  );
}

/** Puts the label above the line and nearer its end, because arrows may share a starting point. */
function Label({ arrow, start, end, isNow }: Placed) {
  const share = 0.62;
  const x = start.x + share * (end.x - start.x);
  const y = start.y + share * (end.y - start.y) - 4;
  return (
    <text class={isNow ? "label now" : "label"} x={x.toFixed(1)} y={y.toFixed(1)}>
      {arrow.label}
    </text>
  );
}

function head(start: Point, end: Point): string {
  const angle = Math.atan2(end.y - start.y, end.x - start.x);
  const wing = (turn: number) =>
    place({
      x: end.x - HEAD * Math.cos(angle + turn),
      y: end.y - HEAD * Math.sin(angle + turn),
    });
  return `M${wing(0.45)}L${place(end)}L${wing(-0.45)}`;
}

function cross({ x, y }: Point): string {
  const [left, top] = [x - HEAD / 2, y - HEAD / 2];
  return `M${place({ x: left, y: top })}l${HEAD} ${HEAD}m${-HEAD} 0l${HEAD} ${-HEAD}`;
}

function place({ x, y }: Point): string {
  return `${x.toFixed(1)} ${y.toFixed(1)}`;
}
