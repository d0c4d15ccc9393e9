/** The lessons, ordered so that each builds on the previous ones. */
import { costOfAWrite } from "./cost-of-a-write.ts";
import { lag } from "./lag.ts";
import type { Lesson } from "./lesson.ts";
import { lostWrite } from "./lost-write.ts";
import { monotonicReads } from "./monotonic-reads.ts";
import { ownWrites } from "./own-writes.ts";
import { splitBrain } from "./split-brain.ts";
import { staleLeader } from "./stale-leader.ts";

export const LESSONS: readonly Lesson[] = [
  costOfAWrite,
  lag,
  ownWrites,
  monotonicReads,
  lostWrite,
  splitBrain,
  staleLeader,
];
