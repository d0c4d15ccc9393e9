/** Applies the passage of time: marks workers as down and detects expired timeouts. */
import type { ClusterState, Partition } from "./cluster-state.ts";
import { forgetReports } from "./receive-heartbeat.ts";
import { isOverdue, isRetainedTooLong } from "./timeouts.ts";

/**
 * Call this every `checkIntervalMs`, followed by `plan`. If the controller itself was paused
 * (stopped, starved or suspended), it could not receive heartbeats, so that time does not count
 * against the workers.
 */
export function tick(state: ClusterState, nowMs: number): void {
  state.nowMs = Math.max(state.nowMs, nowMs);
  const { checkIntervalMs, heartbeatTimeoutMs } = state.settings;
  const gapMs = state.nowMs - state.lastTickMs;
  state.lastTickMs = state.nowMs;
  if (gapMs > 2 * checkIntervalMs) {
    extendTimeouts(state, gapMs - checkIntervalMs);
  }
  for (const worker of state.workers) {
    if (worker.liveness !== "down" && state.nowMs - worker.lastHeartbeatMs > heartbeatTimeoutMs) {
      worker.liveness = "down";
      state.idealsStale = true;
      state.clusterChanges.push({ type: "worker_down", worker: worker.record.id });
      forgetReports(state, worker);
    }
  }
  for (const number of state.unserved) {
    if (isOverdue(state, state.partitions[number] as Partition)) {
      state.dirty.add(number);
    }
  }
  expireAvoided(state);
  for (const number of state.retaining) {
    const retained = state.partitions[number]?.assignment?.retained ?? [];
    if (retained.some((copy) => isRetainedTooLong(state, number, copy.worker))) {
      state.dirty.add(number);
    }
  }
  // A learner that has become unreachable frees its share of the move budget.
  state.budgetFreed ||= state.learning.size > 0;
}

function extendTimeouts(state: ClusterState, missedMs: number): void {
  for (const worker of state.workers) {
    worker.lastHeartbeatMs = Math.min(state.nowMs, worker.lastHeartbeatMs + missedMs);
  }
  for (const number of state.unserved) {
    const partition = state.partitions[number] as Partition;
    partition.waitingSinceMs = Math.min(state.nowMs, partition.waitingSinceMs + missedMs);
    if (partition.starvedSinceMs !== undefined) {
      partition.starvedSinceMs = Math.min(state.nowMs, partition.starvedSinceMs + missedMs);
    }
  }
}

function expireAvoided(state: ClusterState): void {
  for (const number of state.avoiding) {
    const partition = state.partitions[number] as Partition;
    const still = partition.avoided.filter((one) => one.untilMs > state.nowMs);
    if (still.length < partition.avoided.length) {
      partition.avoided = still;
      state.dirty.add(number);
    }
    if (still.length === 0) {
      state.avoiding.delete(number);
    }
  }
}
