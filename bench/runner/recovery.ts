/** Takes nodes down, and times their recovery: a restart, a catch-up or a rebuild. */
import type { Deployment } from "../systems/deployment.ts";
import { BenchError } from "./bench-error.ts";

/** A crash is a `kill -9`, and a lost disk a crash after which the node starts empty. */
export type Outage = "stop" | "crash" | "lost disk";

/** Nodes are identified by slot, and slot 0 is the leader. */
export interface Recoverable extends Deployment {
  takeDown(slots: readonly number[], outage: Outage): Promise<void>;
  /** Starts these nodes, and resolves when they are ready and every follower has all the data. */
  bringBack(slots: readonly number[]): Promise<void>;
  countKeys(slot: number): Promise<number>;
}

export interface Recovery {
  /** From the start of the processes until they have recovered. */
  readonly seconds: number;
  /** That of all nodes since the outage began, without what the ended processes used. */
  readonly cpuSeconds: number;
}

interface OutageOptions {
  readonly slots: readonly number[];
  readonly outage: Outage;
  /** Counts what a node must not lose; by default, its keys. */
  readonly count?: ((slot: number) => Promise<number>) | undefined;
}

/**
 * Resolves when the nodes are down. The result brings them back, and throws BenchError unless each
 * of them then has as many items as the leader had before.
 */
export async function beginOutage(
  system: Recoverable,
  { slots, outage, count = (slot) => system.countKeys(slot) }: OutageOptions,
): Promise<() => Promise<Recovery>> {
  const expected = await count(0);
  const before = await system.usage();
  await system.takeDown(slots, outage);
  return async () => {
    const startedAtMs = performance.now();
    await system.bringBack(slots);
    const seconds = (performance.now() - startedAtMs) / 1000;
    let cpuSeconds = 0;
    for (const [slot, after] of (await system.usage()).entries()) {
      const earlier = slots.includes(slot) ? 0 : (before[slot]?.cpuSeconds ?? Number.NaN);
      cpuSeconds += after.cpuSeconds - earlier;
    }
    for (const slot of slots) {
      const found = await count(slot);
      if (found === expected) continue;
      throw new BenchError(`${system.description} recovered ${found} of ${expected} items.`);
    }
    return { seconds, cpuSeconds };
  };
}

/** Times an outage that ends at once. */
export async function timeRecovery(system: Recoverable, options: OutageOptions): Promise<Recovery> {
  const recover = await beginOutage(system, options);
  return await recover();
}
