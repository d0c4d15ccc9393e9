/**
 * Keeps a late heartbeat from replacing newer reports. A worker numbers its heartbeats, but that
 * orders only those of one process. Any other process must first show that it is running now.
 * A program that sends the compatibility heartbeat does neither, so its heartbeats count as they
 * arrive.
 */
import type { Heartbeat } from "../contracts/protocol/heartbeat.ts";
import type { ClusterState, Worker } from "./cluster-state.ts";
import type { Refusal } from "./refusals.ts";

/** Whether the controller has already accepted a later heartbeat from this process. */
export function isOutdated(worker: Worker, { instance, serial }: Heartbeat): boolean {
  // Without an instance, a sender that restarts its count would be ignored from then on.
  const isComparable = serial !== undefined && instance !== "" && instance === worker.instance;
  return isComparable && serial <= worker.serial;
}

/**
 * Returns the number that the sender must repeat before its heartbeats count, if it has not yet. A
 * process that has exited cannot, however many of its heartbeats are still on their way.
 */
export function challengeFor(
  worker: Worker,
  { instance, serial, challenge }: Heartbeat,
  nowMs: number,
): number | undefined {
  const hasRepeated =
    worker.challenge?.instance === instance && worker.challenge.atMs === challenge;
  if (serial === undefined || instance === "" || instance === worker.instance || hasRepeated) {
    return undefined;
  }
  worker.challenge = { instance, atMs: nowMs };
  return nowMs;
}

/**
 * Refuses a delayed heartbeat from an old process, or one from a second process with the same ID.
 * The controller can't be sure which instance is newer, as it may have restarted and seen a delayed
 * heartbeat first. So it accepts an instance that sends two heartbeats while the other is silent.
 */
export function refusedInstance(state: ClusterState, heartbeat: Heartbeat): Refusal | undefined {
  const { id, instance } = heartbeat;
  const worker = state.byId.get(id);
  if (!worker?.formerInstances.includes(instance) || worker.formerSender === instance) {
    return undefined;
  }
  worker.formerSender = instance;
  const message = `A newer process is running as ${id}: stop this one, or give it another NODE_ID.`;
  return { code: "superseded", message };
}
