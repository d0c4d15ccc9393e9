/** What the Redis port counts, for Prometheus. */
import type { Registry } from "prom-client";
import type { RedisCounts } from "../../api/service.ts";
import { metricsIn } from "./process-metrics.ts";

/** Gives the function that reads them now. */
export function defineRedis(registry: Registry, count: () => RedisCounts): () => void {
  const { gauge, total } = metricsIn(registry);
  const open = gauge("kvnode_redis_connections", "Open connections at the Redis port.");
  const refused = total(
    "kvnode_redis_connections_refused_total",
    "Connections that the Redis port has refused at MAX_CONNECTIONS.",
  );
  const commands = total("kvnode_redis_commands_total", "Commands that came by the Redis port.");
  const held = gauge(
    "kvnode_redis_pending_bytes",
    "Bytes of Redis commands that wait to be carried out; PENDING_BYTES bounds them.",
  );
  return () => {
    const now = count();
    open.set(now.open);
    refused(now.refused);
    commands(now.commands);
    held.set(now.heldBytes);
  };
}
