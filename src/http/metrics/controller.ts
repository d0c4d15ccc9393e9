/**
 * A controller's Prometheus metrics. The controller keeps the counts, and each scrape reads them.
 */
import { type Gauge, Registry } from "prom-client";
import {
  type ControllerCounters,
  type ControllerService,
  HEARTBEAT_OUTCOMES,
} from "../../api/controller-service.ts";
import {
  type ControllerStatus,
  PARTITION_STATES,
  type PartitionView,
  type StallStatus,
} from "../../api/status.ts";
import type { EventCounts } from "../../base/log.ts";
import { CLUSTER_EVENTS } from "../../base/log-events.ts";
import {
  defineEvents,
  defineProcess,
  defineRequests,
  metricsIn,
  type RequestCounter,
} from "./process-metrics.ts";
import { defineStalls } from "./resource-metrics.ts";

export interface ControllerMetrics extends RequestCounter {
  /** Renders all metrics in the Prometheus text format. */
  render(service: ControllerService, stalls?: StallStatus): Promise<string>;
  readonly contentType: string;
}

/** Always exported, even at 0, so that alerts have a series to evaluate. */
const WORKER_STATES = ["up", "down", "draining"];

/** Uses its own registry, so that a process can hold several. `counts` counts log events. */
export function createControllerMetrics(counts: EventCounts = new Map()): ControllerMetrics {
  const registry = new Registry();
  const requests = defineRequests(registry);
  const process = defineProcess(registry);
  const ofLeader = new Registry();
  const state = defineState(ofLeader);
  const health = defineHealth(registry);
  const flow = defineFlow(registry);
  const setStalls = defineStalls(registry);
  const events = defineEvents(registry, "controller", counts);
  return {
    contentType: registry.contentType,
    requestAnswered: requests.requestAnswered,
    async render(service, stalls) {
      // A standby knows nothing about the cluster, and zeros would set off alerts.
      const leads = service.election()?.leads ?? true;
      setStalls(stalls);
      if (leads) state.set(service.status());
      health.set(service);
      flow.set(service.counters());
      requests.set();
      events.set();
      process.set();
      return (await registry.metrics()) + (leads ? `\n${await ofLeader.metrics()}` : "");
    },
  };
}

function defineHealth(registry: Registry) {
  const { gauge } = metricsIn(registry);
  const healthy = gauge("kvnode_storage_healthy", "1 if decisions can be stored, else 0.");
  const leader = gauge("kvnode_controller_leader", "1 if this controller leads, else 0.");
  const uptime = gauge("kvnode_uptime_seconds", "Seconds since the controller started.");
  return {
    set(service: ControllerService): void {
      healthy.set(service.problem() === undefined ? 1 : 0);
      leader.set(service.election()?.leads === false ? 0 : 1);
      uptime.set(service.uptimeMs() / 1000);
    },
  };
}

function defineState(registry: Registry) {
  const { gauge } = metricsIn(registry);
  const by = (labelName: string, name: string, help: string) => gauge(name, help, [labelName]);
  const workers = by("status", "kvnode_workers", "Registered workers, by status.");
  const age = by(
    "worker",
    "kvnode_worker_heartbeat_age_seconds",
    "Seconds since the worker's last heartbeat.",
  );
  const copies = by(
    "worker",
    "kvnode_worker_partitions",
    "Partitions with a replica on the worker.",
  );
  const primaries = by(
    "worker",
    "kvnode_worker_primaries",
    "Partitions whose primary is the worker.",
  );
  const partitions = by("state", "kvnode_partitions", "Partitions by state.");
  const unavailable = gauge(
    "kvnode_partitions_unavailable",
    "Placed partitions that reject writes.",
  );
  const mapVersion = gauge("kvnode_map_version", "Map version; increases with each decision.");
  const highest = gauge("kvnode_generation_max", "The highest generation of any partition.");
  const moving = gauge("kvnode_moving_copies", "Replicas that are catching up.");
  return {
    set(status: ControllerStatus): void {
      const livenesses = status.workers.map(({ status: liveness }) => liveness);
      setCounts(workers, "status", [WORKER_STATES, livenesses]);
      const states = status.partitions.map(({ state }) => state);
      setCounts(partitions, "state", [PARTITION_STATES, states]);
      unavailable.set(status.partitions.filter(refusesWrites).length);
      for (const metric of [age, copies, primaries]) metric.reset();
      for (const { id: worker, heartbeatAgeMs, ...worth } of status.workers) {
        if (heartbeatAgeMs !== null) age.set({ worker }, heartbeatAgeMs / 1000);
        copies.set({ worker }, worth.partitions);
        primaries.set({ worker }, worth.primaries);
      }
      mapVersion.set(status.mapVersion);
      highest.set(status.partitions.reduce((max, one) => Math.max(max, one.generation), 0));
      moving.set(status.moving.length);
    },
  };
}

/** Whether the partition has no primary, or its primary has too few followers. */
function refusesWrites({ state, needed }: PartitionView): boolean {
  return state === "lost" || state === "taking over" || (state !== "unplaced" && needed > 0);
}

/** Sets the count of each label. Labels in `always` are exported even if their count is 0. */
function setCounts(
  metric: Gauge,
  labelName: string,
  [always, labels]: readonly [always: readonly string[], labels: readonly string[]],
): void {
  metric.reset();
  for (const label of always) metric.set({ [labelName]: label }, 0);
  for (const label of labels) metric.inc({ [labelName]: label });
}

function defineFlow(registry: Registry) {
  const { counter, total } = metricsIn(registry);
  const heartbeats = counter(
    "kvnode_heartbeats_total",
    "Heartbeats received, by outcome: taken, or the error code.",
    ["outcome"],
  );
  const events = counter("kvnode_cluster_events_total", "Cluster events, by type.", ["type"]);
  const assignments = total("kvnode_assignments_total", "Partition assignments made.");
  const commits = total("kvnode_controller_commits_total", "Decisions stored.");
  const failures = total(
    "kvnode_controller_commit_failures_total",
    "Decisions that could not be stored.",
  );
  return {
    set(counters: ControllerCounters): void {
      for (const metric of [heartbeats, events]) metric.reset();
      for (const outcome of HEARTBEAT_OUTCOMES) heartbeats.inc({ outcome }, 0);
      for (const type of Object.keys(CLUSTER_EVENTS)) events.inc({ type }, 0);
      for (const [outcome, count] of Object.entries(counters.heartbeats)) {
        heartbeats.inc({ outcome }, count);
      }
      for (const [type, count] of Object.entries(counters.events)) events.inc({ type }, count);
      assignments(counters.assignments);
      commits(counters.commits);
      failures(counters.failures);
    },
  };
}
