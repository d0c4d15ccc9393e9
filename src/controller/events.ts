/** The most recent cluster events, kept in memory and in the store for operators. */

import type { RecordChange } from "../api/controller-store.ts";
import type { PlanEvent } from "./plan-events.ts";

export const EVENTS_KEPT = 200;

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
