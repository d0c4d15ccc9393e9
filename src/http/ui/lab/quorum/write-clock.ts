/**
 * Reads write latency from the node's metrics. Timing in the browser would add its own overhead.
 */
import type { Ask } from "../../net/reply.ts";
import { LEADER } from "./leader.ts";

/** Totals over all acknowledged and indeterminate writes since the node started. */
export interface WriteClock {
  readonly writes: number;
  readonly totalMs: number;
}

/** Reads the totals from the leader. Undefined if the metrics are unavailable. */
export async function readWriteClock(ask: Ask): Promise<WriteClock | undefined> {
  const reply = await ask({ path: `${LEADER}/metrics` });
  const seconds = metricIn(reply.text, "kvnode_write_duration_seconds_sum");
  const writes = metricIn(reply.text, "kvnode_write_duration_seconds_count");
  if (seconds === undefined || writes === undefined) return undefined;
  return { writes, totalMs: seconds * 1_000 };
}

/** The writes between two readings. Undefined if there were none or the node restarted. */
export function writesBetween(
  before: WriteClock | undefined,
  after: WriteClock | undefined,
): { readonly writes: number; readonly meanMs: number } | undefined {
  if (before === undefined || after === undefined) return undefined;
  const writes = after.writes - before.writes;
  if (writes <= 0) return undefined;
  return { writes, meanMs: Math.max(0, after.totalMs - before.totalMs) / writes };
}

function metricIn(metrics: string, name: string): number | undefined {
  const text = new RegExp(`^${name} (\\S+)$`, "m").exec(metrics)?.[1];
  return text === undefined ? undefined : Number(text);
}
