import type { Settings } from "../steered-world.ts";

/** A story as it is written in the file of its topic. */
export interface Script {
  readonly name: string;
  readonly title: string;
  readonly about: string;
  readonly takeaway: string;
  readonly settings: Settings;
  /** The caption says what is done, so that it is true with and without the bug. */
  readonly steps: readonly (readonly [caption: string, moves: string, slip?: string])[];
}
