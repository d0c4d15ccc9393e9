/** A controller's Prometheus metrics. The controller keeps the counts, and a scrape reads them. */

import type { EventCounts } from "#base/logging/log.ts";
import { CLUSTER_EVENTS } from "#base/logging/log-events.ts";
import { type ControllerService, HEARTBEAT_OUTCOMES } from "#core/contracts/controller-service.ts";
import {
  type ControllerStatus,
  PARTITION_STATES,
  type PartitionView,
  type StallStatus,
} from "#core/contracts/status.ts";
import { PROCESS } from "./process.ts";
import { RequestCounts } from "./requests.ts";
import { defineTable, joined, type MetricTable } from "./table.ts";

export class ControllerMetrics {
  readonly requests = new RequestCounts();
  readonly #events: EventCounts;
  readonly #tables = {
    own: defineTable(OWN),
    cluster: defineTable(CLUSTER),
    process: defineTable(PROCESS),
  };

  constructor(events: EventCounts = new Map()) {
    this.#events = events;
  }

  render(service: ControllerService, stalls?: StallStatus): Promise<string> {
    const events = { source: "controller", counts: this.#events } as const;
    return joined([
      this.#tables.own(service),
      this.#tables.process({ requests: this.requests, stalls, events }),
      // A standby knows nothing about the cluster, and zeros would set off alerts.
      this.#tables.cluster(leads(service) ? service.status() : undefined),
    ]);
  }
}

const OWN: MetricTable<ControllerService> = {
  kvnode_storage_healthy: {
    help: "1 if decisions can be stored, else 0.",
    read: (service) => service.problem() === undefined,
  },
  kvnode_controller_leader: { help: "1 if this controller leads, else 0.", read: leads },
  kvnode_uptime_seconds: {
    help: "Seconds since the controller started.",
    read: (service) => service.uptimeMs() / 1000,
  },
  kvnode_heartbeats_total: {
    help: "Heartbeats received, by outcome: taken, or the error code.",
    labels: ["outcome"],
    series: (service) => withZeros(HEARTBEAT_OUTCOMES, service.counters().heartbeats),
  },
  kvnode_cluster_events_total: {
    help: "Cluster events, by type.",
    labels: ["type"],
    series: (service) => withZeros(CLUSTER_EVENTS, service.counters().events),
  },
  kvnode_assignments_total: {
    help: "Partition assignments made.",
    read: (service) => service.counters().assignments,
  },
  kvnode_controller_commits_total: {
    help: "Decisions stored.",
    read: (service) => service.counters().commits,
  },
  kvnode_controller_commit_failures_total: {
    help: "Decisions that could not be stored.",
    read: (service) => service.counters().failures,
  },
};

const CLUSTER: MetricTable<ControllerStatus> = {
  kvnode_workers: {
    help: "Registered workers, by status.",
    labels: ["status"],
    series: ({ workers }) =>
      ["up", "down", "draining"].map((is) => [
        is,
        workers.filter((one) => one.status === is).length,
      ]),
  },
  kvnode_worker_heartbeat_age_seconds: {
    help: "Seconds since the worker's last heartbeat.",
    labels: ["worker"],
    series: ({ workers }) =>
      workers.flatMap(({ id, heartbeatAgeMs: ms }) => (ms === null ? [] : [[id, ms / 1000]])),
  },
  kvnode_worker_partitions: {
    help: "Partitions with a replica on the worker.",
    labels: ["worker"],
    series: ({ workers }) => workers.map((one) => [one.id, one.partitions]),
  },
  kvnode_worker_primaries: {
    help: "Partitions whose primary is the worker.",
    labels: ["worker"],
    series: ({ workers }) => workers.map((one) => [one.id, one.primaries]),
  },
  kvnode_partitions: {
    help: "Partitions by state.",
    labels: ["state"],
    series: ({ partitions }) =>
      PARTITION_STATES.map((is) => [is, partitions.filter((one) => one.state === is).length]),
  },
  kvnode_partitions_unavailable: {
    help: "Placed partitions that reject writes.",
    read: ({ partitions }) => partitions.filter(refusesWrites).length,
  },
  kvnode_map_version: {
    help: "Map version; increases with each decision.",
    read: ({ mapVersion }) => mapVersion,
  },
  kvnode_generation_max: {
    help: "The highest generation of any partition.",
    read: ({ partitions }) => partitions.reduce((max, one) => Math.max(max, one.generation), 0),
  },
  kvnode_moving_copies: {
    help: "Replicas that are catching up.",
    read: ({ moving }) => moving.length,
  },
};

function leads(service: ControllerService): boolean {
  return service.election()?.leads ?? true;
}

/** Whether the partition has no primary, or its primary has too few followers. */
function refusesWrites({ state, needed }: PartitionView): boolean {
  return state === "lost" || state === "taking over" || (state !== "unplaced" && needed > 0);
}

/** The labels in `always` are exported even at 0, so that alerts have a series to evaluate. */
function withZeros(always: readonly string[], counts: Readonly<Record<string, number>>) {
  return Object.entries({ ...Object.fromEntries(always.map((label) => [label, 0])), ...counts });
}
