/** Observes the nodes of the long run from outside: memory, disk use, tombstones and stalls. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { sum } from "simple-statistics";
import type { Group } from "../cluster/group.ts";
import { peakResidentBytes, residentBytes } from "../cluster/process-use.ts";

export interface NodeSample {
  /** Simulated days since the keys were loaded. */
  readonly day: number;
  readonly phase: string;
  readonly node: string;
  readonly residentBytes: number;
  readonly peakBytes: number;
  readonly diskBytes: number;
  /** NaN while the node is away. */
  readonly tombstones: number;
}

const SAMPLES_PER_DAY = 4;
/** A stall may be underestimated by this much. */
const PING_MS = 25;

export class Monitor implements Disposable {
  /** What the run is doing. Samples and stalls are filed under it. */
  phase = "";
  readonly samples: NodeSample[] = [];
  /** By phase, the longest time that a node took to answer `/health`. */
  readonly stallsMs = new Map<string, number>();
  readonly #group: Group;
  readonly #dayMs: number;
  readonly #startedMs = performance.now();
  /** By slot, when the node was last seen to be paused. */
  readonly #awayMs: number[] = [];
  #stopped = false;

  constructor(group: Group, dayMs: number) {
    this.#group = group;
    this.#dayMs = dayMs;
    for (const slot of group.running) {
      void this.#repeat(dayMs / SAMPLES_PER_DAY, () => this.#sample(slot));
      void this.#repeat(PING_MS, () => this.#ping(slot));
    }
  }

  /** Reports that this node was paused until now, so that the pause does not count as a stall. */
  excuse(slot: number): void {
    this.#awayMs[slot] = performance.now();
  }

  [Symbol.dispose](): void {
    this.#stopped = true;
  }

  async #sample(slot: number): Promise<void> {
    const group = this.#group;
    const status = this.#isActive(slot) ? await group.statusOf(slot) : undefined;
    this.samples.push({
      day: (performance.now() - this.#startedMs) / this.#dayMs,
      phase: this.phase,
      node: `node${slot}`,
      residentBytes: residentBytes(group.processIdOf(slot)),
      peakBytes: peakResidentBytes(group.processIdOf(slot)),
      diskBytes: diskBytesOf(group.directoryOf(slot)),
      tombstones: status?.tombstones ?? Number.NaN,
    });
  }

  async #ping(slot: number): Promise<void> {
    if (!this.#isActive(slot)) return;
    const [{ phase }, sentMs] = [this, performance.now()];
    await (await fetch(`${this.#group.addressOf(slot)}/health`)).text();
    if ((this.#awayMs[slot] ?? 0) >= sentMs) return;
    this.stallsMs.set(phase, Math.max(performance.now() - sentMs, this.stallsMs.get(phase) ?? 0));
  }

  #isActive(slot: number): boolean {
    return this.#group.active.includes(this.#group.addressOf(slot));
  }

  async #repeat(pauseMs: number, step: () => Promise<void>): Promise<void> {
    // A step fails while its node is not running.
    for (; !this.#stopped; await Bun.sleep(pauseMs)) await step().catch(() => {});
  }
}

/** The total size of the files in a data directory; 0 without one. */
export function diskBytesOf(directory: string | undefined): number {
  if (directory === undefined) return 0;
  const sizeOf = (name: string) => statSync(join(directory, name), { throwIfNoEntry: false })?.size;
  return sum(readdirSync(directory).map((name) => sizeOf(name) ?? 0));
}
