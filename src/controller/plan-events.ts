/**
 * Turns cluster changes into events for operators. Changes with the same type and worker in one
 * plan become one event, so that a single failed worker does not flood the event log.
 */
import type { ClusterEventType } from "../base/log-events.ts";

/** An event for operators. The publisher adds the timestamp. */
export interface PlanEvent {
  readonly type: ClusterEventType;
  /** One sentence. */
  readonly message: string;
  /** The ID of the worker that the event is about. */
  readonly worker?: string;
  /** Set if the event is about exactly one partition. */
  readonly partition?: number;
}

/** One change to one worker or partition. */
export interface ClusterChange {
  readonly type: ClusterEventType;
  readonly worker?: string | undefined;
  readonly partition?: number | undefined;
  /** Extra text for the message, such as another worker, an address or the missing workers. */
  readonly detail?: string | undefined;
}

const NAMED_MAX = 8;

/** Returns the events in order, merging changes that have the same type, worker and detail. */
export function eventsOf(clusterChanges: readonly ClusterChange[]): PlanEvent[] {
  const groups = new Map<
    string,
    { readonly change: ClusterChange; readonly partitions: number[] }
  >();
  for (const change of clusterChanges) {
    const name = `${change.type} ${change.worker ?? ""} ${change.detail ?? ""}`;
    const group = groups.get(name) ?? { change, partitions: [] };
    groups.set(name, group);
    if (change.partition !== undefined) {
      group.partitions.push(change.partition);
    }
  }
  return [...groups.values()].map(({ change, partitions }) => toEvent(change, partitions));
}

function toEvent(change: ClusterChange, partitions: readonly number[]): PlanEvent {
  const [only, ...others] = partitions;
  return {
    type: change.type,
    message: messageOf(change, partitions),
    ...(change.worker === undefined ? {} : { worker: change.worker }),
    ...(only === undefined || others.length > 0 ? {} : { partition: only }),
  };
}

function messageOf(change: ClusterChange, partitions: readonly number[]): string {
  const worker = change.worker ?? "";
  const which = named(partitions);
  switch (change.type) {
    case "worker_joined":
      return `${worker} joined at ${change.detail}.`;
    case "worker_moved":
      return `${worker} moved to ${change.detail}.`;
    case "worker_restarted":
      return `${worker} was restarted.`;
    case "worker_stopping":
      return `${worker} is about to stop.`;
    case "worker_down":
      return `${worker} stopped sending heartbeats and is considered down.`;
    case "worker_back":
      return `${worker} is back.`;
    case "worker_draining":
      return `${worker} is being drained.`;
    case "worker_undrained":
      return `${worker} is no longer being drained and can be assigned partitions.`;
    case "worker_slow":
      return `${worker} has a slow disk: a commit takes ${change.detail}.`;
    case "worker_fast":
      return `${worker} no longer has a slow disk.`;
    case "placed":
      return `Placed: ${change.detail}.`;
    case "takeover":
      return `${worker} will replace ${change.detail} as the primary of ${which}.`;
    case "handover":
      return `${change.detail} will hand ${which} over to ${worker}.`;
    case "opened":
      return `${worker} is now the primary of ${which}.`;
    case "learning":
      return `${worker} is catching up on ${which}.`;
    case "replaced":
      return `${worker} caught up on ${which} and is now a member${change.detail}.`;
    case "lost":
      return `${capital(which)} can't be served: bring ${change.detail} back with their data.`;
    case "began_anew":
      return `${capital(which)} restarted empty on ${worker}: every member had lost its data.`;
    case "possible_loss":
      return (
        `${worker} is serving ${which} although acknowledged writes may be lost: see its ` +
        "log and /status for the reason."
      );
    case "found":
      return `${capital(which)} can be served again.`;
  }
}

/** partition 3; partitions 3, 7, 12; partitions 1, 2, 3, 4, 5, 6, 7, 8 and 56 more */
function named(partitions: readonly number[]): string {
  if (partitions.length === 1) {
    return `partition ${partitions[0]}`;
  }
  const first = partitions.slice(0, NAMED_MAX).join(", ");
  const more = partitions.length - NAMED_MAX;
  return more > 0 ? `partitions ${first} and ${more} more` : `partitions ${first}`;
}

function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
