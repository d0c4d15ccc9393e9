/**
 * Places the labels of a still picture along their links, so that they cover as little as possible.
 */
import type { Layout, Point } from "../picture/layout.ts";

/** A generous estimate, because labels are placed before they are rendered. */
const CHARACTER_WIDTH = 7.4;
const PADDING = 30;
const LINE_HEIGHT = 22;

export interface LabelGroup {
  readonly lines: readonly string[];
  /** Where its center may be, the best place first. */
  readonly candidates: readonly Point[];
}

interface Rectangle extends Point {
  readonly width: number;
  readonly height: number;
}

/** Returns the center of each group. */
export function placeLabels(groups: readonly LabelGroup[], layout: Layout): Point[] {
  const boxes = layout.centers.map((center) => ({ ...center, ...layout.box }));
  const choices = groups.map(({ lines, candidates }) => {
    const characters = lines.reduce((most, line) => Math.max(most, line.length), 0);
    const width = PADDING + characters * CHARACTER_WIDTH;
    return candidates.map(({ x, y }): Rectangle => {
      const inside = Math.max(width / 2, Math.min(x, layout.width - width / 2));
      return { x: inside, y, width, height: lines.length * LINE_HEIGHT };
    });
  });
  const placed: Rectangle[] = [];
  // In the second round, the first groups make room for those that came after them.
  for (const [index, places] of [...choices.entries(), ...choices.entries()]) {
    const others = [...boxes, ...placed.filter((_, other) => other !== index)];
    const covered = (place: Rectangle) => others.reduce((sum, one) => sum + overlap(place, one), 0);
    placed[index] = places.reduce((best, place) => (covered(place) < covered(best) ? place : best));
  }
  return placed;
}

function overlap(one: Rectangle, other: Rectangle): number {
  const across = (one.width + other.width) / 2 - Math.abs(one.x - other.x);
  const down = (one.height + other.height) / 2 - Math.abs(one.y - other.y);
  return Math.max(0, across) * Math.max(0, down);
}
