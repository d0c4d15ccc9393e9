/** Prepared sessions with captions. */

import { type Settings, THREE } from "../steered-world.ts";

export interface Story {
  readonly name: string;
  /** The heading under which it is listed. */
  readonly topic: string;
  readonly title: string;
  readonly about: string;
  readonly takeaway: string;
  readonly settings: Settings;
  /** The caption says what is done, so that it is true with and without the bug. */
  readonly steps: readonly (readonly [caption: string, moves: string, slip?: string])[];
}

export const STORIES: readonly Story[] = [
  {
    name: "replication-lag",
    topic: "From the textbook",
    title: "Replication lag",
    about: "A write is acknowledged as soon as one follower has it.",
    takeaway: "The replicas agree again once no write is in flight.",
    settings: THREE,
    steps: [
      ["A write is slow on its way to C.", "write 1 A x; hold A-C-entries; play"],
      ["A client reads at both followers.", "read 2 C x local; read 2 B x local"],
      ["The write reaches C.", "deliver A-C-entries; play; read 2 C x local"],
    ],
  },
];
