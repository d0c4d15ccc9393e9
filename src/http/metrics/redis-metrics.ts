/** The Prometheus metrics of the Redis port. */
import type { Registry } from "prom-client";
import type { RedisCounts } from "../../api/service.ts";
import { metricsIn } from "./process-metrics.ts";

/** Defines the metrics and returns a function that refreshes them. */
export function defineRedis(registry: Registry, count: () => RedisCounts): () => void {
  const { gauge, total } = metricsIn(registry);
  const open = gauge("kvnode_redis_connections", "Open connections on the Redis port.");
  const refused = total(
    "kvnode_redis_connections_refused_total",
    "Redis connections refused because MAX_CONNECTIONS was reached.",
  );
  const commands = total("kvnode_redis_commands_total", "Commands received on the Redis port.");
  const held = gauge(
    "kvnode_redis_pending_bytes",
    "Bytes of Redis commands waiting to run, limited by PENDING_BYTES.",
  );
  const dropped = total(
    "kvnode_redis_subscribers_dropped_total",
    "Subscribers disconnected because they did not read their messages.",
  );
  return () => {
    const now = count();
    open.set(now.open);
    refused(now.refused);
    commands(now.commands);
    held.set(now.heldBytes);
    dropped(now.droppedSubscribers);
  };
}
