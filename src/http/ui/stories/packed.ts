/** The stored form of stories. Both runs of a story start alike, so their prefix is stored once. */
import { type Arrow, type Classic, rowsOf, type Story, type StoryRun } from "./story.ts";

export type Packed = PackedStory | Classic;

export interface PackedStory extends Omit<Story, "withoutMistake"> {
  readonly withoutBug: StoryRun & {
    /** How many initial steps, with their arrows, it shares with the run that has the bug. */
    readonly shares: number;
  };
}

export function unpack(kept: Packed): Story | Classic {
  if (kept.withBug === undefined) return kept;
  const { withoutBug, ...story } = kept;
  const { shares, steps, arrows, broken } = withoutBug;
  const { withBug } = story;
  const shared = withBug.steps.slice(0, shares);
  const rows = rowsOf(shared);
  return {
    ...story,
    withoutBug: {
      steps: [...shared, ...steps],
      arrows: [...withBug.arrows.filter((arrow) => isWithin(arrow, rows)), ...arrows],
      broken,
    },
  };
}

export function pack(story: Story | Classic): Packed {
  if (story.withBug === undefined) return story;
  const { withBug, withoutBug } = story;
  const startOf = ({ steps, arrows }: StoryRun, length: number) => {
    const start = steps.slice(0, length);
    return JSON.stringify([start, arrows.filter((arrow) => isWithin(arrow, rowsOf(start)))]);
  };
  let shares = 0;
  while (
    shares < Math.min(withBug.steps.length, withoutBug.steps.length) &&
    startOf(withBug, shares + 1) === startOf(withoutBug, shares + 1)
  ) {
    shares += 1;
  }
  const steps = withoutBug.steps.slice(shares);
  const rows = rowsOf(withBug.steps.slice(0, shares));
  const arrows = withoutBug.arrows.filter((arrow) => !isWithin(arrow, rows));
  return { ...story, withoutBug: { shares, steps, arrows, broken: withoutBug.broken } };
}

function isWithin({ leaves, arrives }: Arrow, rows: number): boolean {
  return leaves < rows && arrives !== null && arrives < rows;
}
