/** The Prometheus metrics that nodes and controllers have in common. */
import { Counter, Gauge, type Registry } from "prom-client";
import type { EventCounts } from "../../base/log.ts";
import { type EventSource, eventsOf } from "../../base/log-events.ts";

/** Shorthands for defining metrics whose values are supplied at scrape time. */
export function metricsIn(registry: Registry) {
  const registers = [registry];
  return {
    gauge: (name: string, help: string, labelNames: string[] = []) =>
      new Gauge({ name, help, labelNames, registers }),
    counter: (name: string, help: string, labelNames: string[] = []) =>
      new Counter({ name, help, labelNames, registers }),
    /** Defines a counter and returns a function that sets its total. */
    total(name: string, help: string): (value: number) => void {
      const counter = new Counter({ name, help, registers });
      return (value) => {
        counter.reset();
        counter.inc(value);
      };
    },
  };
}

/**
 * Defines the standard process metrics that apply to Bun; `set` refreshes them. The client
 * library's default metrics run a timer for event loop lag and report heap spaces that Bun lacks.
 */
export function defineProcess(registry: Registry) {
  const { gauge, total } = metricsIn(registry);
  const cpu = total("process_cpu_seconds_total", "User and system CPU time spent, in seconds.");
  const memory = gauge("process_resident_memory_bytes", "Resident memory size, in bytes.");
  const heap = gauge(
    "process_heap_bytes",
    "Memory used by JavaScript objects, in bytes, including garbage not yet collected.",
  );
  gauge("process_start_time_seconds", "Process start time, in seconds since the Unix epoch.").set(
    Math.round(performance.timeOrigin / 1000),
  );
  return {
    set(): void {
      const { user, system } = process.cpuUsage();
      cpu((user + system) / 1_000_000);
      const { rss, heapUsed } = process.memoryUsage();
      memory.set(rss);
      heap.set(heapUsed);
    },
  };
}

/** Counts HTTP responses. */
export interface RequestCounter {
  /** Records a response for a route class (`/kv`, `/get`, …). */
  requestAnswered(route: string, status: number): void;
}

/** Defines the request counter. `set` copies the counts to the registry. */
export function defineRequests(registry: Registry): RequestCounter & {
  set(): void;
  /** How many requests these routes have answered. */
  countOf(routes: readonly string[]): number;
} {
  const counted = new Map<string, Map<number, number>>();
  const requests = metricsIn(registry).counter(
    "kvnode_http_requests_total",
    "HTTP requests served, by first path segment and status code.",
    ["route", "status"],
  );
  return {
    requestAnswered(route, status) {
      let statuses = counted.get(route);
      if (statuses === undefined) {
        statuses = new Map();
        counted.set(route, statuses);
      }
      statuses.set(status, (statuses.get(status) ?? 0) + 1);
    },
    countOf: (routes) =>
      routes
        .flatMap((route) => [...(counted.get(route)?.values() ?? [])])
        .reduce((sum, count) => sum + count, 0),
    set() {
      requests.reset();
      for (const [route, statuses] of counted) {
        for (const [code, count] of statuses) requests.inc({ route, status: code }, count);
      }
    },
  };
}

/**
 * Defines one series for each log event, including events that have not occurred. `set` copies
 * `counts` to the registry.
 */
export function defineEvents(registry: Registry, source: EventSource, counts: EventCounts) {
  const events = metricsIn(registry).counter(
    "kvnode_events_total",
    "Log events, by name (see docs/reference/events.md). Every series starts at 0.",
    ["event"],
  );
  return {
    set(): void {
      events.reset();
      for (const event of eventsOf(source).keys()) events.inc({ event }, counts.get(event) ?? 0);
    },
  };
}
