/** The line that a message takes: beside its link, from the edge of one box to the other's. */
import type { Curve, Layout, Point } from "../picture/layout.ts";

/** Messages keep to their right, so that the two directions of a link do not overlap. */
const OFFSET = 4;
/** The distance that a lane keeps from the boxes. */
const MARGIN = 3;
const SAMPLES = 120;

export interface Place extends Point {
  /** The direction of travel, clockwise from the right. */
  readonly degrees: number;
}

/** Returns the place at a share of the way, from 0 to 1. */
export type Lane = (share: number) => Place;

export function laneOf(curve: Curve, box: Layout["box"]): Lane {
  const isClear = (t: number) =>
    [curve.start, curve.end].every((center) => {
      const { x, y } = placeOn(curve, t);
      const isBeside = Math.abs(x - center.x) > box.width / 2 + MARGIN;
      return isBeside || Math.abs(y - center.y) > box.height / 2 + MARGIN;
    });
  const clear = Array.from({ length: SAMPLES }, (_, index) => index / SAMPLES).filter(isClear);
  const [first = 0, last = 1] = [clear[0], clear.at(-1)];
  return (share) => placeOn(curve, first + (last - first) * share);
}

function placeOn({ start, control, end }: Curve, t: number): Place {
  const along = (axis: "x" | "y") => {
    const from = start[axis] + (control[axis] - start[axis]) * t;
    const slope = control[axis] + (end[axis] - control[axis]) * t - from;
    return [from + slope * t, slope] as const;
  };
  const [[x, dx], [y, dy]] = [along("x"), along("y")];
  const angle = Math.atan2(dy, dx);
  const degrees = (angle * 180) / Math.PI;
  return { x: x - Math.sin(angle) * OFFSET, y: y + Math.cos(angle) * OFFSET, degrees };
}
