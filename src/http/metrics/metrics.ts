/**
 * A node's Prometheus metrics. Per-request counts are kept in plain numbers and copied to the
 * registry on each scrape. Gauges are read from the node at the same time.
 */

import { Registry } from "prom-client";
import type { Traffic } from "../../api/overview.ts";
import type { RedisCounts, WriteMeter } from "../../api/service.ts";
import { KvError } from "../../base/errors.ts";
import type { EventCounts } from "../../base/log.ts";
import { DurationHistogram } from "./duration-histogram.ts";
import { defineLinks, type LinkMeter } from "./link-metrics.ts";
import {
  defineEvents,
  defineProcess,
  defineRequests,
  metricsIn,
  type RequestCounter,
} from "./process-metrics.ts";
import { defineRedis } from "./redis-metrics.ts";
import { defineResources, defineStalls } from "./resource-metrics.ts";
import { defineState, type Limits, type NodeState } from "./state-metrics.ts";
import { defineStorage, type StorageMeter } from "./storage-metrics.ts";

/** Covers a write on an idle local group (0.2 ms) up to the default timeout (2 s) and beyond. */
const LATENCY_BUCKETS_SECONDS = [
  0.0001, 0.0002, 0.0003, 0.0005, 0.00075, 0.001, 0.0015, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.025,
  0.05, 0.1, 0.25, 0.5, 1, 2, 5,
];

const KEY_ROUTES = ["/kv", "/batch", "/set", "/get", "/write", "/read", "/put"];

const WRITE_OUTCOMES = ["acknowledged", "refused", "indeterminate", "failed"] as const;

export interface Metrics extends RequestCounter, WriteMeter {
  readonly storage: StorageMeter;
  readonly links: LinkMeter;
  /** Starts exporting the metrics of the node's Redis port. */
  addRedis(count: () => RedisCounts): void;
  /** The counters from which the console draws throughput and latency. */
  traffic(): Traffic;
  /** Renders all metrics in the Prometheus text format. */
  render(state: NodeState): Promise<string>;
  readonly contentType: string;
}

export interface MetricsOptions extends Limits {
  readonly role?: "leader" | "follower" | "worker";
  /** Counts of this process's log events. If undefined, the metric is not exported. */
  readonly events?: EventCounts;
}

/** Creates metrics with their own registry, so that one process can run several nodes. */
export function createMetrics(options: MetricsOptions = {}): Metrics {
  const registry = new Registry();
  const flow = defineFlow(registry);
  const state = defineState(registry, options);
  const setResources = defineResources(registry);
  const setStalls = defineStalls(registry);
  const process = defineProcess(registry);
  const outcomes = { acknowledged: 0, refused: 0, indeterminate: 0, failed: 0 };
  let acknowledgements = 0;
  const requests = defineRequests(registry);
  const links = defineLinks(registry);
  const source = options.role === "worker" ? "worker" : "node";
  const events = options.events && defineEvents(registry, source, options.events);
  let setRedis: (() => void) | undefined;
  let countRedis: (() => RedisCounts) | undefined;

  return {
    contentType: registry.contentType,
    storage: defineStorage(registry),
    links,
    addRedis(count) {
      setRedis = defineRedis(registry, count);
      countRedis = count;
    },
    writeAcknowledged(elapsedMs, acks) {
      outcomes.acknowledged += 1;
      acknowledgements += acks;
      flow.latency.count(elapsedMs / 1000);
    },
    writeFailed(elapsedMs, error) {
      const outcome = (error instanceof KvError ? error.outcome : undefined) ?? "failed";
      outcomes[outcome] += 1;
      if (outcome !== "refused") flow.latency.count(elapsedMs / 1000);
    },
    requestAnswered: requests.requestAnswered,
    traffic: () => ({
      requests: requests.countOf(KEY_ROUTES) + (countRedis?.().commands ?? 0),
      writes: outcomes.acknowledged + outcomes.indeterminate + outcomes.failed,
      writeMs: 1_000 * flow.latency.sumSeconds,
    }),
    async render(now) {
      flow.writes.reset();
      for (const outcome of WRITE_OUTCOMES) flow.writes.inc({ outcome }, outcomes[outcome]);
      flow.acknowledgements(acknowledgements);
      requests.set();
      links.set();
      setRedis?.();
      events?.set();
      state.set(now);
      setResources(now.status);
      setStalls(now.stalls);
      process.set();
      return `${await registry.metrics()}\n${flow.latency.render()}`;
    },
  };
}

function defineFlow(registry: Registry) {
  const { counter, total } = metricsIn(registry);
  return {
    writes: counter(
      "kvnode_writes_total",
      "Writes and deletes that clients sent to this node, by outcome.",
      ["outcome"],
    ),
    acknowledgements: total(
      "kvnode_write_acknowledgements_total",
      "Follower acknowledgements received by the time writes were answered.",
    ),
    latency: new DurationHistogram({
      name: "kvnode_write_duration_seconds",
      help: "Time from receiving a write until its outcome is known, excluding refused writes.",
      bucketsSeconds: LATENCY_BUCKETS_SECONDS,
    }),
  };
}
