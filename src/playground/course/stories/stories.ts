/** Prepared sessions with captions. */

import { CLUSTERS } from "./clusters.ts";
import { ELECTIONS } from "./elections.ts";
import { REPLICAS } from "./replicas.ts";
import type { Script } from "./script.ts";
import { TEXTBOOK } from "./textbook.ts";
import { TRANSACTIONS } from "./transactions.ts";

export interface Story extends Script {
  /** The heading under which it is listed. */
  readonly topic: string;
}

/** The stories to read first, in that order. The others are advanced. */
export const FIRST_STORIES = [
  ...TEXTBOOK.map(({ name }) => name),
  "own-promise-alone",
  "unfenced-leader",
  "read-of-the-deposed",
  "forgotten-tombstone",
  "applied-twice",
  "takes-over-in-the-middle",
];

export const STORIES: readonly Story[] = Object.entries({
  "From the book": TEXTBOOK,
  Elections: ELECTIONS,
  "Replicas and catch-up": REPLICAS,
  Transactions: TRANSACTIONS,
  Partitions: CLUSTERS,
}).flatMap(([topic, scripts]) => scripts.map((script) => ({ ...script, topic })));
