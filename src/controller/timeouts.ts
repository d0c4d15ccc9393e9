/** How long the controller waits for primaries and for members that are down. */
import type { ClusterState, Partition } from "./cluster-state.ts";
import { nameOf } from "./cluster-state.ts";

/** The timeout doubles with each failed primary, up to 32 heartbeat timeouts. */
const DOUBLINGS_MAX = 5;

/** Whether the assigned primary has failed to lead for so long that another should try. */
export function isOverdue(state: ClusterState, partition: Partition): boolean {
  const { nowMs, settings } = state;
  const timeoutMs = settings.heartbeatTimeoutMs * 2 ** Math.min(partition.attempts, DOUBLINGS_MAX);
  if (partition.lead === undefined) {
    return nowMs - partition.waitingSinceMs >= timeoutMs;
  }
  const { starvedSinceMs } = partition;
  return starvedSinceMs !== undefined && nowMs - starvedSinceMs >= timeoutMs;
}

export function isRetainedTooLong(state: ClusterState, partition: number, worker: string): boolean {
  const sinceMs = state.sinceMs.get(nameOf(partition, worker)) ?? state.startedMs;
  return state.nowMs - sinceMs >= state.settings.retainMs;
}

/** Until when a failed primary is avoided, so that it is not chosen again right away. */
export function avoidedUntilMs(state: ClusterState, partition: Partition): number {
  const doublings = Math.min(partition.attempts + 1, DOUBLINGS_MAX + 1);
  return state.nowMs + state.settings.heartbeatTimeoutMs * 2 ** doublings;
}
