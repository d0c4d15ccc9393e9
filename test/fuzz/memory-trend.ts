/**
 * Tracks the nodes' memory during a run. After a warm-up, more of the same load must not need more
 * memory, so the last lap is compared with the second. The check uses ratios, because absolute use
 * depends on the machine and the runtime.
 */

export interface MemorySize {
  /** Resident, in bytes. */
  readonly rss: number;
  /** The JavaScript heap, in bytes. */
  readonly heap: number;
}

export interface MemoryTrend {
  readonly node: string;
  readonly what: "rss" | "heap";
  /** Medians, in bytes, of the lap after the warm-up and of the last. */
  readonly early: number;
  readonly late: number;
}

/** Growth below this is never reported as a leak, however small the baseline. */
const SLACK_BYTES = 32 * 1024 * 1024;

export class MemoryRecord {
  readonly #samples: { readonly lap: number; readonly sizes: ReadonlyMap<string, MemorySize> }[] =
    [];

  add(lap: number, sizes: ReadonlyMap<string, MemorySize>): void {
    this.#samples.push({ lap, sizes });
  }

  /** One line for each node and kind of memory; empty where there were fewer than three laps. */
  trends(): MemoryTrend[] {
    const laps = [...new Set(this.#samples.map(({ lap }) => lap))].sort((a, b) => a - b);
    const [, second] = laps;
    const last = laps.at(-1);
    if (laps.length < 3 || second === undefined || last === undefined) return [];
    const nodes = [...(this.#samples[0]?.sizes.keys() ?? [])];
    return nodes.flatMap((node) =>
      (["rss", "heap"] as const).map((what) => ({
        node,
        what,
        early: this.#median(second, node, what),
        late: this.#median(last, node, what),
      })),
    );
  }

  #median(lap: number, node: string, what: "rss" | "heap"): number {
    const values = this.#samples
      .filter((sample) => sample.lap === lap)
      .map(({ sizes }) => sizes.get(node)?.[what] ?? 0)
      .sort((a, b) => a - b);
    return values[Math.floor(values.length / 2)] ?? 0;
  }
}

/** Whether it grew by more than half and by more than SLACK_BYTES. */
export function hasGrown({ early, late }: MemoryTrend): boolean {
  return late > early * 1.5 && late - early > SLACK_BYTES;
}
