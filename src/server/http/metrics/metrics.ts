/** A node's Prometheus metrics: what it counts per request and message, and the whole scrape. */

import { KvError } from "#base/errors.ts";
import type { EventCounts } from "#base/logging/log.ts";
import type { Traffic } from "#core/contracts/api/overview.ts";
import type { RedisCounts, WriteMeter } from "#core/contracts/interfaces/service.ts";
import type { Expiry } from "../../security/certificate-expiry.ts";
import { DurationHistogram } from "./duration-histogram.ts";
import { type NodeState, nodeMetrics, redisMetrics } from "./node.ts";
import { processMetrics } from "./process.ts";
import { KEY_ROUTES, RequestCounts } from "./requests.ts";
import { StorageMeter } from "./storage-metrics.ts";
import { type MetricTable, renderTable } from "./table.ts";

/** Covers a write on an idle local group (0.2 ms) up to the default timeout (2 s) and beyond. */
const LATENCY_BUCKETS_SECONDS = [
  0.0001, 0.0002, 0.0003, 0.0005, 0.00075, 0.001, 0.0015, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.025,
  0.05, 0.1, 0.25, 0.5, 1, 2, 5,
];

export interface MetricsOptions {
  readonly role?: "leader" | "follower" | "worker";
  /** Counts of this process's log events. If undefined, the metric is not exported. */
  readonly events?: EventCounts;
  readonly linkQueueBytes?: number | undefined;
  readonly pendingBytes?: number | undefined;
}

/** Counts the messages in one direction between this node and the others. */
class LinkTraffic {
  bytes = 0;
  messages = 0;

  readonly count = (bytes: number): void => {
    this.bytes += bytes;
    this.messages += 1;
  };
}

export class Metrics implements WriteMeter {
  readonly options: MetricsOptions;
  readonly requests = new RequestCounts();
  readonly storage = new StorageMeter();
  readonly sent = new LinkTraffic();
  readonly received = new LinkTraffic();
  readonly links = { sent: this.sent.count, received: this.received.count };
  readonly outcomes = { acknowledged: 0, refused: 0, indeterminate: 0, failed: 0 };
  acknowledgements = 0;
  lookups = { hits: 0, misses: 0 };
  certificates: (() => readonly Expiry[]) | undefined;
  readonly #latency = new DurationHistogram({
    name: "kvnode_write_duration_seconds",
    help: "Time from receiving a write until its outcome is known, excluding refused writes.",
    bucketsSeconds: LATENCY_BUCKETS_SECONDS,
  });
  #countRedis: (() => RedisCounts) | undefined;

  constructor(options: MetricsOptions = {}) {
    this.options = options;
  }

  /** Starts exporting the metrics of the node's Redis port. */
  addRedis(count: () => RedisCounts): void {
    this.#countRedis = count;
  }

  /**
   * Counts hits and misses in the same object as the Redis commands, so that INFO has the same
   * sums.
   */
  sharing(lookups: Metrics["lookups"]): this {
    this.lookups = lookups;
    return this;
  }

  /** Counts a client's read of one key as a hit or a miss. */
  lookedUp(found: { readonly value?: string | undefined } | undefined): void {
    if (found?.value === undefined) this.lookups.misses += 1;
    else this.lookups.hits += 1;
  }

  writeAcknowledged(elapsedMs: number, acks: number, writes = 1): void {
    this.outcomes.acknowledged += writes;
    this.acknowledgements += writes * acks;
    this.#latency.count(elapsedMs / 1000, writes);
  }

  writeFailed(elapsedMs: number, error: unknown): void {
    const outcome = (error instanceof KvError ? error.outcome : undefined) ?? "failed";
    this.outcomes[outcome] += 1;
    if (outcome !== "refused") this.#latency.count(elapsedMs / 1000);
  }

  /** The counters from which the console draws throughput and latency. */
  traffic(): Traffic {
    const { acknowledged, indeterminate, failed } = this.outcomes;
    const onKeys = this.requests.series().filter(([route]) => KEY_ROUTES.includes(route));
    const commands = this.#countRedis?.().commands ?? 0;
    return {
      requests: onKeys.reduce((sum, [, , count]) => sum + count, commands),
      writes: acknowledged + indeterminate + failed,
      writeMs: 1_000 * this.#latency.sumSeconds,
      hits: this.lookups.hits,
      misses: this.lookups.misses,
    };
  }

  async render(state: NodeState): Promise<string> {
    const { role, events: counts } = this.options;
    const events = counts && ({ source: role === "worker" ? "worker" : "node", counts } as const);
    const table = await renderTable({
      ...ownMetrics(this),
      ...nodeMetrics(state),
      ...(this.#countRedis && redisMetrics(this.#countRedis())),
      ...processMetrics({
        requests: this.requests,
        stalls: state.stalls,
        events,
        certificates: this.certificates?.(),
      }),
    });
    return `${table}\n${await this.storage.render()}${this.#latency.render()}`;
  }
}

function ownMetrics(metrics: Metrics): MetricTable {
  const { outcomes, acknowledgements, lookups, sent, received, options } = metrics;
  return {
    kvnode_writes_total: [
      "Writes and deletes that clients sent to this node, by outcome.",
      Object.entries(outcomes),
      ["outcome"],
    ],
    kvnode_write_acknowledgements_total: [
      "Follower acknowledgements received by the time writes were answered.",
      acknowledgements,
    ],
    kvnode_keyspace_hits_total: [
      "Reads of a key that existed, over either protocol.",
      lookups.hits,
    ],
    kvnode_keyspace_misses_total: [
      "Reads of a key that did not exist, over either protocol.",
      lookups.misses,
    ],
    kvnode_link_sent_bytes_total: [
      "Message bytes sent to other nodes, excluding network overhead.",
      sent.bytes,
    ],
    kvnode_link_received_bytes_total: [
      "Message bytes received from other nodes, excluding network overhead.",
      received.bytes,
    ],
    kvnode_link_sent_messages_total: [
      "Messages sent to other nodes; one event loop turn sends one message per node.",
      sent.messages,
    ],
    kvnode_link_received_messages_total: ["Messages received from other nodes.", received.messages],
    kvnode_follower_queue_bytes_max: [
      "Queue limit above which a follower switches to catch-up.",
      options.linkQueueBytes,
    ],
    kvnode_pending_bytes_max: [
      "Pending bytes above which writes fail with overloaded.",
      options.pendingBytes,
    ],
  };
}
