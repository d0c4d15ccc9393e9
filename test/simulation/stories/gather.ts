/** Records all stories: the textbook scenarios, and each schedule with and without its bug. */
import type { InjectedBug } from "../../../src/api/injected-bug.ts";
import type { Classic, Story, StoryRun } from "../../../src/console/stories/story.ts";
import { CLUSTER_SCHEDULES } from "../partitioned/schedules/schedules.ts";
import { outputOf } from "../schedules/play-alone.ts";
import { SCHEDULES } from "../schedules/schedules.ts";
import { CLASSICS } from "./classics.ts";
import { CLUSTER_STORY_TEXTS } from "./cluster-texts.ts";
import { STORY_TEXTS, type StoryText } from "./texts.ts";

/** The file that the page reads the stories from. */
export const STORIES_FILE = `${import.meta.dir}/../../../src/console/stories/told.json`;

const SCRIPT = `${import.meta.dir}/narrate.ts`;
/** How many simulator processes run in parallel. Each takes a while to load. */
const AT_ONCE = 2;

interface Narrated {
  readonly nodes: number;
  readonly lanes?: readonly string[];
  readonly writeQuorum: number;
  readonly run: StoryRun;
}

/** Serializes the stories, one per line. */
export function textOf(stories: readonly (Story | Classic)[]): string {
  return `[\n${stories.map((story) => JSON.stringify(story)).join(",\n")}\n]\n`;
}

export async function gatherStories(): Promise<(Story | Classic)[]> {
  const classics = Object.entries(CLASSICS);
  const pairs = Object.entries<StoryText>({ ...STORY_TEXTS, ...CLUSTER_STORY_TEXTS });
  const correct = await narrate([...classics, ...pairs].map(([name]) => name));
  const stories = classics.map(([name, { title, about, takeaway }], index): Classic => {
    const { nodes, writeQuorum, run } = correct[index] as Narrated;
    return { name, title, about, takeaway, nodes, writeQuorum, withoutBug: run };
  });
  const told: Story[] = [];
  const work = pairs.entries();
  const worker = async () => {
    for (const [index, [name, storyText]] of work) {
      const right = correct[classics.length + index] as Narrated;
      told[index] = await recordPair(name, storyText, right.run);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return [...stories, ...told];
}

/** Pairs the correct run with a run that has the bug that the schedule detects. */
async function recordPair(
  name: string,
  { slipAt, ...storyText }: StoryText,
  withoutBug: StoryRun,
): Promise<Story> {
  const schedules: Readonly<Record<string, { finds: InjectedBug | undefined }>> = {
    ...CLUSTER_SCHEDULES,
    ...SCHEDULES,
  };
  const bug = schedules[name]?.finds;
  const [wrong] = bug === undefined ? [] : await narrate([name], bug);
  if (bug === undefined || wrong === undefined) {
    throw new Error(`the schedule ${name} detects no injected bug`);
  }
  const { nodes, lanes, writeQuorum, run } = wrong;
  const slips = run.steps.flatMap(({ text }, index) => (text.includes(slipAt) ? index : []));
  const [slipStep] = slips;
  if (slipStep === undefined || slips.length > 1) {
    throw new Error(`${slips.length} steps of ${name} contain "${slipAt}"; update its slipAt`);
  }
  return {
    name,
    bug,
    ...storyText,
    slipStep,
    nodes,
    ...(lanes && { lanes }),
    writeQuorum,
    withBug: run,
    withoutBug,
  };
}

async function narrate(names: readonly string[], bug?: InjectedBug): Promise<Narrated[]> {
  const output = await outputOf(SCRIPT, names, bug);
  return output
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Narrated);
}
