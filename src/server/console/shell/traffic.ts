/** Turns the nodes' counters into throughput and latency over time. */
import type { OverviewNode } from "#core/contracts/api/overview.ts";

const WINDOW_MS = 120_000;
/** The shortest time between readings. Closer readings would give erratic rates. */
const INTERVAL_MS_MIN = 500;

/** The traffic of all nodes between two readings. */
export interface Rate {
  readonly atMs: number;
  readonly requestsPerSecond: number;
  readonly writesPerSecond: number;
  /** The mean time of a write. Undefined if there was none. */
  readonly writeMs: number | undefined;
  readonly hitsPerSecond: number;
  readonly missesPerSecond: number;
  readonly evictionsPerSecond: number;
}

const NOTHING = { requests: 0, writes: 0, writeMs: 0, hits: 0, misses: 0, evictions: 0 };
type Counters = typeof NOTHING;
const COUNTERS = Object.keys(NOTHING) as (keyof Counters)[];
type Reading = Pick<OverviewNode, "name" | "traffic" | "evictedKeys">;

export class TrafficHistory {
  /** Oldest first. */
  rates: readonly Rate[] = [];
  #last: { readonly atMs: number; readonly byNode: ReadonlyMap<string, Counters> } | undefined;

  /**
   * Adds a reading. A node counts only if it was in the previous reading and has not restarted
   * since.
   */
  add(nodes: readonly Reading[], atMs: number): void {
    const last = this.#last;
    if (last !== undefined && atMs - last.atMs < INTERVAL_MS_MIN) return;
    const byNode = new Map<string, Counters>();
    for (const { name, traffic, evictedKeys } of nodes) {
      if (traffic) byNode.set(name, { ...traffic, evictions: evictedKeys ?? 0 });
    }
    this.#last = { atMs, byNode };
    if (last === undefined) return;
    const total = { ...NOTHING };
    for (const [name, now] of byNode) {
      const before = last.byNode.get(name);
      if (!before || COUNTERS.some((counter) => now[counter] < before[counter])) continue;
      for (const counter of COUNTERS) total[counter] += now[counter] - before[counter];
    }
    const seconds = (atMs - last.atMs) / 1_000;
    const rate = {
      atMs,
      requestsPerSecond: total.requests / seconds,
      writesPerSecond: total.writes / seconds,
      writeMs: total.writes === 0 ? undefined : total.writeMs / total.writes,
      hitsPerSecond: total.hits / seconds,
      missesPerSecond: total.misses / seconds,
      evictionsPerSecond: total.evictions / seconds,
    };
    this.rates = [...this.rates.filter((one) => atMs - one.atMs <= WINDOW_MS), rate];
  }
}

/** The time that the charts cover. It grows in steps, so that a new page's lines are readable. */
export function spanOf(rates: readonly Rate[]): number {
  const seenMs = (rates.at(-1)?.atMs ?? 0) - (rates[0]?.atMs ?? 0);
  return [WINDOW_MS / 4, WINDOW_MS / 2].find((spanMs) => seenMs <= spanMs) ?? WINDOW_MS;
}
