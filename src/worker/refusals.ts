/** A worker's errors for requests that belong to another worker or that no worker can serve now. */

import type { Assignment } from "../api/assignment.ts";
import { KvError, refusal } from "../base/errors.ts";

/**
 * A partition's primary. Refusals include it, so that the forwarding worker can update its route.
 */
export interface Route {
  readonly partition: number;
  /** The primary's URL. */
  readonly primary?: string;
  readonly generation?: number;
}

/** The partition's primary according to this assignment. */
export function routeOf(partition: number, assignment: Assignment | undefined): Route {
  if (assignment === undefined) {
    return { partition };
  }
  const { generation, primary: worker, members } = assignment;
  const primary = members.find((member) => member.worker === worker)?.address;
  return { partition, generation, ...(primary === undefined ? {} : { primary }) };
}

/** The errors that a router reports when it has no target or gets no response. */
export interface RouterRefusals {
  /** `why`: no primary is known, this node is about to become it, or it is unreachable. */
  none(where: Route, why: "unknown" | "itself" | { readonly unreachable: string }): KvError;
  writeLost(to: string, where: Route): KvError;
  readLost(to: string, where: Route): KvError;
}

/** The routing errors of a worker. */
export const PARTITION_REFUSALS: RouterRefusals = {
  none(where, why) {
    if (why === "unknown") return noPrimary(where, "the controller has not assigned one yet");
    if (why === "itself") return noPrimary(where, "this worker is still being elected");
    return noPrimary(where, `${why.unreachable} can't be reached`);
  },
  writeLost: (to, { partition }) => forwardLost(to, { partition, primary: to }),
  readLost: (to, { partition }) => readLost(to, { partition, primary: to }),
};

/** The routing errors of a node with automatic failover. `whyNoLeader` gives its own reason. */
export function groupRefusals(whyNoLeader: () => string): RouterRefusals {
  return {
    none(_where, why) {
      const message =
        typeof why === "object"
          ? `The leader at ${why.unreachable} can't be reached; try again, or see kvnode status.`
          : `No leader is available. ${whyNoLeader()}`;
      return refusal("recovering", message);
    },
    writeLost: (to) => forwardLost(to, { leader: to }),
    readLost: (to) => readLost(to, { leader: to }),
  };
}

/** The partition has no primary now, or this worker does not know it. */
function noPrimary(where: Route, why: string): KvError {
  return refusal(
    "recovering",
    `Partition ${where.partition} has no available primary (${why}); try again, and run ` +
      "kvnode status if this persists.",
    { ...where },
  );
}

/** This worker received a request for a partition that it does not lead. */
export function notPrimary(where: Route): KvError {
  return refusal(
    "recovering",
    `This worker is not the primary of partition ${where.partition}; try again soon.`,
    { ...where },
  );
}

/** No controller has accepted this worker yet. `reason` replaces the default message. */
export function notRegistered(controller: string, reason: string | undefined): KvError {
  return refusal(
    "recovering",
    reason ?? `This worker is waiting to register with its controller at ${controller}; try again.`,
  );
}

/** The keys of a batch belong to more than one partition. */
export function manyPartitions(one: string, other: string): KvError {
  const [first, second] = [one, other].map((key) => JSON.stringify(key));
  return refusal(
    "many_partitions",
    `${first} and ${second} are in different partitions, but a batch must stay within one; ` +
      "give both keys the same hash tag in braces, such as {user7}/a and {user7}/b.",
    { keys: [one, other] },
  );
}

export function notMember(partition: number): KvError {
  return refusal(
    "not_member",
    `This worker has no replica of partition ${partition}; see the controller's /map for ` +
      "the workers that do.",
    { partition },
  );
}

/** A write was forwarded, but no response arrived. */
function forwardLost(to: string, details: KvError["details"]): KvError {
  return new KvError({
    code: "forward_lost",
    message:
      `The write was forwarded to ${to}, which did not respond; it may have been applied, ` +
      "so read the key before you write it again.",
    outcome: "indeterminate",
    details,
  });
}

/** A read was forwarded, but no response arrived in time. */
function readLost(to: string, details: KvError["details"]): KvError {
  return new KvError({
    code: "forward_lost",
    message:
      `The read was forwarded to ${to}, which did not respond in time; try again, or use ` +
      "level=local.",
    details,
  });
}
