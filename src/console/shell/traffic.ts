/** Turns the nodes' counters into throughput and latency over time. */
import type { OverviewNode, Traffic } from "../../api/overview.ts";

const WINDOW_MS = 120_000;
/** Readings that are closer together would give erratic rates. */
const INTERVAL_MS_MIN = 500;

/** The traffic of all nodes between two readings. */
export interface Rate {
  readonly atMs: number;
  readonly requestsPerSecond: number;
  readonly writesPerSecond: number;
  /** The mean time of a write. Undefined if there was none. */
  readonly writeMs: number | undefined;
}

export class TrafficHistory {
  /** Oldest first. */
  rates: readonly Rate[] = [];
  #last:
    | { readonly atMs: number; readonly byNode: ReadonlyMap<string, Traffic | null> }
    | undefined;

  /** Adds a reading. A node counts only if it was in the last one and has not restarted since. */
  add(nodes: readonly Pick<OverviewNode, "name" | "traffic">[], atMs: number): void {
    const last = this.#last;
    if (last !== undefined && atMs - last.atMs < INTERVAL_MS_MIN) return;
    this.#last = { atMs, byNode: new Map(nodes.map(({ name, traffic }) => [name, traffic])) };
    if (last === undefined) return;
    const total = { requests: 0, writes: 0, writeMs: 0 };
    for (const { name, traffic } of nodes) {
      const before = last.byNode.get(name);
      if (!traffic || !before || traffic.requests < before.requests) continue;
      if (traffic.writes < before.writes) continue;
      total.requests += traffic.requests - before.requests;
      total.writes += traffic.writes - before.writes;
      total.writeMs += traffic.writeMs - before.writeMs;
    }
    const seconds = (atMs - last.atMs) / 1_000;
    const rate = {
      atMs,
      requestsPerSecond: total.requests / seconds,
      writesPerSecond: total.writes / seconds,
      writeMs: total.writes === 0 ? undefined : total.writeMs / total.writes,
    };
    this.rates = [...this.rates.filter((one) => atMs - one.atMs <= WINDOW_MS), rate];
  }
}

/** The time that the charts cover. It grows in steps, so that a new page's lines are readable. */
export function spanOf(rates: readonly Rate[]): number {
  const seenMs = (rates.at(-1)?.atMs ?? 0) - (rates[0]?.atMs ?? 0);
  return [WINDOW_MS / 4, WINDOW_MS / 2].find((spanMs) => seenMs <= spanMs) ?? WINDOW_MS;
}
