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

export const STORIES: readonly Story[] = Object.entries({
  "From the textbook": TEXTBOOK,
  Elections: ELECTIONS,
  "Replicas and catch-up": REPLICAS,
  Transactions: TRANSACTIONS,
  "Partitioned clusters": CLUSTERS,
}).flatMap(([topic, scripts]) => scripts.map((script) => ({ ...script, topic })));
