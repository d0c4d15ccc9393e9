/** Observes which machines hold each write of the careful clients, and which have held it. */
import { bytesOf } from "#core/entries/formats/value.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import type { Port } from "./port.ts";

const LOOK_EVERY_MS = 100;
/** A leader may count a follower for this long after its silent death, if no node is held up. */
const UNNOTICED_MS_MAX = 7_000;

/** An APPEND, which has left its name in the value at every replica that holds it. */
export interface Appended {
  readonly key: string;
  readonly name: string;
}

interface Seen {
  readonly port: Port;
  readonly value: string;
}

export class Holdings {
  /** A clock that runs only while all live processes do. */
  calmMs = 0;
  readonly #keys: readonly string[];
  /** What each machine has now, by slot and key. */
  readonly #seen = new Map<number, Map<string, Seen>>();
  /** The values that machines have lost, at least in part. */
  readonly #lost: { slot: number; key: string; value: string; atCalmMs: number }[] = [];

  constructor(world: SimulatedWorld, keys: readonly string[]) {
    this.#keys = keys;
    world.clock.every(LOOK_EVERY_MS, () => {
      if (world.processes.every(({ gate }) => gate.running)) this.calmMs += LOOK_EVERY_MS;
      for (const [slot, seen] of this.#seen) {
        for (const [key, { port }] of seen) if (!port.process.gate.alive) this.#drop(slot, key);
      }
    });
  }

  stepped(port: Port): void {
    const { slot } = port.process;
    const seen = this.#seen.getOrInsertComputed(slot, () => new Map());
    for (const key of this.#keys) {
      const entry = groupOf(port, key)?.replica.get(key);
      const value = entry?.value === undefined ? "" : bytesOf(entry);
      if (!value.startsWith(seen.get(key)?.value ?? "")) this.#drop(slot, key);
      seen.set(key, { port, value });
    }
  }

  /** How many machines may have had all of these writes, as far as a leader could know by then. */
  count(writes: readonly Appended[], sinceCalmMs: number): number {
    const recent = this.#lost.filter(({ atCalmMs }) => atCalmMs >= sinceCalmMs - UNNOTICED_MS_MAX);
    const holds = (slot: number, { key, name }: Appended) =>
      this.#seen.get(slot)?.get(key)?.value.includes(name) ||
      recent.some((it) => it.slot === slot && it.key === key && it.value.includes(name));
    return [...this.#seen.keys()].filter((slot) => writes.every((it) => holds(slot, it))).length;
  }

  #drop(slot: number, key: string): void {
    const seen = this.#seen.get(slot);
    this.#lost.push({ slot, key, value: seen?.get(key)?.value ?? "", atCalmMs: this.calmMs });
    seen?.delete(key);
  }
}

export function groupOf({ node, service }: Port, key: string) {
  // A worker that has not joined yet knows no partitions.
  if (node.groups.size === 0) return undefined;
  return node.groups.get(service.partitioned?.partitionOf(key) ?? 0);
}
