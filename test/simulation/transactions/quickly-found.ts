/** Injected bugs that need no schedule, because the random clients find them quickly. */
import type { InjectedBug } from "../../../src/api/injected-bug.ts";

/** Each is found within about 100 seeds. */
export const QUICKLY_FOUND: readonly InjectedBug[] = [
  "batch-split",
  "lives-anew",
  "once-forgotten",
  "removal-unseen",
  "watch-uncommitted",
  "watch-overtaken",
  "gap-unannounced",
  "barrier-at-commit",
  "barrier-reused",
  "barrier-unawaited",
  "barrier-own-clock",
  "round-split",
  "version-shared",
  "blind-overtakes",
  "answered-in-batch",
  "checked-in-batch",
  "clock-uncommitted",
  "clock-old",
  "cutoff-apart",
  "evicted-uncommitted",
  "collection-id-reused",
  "largest-report",
  "downtime-shown",
  "downtime-ages-records",
  "rollback-unnoticed",
  "rollback-by-watermark",
  "lost-unsaved",
];
