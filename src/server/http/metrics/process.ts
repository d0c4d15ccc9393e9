/** The Prometheus metrics that nodes and controllers have in common. */

import type { EventCounts } from "#base/logging/log.ts";
import { type EventSource, eventsOf } from "#base/logging/log-events.ts";
import { heapBytes, residentBytes } from "#base/net/open-files.ts";
import type { StallStatus } from "#core/contracts/status.ts";
import type { RequestCounts } from "./requests.ts";
import type { MetricTable } from "./table.ts";

export interface ProcessState {
  readonly requests: RequestCounts;
  readonly stalls?: StallStatus | undefined;
  /** The counts of log events, and the kind of process, which decides what it can log. */
  readonly events: { readonly source: EventSource; readonly counts: EventCounts } | undefined;
}

/**
 * The client library's default metrics are not used: they run a timer for event loop lag, and
 * report heap spaces that Bun lacks.
 */
export const PROCESS: MetricTable<ProcessState> = {
  process_cpu_seconds_total: {
    help: "User and system CPU time spent, in seconds.",
    read: () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000_000;
    },
  },
  process_resident_memory_bytes: {
    help: "Resident memory size, in bytes.",
    read: residentBytes,
  },
  process_heap_bytes: {
    help: "Memory used by JavaScript objects, in bytes, including garbage not yet collected.",
    read: heapBytes,
  },
  process_start_time_seconds: {
    help: "Process start time, in seconds since the Unix epoch.",
    read: () => Math.round(performance.timeOrigin / 1000),
  },
  kvnode_http_requests_total: {
    help: "HTTP requests served, by first path segment and status code.",
    labels: ["route", "status"],
    series: ({ requests }) => requests.series(),
  },
  kvnode_events_total: {
    help: "Log events, by name (see docs/reference/events.md). Every series starts at 0.",
    labels: ["event"],
    series: ({ events }) =>
      events && eventsOf(events.source).map((name) => [name, events.counts.get(name) ?? 0]),
  },
  kvnode_event_loop_stalls_total: {
    help: "Times the process answered nobody for 100 ms or longer.",
    read: ({ stalls }) => stalls?.count,
  },
  kvnode_event_loop_stalled_seconds_total: {
    help: "Total duration of those stalls.",
    read: ({ stalls }) => stalls && stalls.totalMs / 1000,
  },
  kvnode_event_loop_longest_stall_seconds: {
    help: "The longest stall of the last minute, or 0.",
    read: ({ stalls }) => stalls && stalls.longestMs / 1000,
  },
};
