/**
 * The cluster's events for operators. The most recent ones are kept in memory and in the store.
 * Changes with the same type and worker in one plan become one event, so that a single failed
 * worker does not flood the log.
 */

import type { ClusterEventType } from "#base/logging/log-events.ts";
import type { RecordChange } from "../contracts/controller-store.ts";

const EVENTS_KEPT = 200;

/** An event before it has its number and timestamp. */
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
  const groups = Map.groupBy(clusterChanges, ({ type, worker = "", detail = "" }) => {
    return `${type} ${worker} ${detail}`;
  });
  return [...groups.values()].map((changes) => {
    const partitions = changes.flatMap(({ partition }) => partition ?? []);
    return toEvent(changes[0] as ClusterChange, partitions);
  });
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

export interface ClusterEvent extends PlanEvent {
  /** Counts up from 1 over the lifetime of the cluster. */
  readonly number: number;
  /** ISO 8601, by the controller's clock. */
  readonly at: string;
}

export class EventLog {
  #events: readonly ClusterEvent[];

  constructor(stored: readonly ClusterEvent[]) {
    this.#events = stored.toSorted((one, other) => one.number - other.number).slice(-EVENTS_KEPT);
  }

  /** Oldest first. */
  get all(): readonly ClusterEvent[] {
    return this.#events;
  }

  /** Numbers and timestamps these events. They are not in the log until `add` is called. */
  number(events: readonly PlanEvent[], at: string): readonly ClusterEvent[] {
    const last = this.#events.at(-1)?.number ?? 0;
    return events.map((event, index) => ({ number: last + 1 + index, at, ...event }));
  }

  /** The record changes that store these events and delete those beyond EVENTS_KEPT. */
  changesFor(added: readonly ClusterEvent[]): readonly RecordChange[] {
    const kept = [...this.#events, ...added];
    const dropped = this.#events.slice(0, Math.max(0, kept.length - EVENTS_KEPT));
    return [
      ...added.slice(-EVENTS_KEPT).map((event) => toChange(event.number, event)),
      ...dropped.map(({ number }) => toChange(number, undefined)),
    ];
  }

  add(events: readonly ClusterEvent[]): void {
    this.#events = [...this.#events, ...events].slice(-EVENTS_KEPT);
  }
}

function toChange(number: number, value: ClusterEvent | undefined): RecordChange {
  return { kind: "event", id: String(number), value };
}
