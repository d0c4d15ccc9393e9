/** The errors of a worker: calls that belong to another one, or that nobody can answer now. */

import type { Assignment } from "../api/assignment.ts";
import { KvError, refusal } from "../base/errors.ts";

/** Who leads a partition. A refusal carries it, so that the worker that asked learns from it. */
export interface Whereabouts {
  readonly partition: number;
  /** URL. */
  readonly primary?: string;
  readonly generation?: number;
}

/** Where to ask, as far as this worker knows. */
export function whereaboutsOf(partition: number, assignment: Assignment | undefined): Whereabouts {
  if (assignment === undefined) {
    return { partition };
  }
  const { generation, primary: worker, members } = assignment;
  const primary = members.find((member) => member.worker === worker)?.address;
  return { partition, generation, ...(primary === undefined ? {} : { primary }) };
}

/** How a router says that a call came to nobody, or that its answer did not come back. */
export interface RouterRefusals {
  /** `why`: nobody is known, this node itself is about to lead, or that one can't be reached. */
  none(where: Whereabouts, why: "unknown" | "itself" | { readonly unreachable: string }): KvError;
  writeLost(to: string, where: Whereabouts): KvError;
  readLost(to: string, where: Whereabouts): KvError;
}

/** Of a worker. */
export const PARTITION_REFUSALS: RouterRefusals = {
  none(where, why) {
    if (why === "unknown") return noPrimary(where, "the controller has named none yet");
    if (why === "itself") return noPrimary(where, "this worker is taking it over");
    return noPrimary(where, `${why.unreachable} can't be reached`);
  },
  writeLost: (to, { partition }) => forwardLost(to, { partition, primary: to }),
  readLost: (to, { partition }) => readLost(to, { partition, primary: to }),
};

/** Of a node in a group with automatic failover; `whyNoLeader` gives that node's own reason. */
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

/** Nobody is the partition's primary now, or this worker does not know who. */
function noPrimary(where: Whereabouts, why: string): KvError {
  return refusal(
    "recovering",
    `Partition ${where.partition} has no primary that answers now (${why}); try again, and if ` +
      "it lasts see kvnode status.",
    { ...where },
  );
}

/** It was asked as the primary and is not. */
export function notPrimary(where: Whereabouts): KvError {
  return refusal(
    "recovering",
    `This worker is not the primary of partition ${where.partition}; try again soon.`,
    { ...where },
  );
}

/** No controller has taken this worker in yet; `reason` is a sentence. */
export function notRegistered(controller: string, reason: string | undefined): KvError {
  return refusal(
    "recovering",
    reason ?? `This worker waits for its controller at ${controller} to take it in; try again.`,
  );
}

/** The keys of a batch belong to more than one partition. */
export function manyPartitions(one: string, other: string): KvError {
  const [first, second] = [one, other].map((key) => JSON.stringify(key));
  return refusal(
    "many_partitions",
    `${first} and ${second} are in different partitions, and a batch has one; put the same text ` +
      "in braces into both, such as {user7}/a and {user7}/b.",
    { keys: [one, other] },
  );
}

export function notMember(partition: number): KvError {
  return refusal(
    "not_member",
    `This worker keeps no copy of partition ${partition}; ` +
      "the controller's /map says who does.",
    { partition },
  );
}

/** A write was sent on and its answer did not come. */
function forwardLost(to: string, details: KvError["details"]): KvError {
  return new KvError({
    code: "forward_lost",
    message:
      `${to} was sent the write and did not answer; it may survive, so read the key before you ` +
      "write it again.",
    outcome: "indeterminate",
    details,
  });
}

/** A read was sent on and no answer came in time. */
function readLost(to: string, details: KvError["details"]): KvError {
  return new KvError({
    code: "forward_lost",
    message: `${to} was asked and did not answer in time; read again, or with level=local.`,
    details,
  });
}
