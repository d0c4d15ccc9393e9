/** Workers of release 0.1 ignore hash tags in keys, so a cluster that one created has none. */
import { type Heartbeat, WORKER_BUILD } from "../../contracts/heartbeat.ts";

/** Whether this worker, as a cluster's first, permanently enables hash tags in keys. */
export function enablesHashTags({ build = 1 }: Heartbeat): boolean {
  return build >= WORKER_BUILD;
}

/**
 * Whether the worker is safe in a cluster with hash tags. A worker without an instance is not
 * kvnode but a program that uses the compatibility heartbeat, and it routes no keys.
 */
export function supportsHashTags(heartbeat: Heartbeat): boolean {
  return enablesHashTags(heartbeat) || heartbeat.instance === "";
}
