/**
 * The space-time diagram. The client and each node have a lane, time runs downward, and each
 * message is an arrow. A lane is thick while its node is the leader and dashed while it is empty.
 */
import { h, type TreeElement } from "../tree.ts";
import { type Arrow, CLIENT, type NodeState, rowsOf, type StoryRun } from "./story.ts";

/** In CSS pixels. */
const ROW = 38;
const TOP = 14;
/** How far an arrow descends if it arrives within its own row. */
const FALL = 24;
const HEAD = 7;

interface Point {
  readonly x: number;
  readonly y: number;
}

export interface DiagramOptions {
  readonly run: StoryRun;
  /** The state of each node at each step. */
  readonly states: readonly (readonly NodeState[])[];
  /** The current step. Later steps are not drawn. */
  readonly step: number;
  readonly width: number;
  /** The step in which the bug occurs. */
  readonly slip: number | undefined;
}

export function diagram({ run, states, step, width, slip }: DiagramOptions): TreeElement {
  const { steps } = run;
  const lanes = (states[0]?.length ?? 0) + 1;
  const height = TOP + rowsOf(steps) * ROW + TOP;
  const rows = steps.slice(0, step + 1).flatMap(({ signs }, index) => {
    return signs.map((sign) => ({ sign, nodes: states[index] ?? [] }));
  });
  const bugRows =
    slip === undefined ? [] : [0, 1].map((more) => rowsOf(steps.slice(0, slip + more)));
  const now = rowsOf(steps.slice(0, step));
  const at = (lane: number, row: number, fall = 0): Point => ({
    x: ((lane - CLIENT + 0.5) * width) / lanes,
    y: TOP + row * ROW + fall,
  });
  const seen = run.arrows.filter(({ leaves }) => leaves < rows.length);
  return h(
    "svg",
    { class: "diagram", width, height, viewBox: `0 0 ${width} ${height}`, role: "img" },
    h("title", {}, run.steps[step]?.text ?? ""),
    steps.slice(0, step + 1).map(({ tone, signs }, index) => {
      const y = TOP + rowsOf(steps.slice(0, index)) * ROW - 5;
      const band = { x: 0, y, width, height: signs.length * ROW };
      const name = `row row-${index === slip ? "bad" : tone}${index === step ? " now" : ""}`;
      return h("rect", { key: `step-${index}`, class: name, ...band });
    }),
    laneLines({ rows, at }),
    rows.map(({ sign }, row) => {
      const { y } = at(CLIENT, row, ROW / 2);
      return sign !== "" && h("text", { key: `sign-${row}`, class: "sign", x: 6, y }, sign);
    }),
    seen.map((arrow, index) => {
      const isRepeated = seen.slice(0, index).some(({ leaves, from, label }) => {
        return leaves === arrow.leaves && from === arrow.from && label === arrow.label;
      });
      const [from = Infinity, to = 0] = bugRows;
      const isBugStep = arrow.leaves >= from && arrow.leaves < to;
      return arrowShape({
        arrow: isBugStep ? { ...arrow, tone: "bad" } : arrow,
        index,
        shown: { now, end: rows.length },
        at,
        isRepeated,
      });
    }),
  );
}

type At = (lane: number, row: number, fall?: number) => Point;

function laneLines(of: {
  readonly rows: readonly { readonly nodes: readonly NodeState[] }[];
  readonly at: At;
}): TreeElement[] {
  const { rows, at } = of;
  const top = at(CLIENT, 0);
  const bottom = at(CLIENT, rows.length);
  const client = { x1: top.x, y1: top.y, x2: bottom.x, y2: bottom.y };
  const pieces = rows.flatMap(({ nodes }, row) =>
    nodes.map((node, lane) => {
      const [from, to] = [at(lane, row), at(lane, row, ROW)];
      const kind = node.role !== "down" && node.blank ? "blank" : node.role;
      const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
      return h("line", { key: `lane-${lane}-${row}`, class: `lane lane-${kind}`, ...ends });
    }),
  );
  return [h("line", { key: "lane-client", class: "lane lane-client", ...client }), ...pieces];
}

function arrowShape(of: {
  readonly arrow: Arrow;
  readonly index: number;
  /** The rows of the current step. */
  readonly shown: { readonly now: number; readonly end: number };
  readonly at: At;
  /** The same message went to another node in this row, so one label is enough. */
  readonly isRepeated: boolean;
}): TreeElement {
  const { arrow, index, shown, at, isRepeated } = of;
  const { from, to, leaves, arrives, label, tone } = arrow;
  const isHere = arrives !== null && arrives < shown.end;
  const start = at(from, leaves);
  const goal = at(to, isHere ? arrives : leaves, FALL);
  // A message that has not arrived is drawn halfway.
  const end = isHere ? goal : { x: (start.x + goal.x) / 2, y: (start.y + goal.y) / 2 };
  const now = leaves >= shown.now || (isHere && arrives >= shown.now) ? " now" : "";
  const state = isHere ? "" : " waiting";
  return h(
    "g",
    { key: `arrow-${index}`, class: `arrow arrow-${tone}${now}${state}` },
    h("path", { class: "shaft", pathLength: 1, d: `M${place(start)}L${place(end)}` }),
    arrives === null
      ? h("path", { class: "head lost", d: cross(end) })
      : h("path", { class: "head", d: head(start, end) }),
    !isRepeated && h("text", { ...labelPlace(start, end), "text-anchor": "middle" }, label),
  );
}

/** Puts the label above the line and nearer its end, because arrows may share a starting point. */
function labelPlace(start: Point, end: Point): { x: string; y: string } {
  const share = 0.62;
  const x = start.x + share * (end.x - start.x);
  const y = start.y + share * (end.y - start.y) - 5;
  return { x: x.toFixed(1), y: y.toFixed(1) };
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
  const arm = HEAD / 2;
  return (
    `M${place({ x: x - arm, y: y - arm })}L${place({ x: x + arm, y: y + arm })}` +
    `M${place({ x: x - arm, y: y + arm })}L${place({ x: x + arm, y: y - arm })}`
  );
}

function place({ x, y }: Point): string {
  return `${x.toFixed(1)} ${y.toFixed(1)}`;
}
