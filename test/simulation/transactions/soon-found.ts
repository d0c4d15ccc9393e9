/** Mistakes that the clients of this folder find within a few seeds: none has a schedule. */
import type { TRANSACTION_BUGS } from "../../../src/api/injected-bug.ts";

/** Each is found after some 10 to 30 seeds. */
export const SOON_FOUND: readonly (keyof typeof TRANSACTION_BUGS)[] = [
  "batch-split",
  "lives-anew",
  "once-forgotten",
  "removal-unseen",
  "watch-uncommitted",
  "watch-overtaken",
  "gap-unannounced",
];
