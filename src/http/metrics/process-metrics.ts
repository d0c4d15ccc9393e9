/** What every process shows to Prometheus, a node's and a controller's. */
import { Counter, Gauge, type Registry } from "prom-client";
import type { EventCounts } from "../../base/log.ts";
import { type EventSource, eventsOf } from "../../base/log-events.ts";

/** Short ways to define metrics whose values come from elsewhere when somebody asks. */
export function metricsIn(registry: Registry) {
  const registers = [registry];
  return {
    gauge: (name: string, help: string, labelNames: string[] = []) =>
      new Gauge({ name, help, labelNames, registers }),
    counter: (name: string, help: string, labelNames: string[] = []) =>
      new Counter({ name, help, labelNames, registers }),
    /** A counter as a function that is given its whole value. */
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
 * The few standard process metrics that hold in Bun; `set` reads them now. The client library's own
 * set runs a timer for event-loop lag and reports heap spaces that do not exist here.
 */
export function defineProcess(registry: Registry) {
  const { gauge, total } = metricsIn(registry);
  const cpu = total("process_cpu_seconds_total", "User and system CPU time spent, in seconds.");
  const memory = gauge("process_resident_memory_bytes", "Resident memory size, in bytes.");
  const heap = gauge(
    "process_heap_bytes",
    "Memory that JavaScript objects take, in bytes, those not yet collected too.",
  );
  gauge("process_start_time_seconds", "When the process started, in seconds since 1970.").set(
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

/** Counts the answers to requests. */
export interface RequestCounter {
  /** A request of a route class (`/kv`, `/get`, …) was answered. */
  requestAnswered(route: string, status: number): void;
}

/** The metric of requests, counted in plain numbers; `set` hands them to the registry. */
export function defineRequests(registry: Registry): RequestCounter & { set(): void } {
  const counted = new Map<string, Map<number, number>>();
  const requests = metricsIn(registry).counter(
    "kvnode_http_requests_total",
    "HTTP requests answered, by the first segment of a known route, and status.",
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
    set() {
      requests.reset();
      for (const [route, statuses] of counted) {
        for (const [code, count] of statuses) requests.inc({ route, status: code }, count);
      }
    },
  };
}

/**
 * What the log has told so far: a series for each event that it can name, those that never happened
 * as 0. `set` hands over what `counts` says now.
 */
export function defineEvents(registry: Registry, source: EventSource, counts: EventCounts) {
  const events = metricsIn(registry).counter(
    "kvnode_events_total",
    "What happened, by the name that the log gives it (docs/events.md), from 0 on.",
    ["event"],
  );
  return {
    set(): void {
      events.reset();
      for (const event of eventsOf(source).keys()) events.inc({ event }, counts.get(event) ?? 0);
    },
  };
}
