/** Injected bugs that need no schedule, because this folder's clients find them quickly. */
import type { TRANSACTION_BUGS } from "../../../src/api/injected-bug.ts";

/** Each is found within about 30 seeds. */
export const QUICKLY_FOUND: readonly (keyof typeof TRANSACTION_BUGS)[] = [
  "batch-split",
  "lives-anew",
  "once-forgotten",
  "removal-unseen",
  "watch-uncommitted",
  "watch-overtaken",
  "gap-unannounced",
];
