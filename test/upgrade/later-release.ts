/** A later release of 1.x, which later-release-preload.ts makes from the sources. */
import { resolve } from "node:path";

export const LATER_COMMAND: readonly string[] = [
  process.execPath,
  `--preload=${resolve(import.meta.dir, "later-release-preload.ts")}`,
  resolve(import.meta.dir, "../../src/main.ts"),
];

/** It is not the next level, because a rolling upgrade within 1.x may skip releases. */
export const LATER_LEVEL = 12;

export const LATER_FIELD = "fieldOfTomorrow";

/** The codes that it sends in place of these. They keep their statuses. */
export const LATER_CODES = {
  condition_failed: "later_condition",
  id_taken: "later_id",
  too_large: "later_size",
  unknown_member: "later_member",
} as const;
