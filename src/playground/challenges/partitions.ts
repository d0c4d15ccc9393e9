/** The chapter on a cluster whose keys are divided among workers. */
import type { Chapter } from "./challenge.ts";

export const PARTITIONS: Chapter = {
  name: "partitions",
  title: "Partitions",
  about: "The data outgrows one node. Where does each key go?",
  challenges: [],
};
