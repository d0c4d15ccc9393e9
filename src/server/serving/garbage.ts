/** Sets the amount of resident memory at which a node runs a full garbage collection. */

import type { Budgets } from "#base/memory/budgets.ts";
import { OldGarbage } from "#base/memory/old-garbage.ts";
import { ResidentLimit } from "#base/memory/resident-limit.ts";
import { BUSY_MS_GARBAGE_BYTES, YoungGarbage } from "#base/memory/young-garbage.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { observeWorkMemory, useMemoryCheck } from "#base/work/progress.ts";
import type { Node } from "#core/replication/node/node.ts";

/**
 * A memory limit already includes this share for requests in progress; see base/memory/shares.ts.
 */
const USUAL_REQUESTS_SHARE = 1 / 4;
/** A check of the resident memory costs as much as several writes, so it has a minimum gap. */
const CHECK_EVERY_MS = 4;

export function createGarbage(limitBytes: number): YoungGarbage {
  const garbage = new YoungGarbage(systemClock);
  garbage.limit = new ResidentLimit({ limitBytes });
  let checkedAtMs = 0;
  useMemoryCheck((droppedBytes) => {
    const nowMs = systemClock.nowMs();
    if (!droppedBytes && nowMs - checkedAtMs < CHECK_EVERY_MS) return;
    checkedAtMs = nowMs;
    garbage.limit?.check(droppedBytes);
  });
  systemClock.scheduler.onBusyTurn = (ms) => garbage.made(ms * BUSY_MS_GARBAGE_BYTES);
  return garbage;
}

/**
 * Bases the threshold for a full garbage collection on the data limit. This is for nodes that have
 * a data limit in addition to MAX_MEMORY. The threshold rises while requests hold more memory than
 * usual, or while the data exceeds a limit that was lowered, because no collection could free that
 * memory.
 */
export function followDataLimit(garbage: YoungGarbage, node: Node, budgets: Budgets): void {
  const { memory, clock } = node;
  garbage.old = new OldGarbage(clock, memory);
  const all = Object.values(budgets);
  let workBytes = 0;
  observeWorkMemory((bytes) => {
    // Reset only after this turn of the event loop, because the request's writes are stored at the
    // end of the turn.
    if (workBytes === 0) clock.after(0, () => (workBytes = 0));
    workBytes = Math.max(workBytes, bytes);
  });
  garbage.limit = new ResidentLimit({
    get limitBytes() {
      const bytes = Math.max(memory.limitBytes, memory.usedBytes);
      let requestBytes = node.group.leader?.pendingBytes ?? 0;
      for (const { usedBytes } of all) requestBytes += usedBytes;
      const excessBytes = Math.max(0, requestBytes - USUAL_REQUESTS_SHARE * bytes);
      return Math.min(memory.processLimitBytes, bytes + excessBytes + workBytes);
    },
  });
}
