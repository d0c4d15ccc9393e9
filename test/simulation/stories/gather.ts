/** Gathers all stories: the classic ones, and each schedule with its mistake and without it. */
import type { InjectedBug } from "../../../src/api/injected-bug.ts";
import { pack } from "../../../src/ui/stories/kept.ts";
import type { Classic, Story, Telling } from "../../../src/ui/stories/story.ts";
import { CLUSTER_SCHEDULES } from "../partitioned/schedules/schedules.ts";
import { outputOf } from "../schedules/play-alone.ts";
import { SCHEDULES } from "../schedules/schedules.ts";
import { CLASSICS } from "./classics.ts";
import { CLUSTER_TALES } from "./cluster-tales.ts";
import { TALES, type Tale } from "./tales.ts";

/** Where they are kept for the page. */
export const TOLD = `${import.meta.dir}/../../../src/ui/stories/told.json`;

const SCRIPT = `${import.meta.dir}/tell.ts`;
/** Each is a process that has to load first. */
const AT_ONCE = 2;

interface Told {
  readonly nodes: number;
  readonly lanes?: readonly string[];
  readonly writeQuorum: number;
  readonly telling: Telling;
}

/** As they are kept, a line for each. */
export function textOf(stories: readonly (Story | Classic)[]): string {
  return `[\n${stories.map((story) => JSON.stringify(pack(story))).join(",\n")}\n]\n`;
}

export async function gatherStories(): Promise<(Story | Classic)[]> {
  const classics = Object.entries(CLASSICS);
  const pairs = Object.entries<Tale>({ ...TALES, ...CLUSTER_TALES });
  const correct = await tell([...classics, ...pairs].map(([name]) => name));
  const stories = classics.map(([name, { title, about, cure }], index): Classic => {
    const { nodes, writeQuorum, telling } = correct[index] as Told;
    return { ...{ name, title, about, cure, nodes, writeQuorum }, withoutMistake: telling };
  });
  const told: Story[] = [];
  const work = pairs.entries();
  const worker = async () => {
    for (const [index, [name, tale]] of work) {
      const right = correct[classics.length + index] as Told;
      told[index] = await tellPair(name, tale, right.telling);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  return [...stories, ...told];
}

/** The correct telling, beside one with the mistake that the schedule finds. */
async function tellPair(name: string, tale: Tale, withoutMistake: Telling): Promise<Story> {
  const schedules: Readonly<Record<string, { finds: InjectedBug | undefined }>> = {
    ...CLUSTER_SCHEDULES,
    ...SCHEDULES,
  };
  const mistake = schedules[name]?.finds;
  const [wrong] = mistake === undefined ? [] : await tell([name], mistake);
  if (mistake === undefined || wrong === undefined) {
    throw new Error(`the schedule ${name} finds no mistake`);
  }
  const { nodes, lanes, writeQuorum, telling } = wrong;
  return {
    ...{ name, mistake, ...tale, nodes, ...(lanes && { lanes }), writeQuorum },
    ...{ withMistake: telling, withoutMistake },
  };
}

async function tell(names: readonly string[], mistake?: InjectedBug): Promise<Told[]> {
  const output = await outputOf(SCRIPT, names, mistake);
  return output
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Told);
}
