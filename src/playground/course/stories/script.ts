import type { Settings } from "../steered-world.ts";

/** A story as it is written in the file of its topic. */
export interface Script {
  readonly name: string;
  readonly title: string;
  readonly about: string;
  readonly takeaway: string;
  readonly settings: Settings;
  readonly steps: readonly Step[];
}

/** One idea, which fits in the diagram. The caption is true with and without the bug. */
export type Step = readonly [caption: string, moves: string, slip?: string];
