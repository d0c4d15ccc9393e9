/**
 * The simulated network delay. Each write is delayed by a separate random time for each follower,
 * and writes that become due together are sent together. This reorders entries, but no entry
 * overtakes a batch that wrote the same key, because a client could then read half of that batch.
 */

import { LargestItem } from "#base/memory/largest-item.ts";
import { maxOf, pushAll } from "#base/structures/arrays.ts";
import { type Entry, keep } from "../../entries/formats/entry.ts";
import type { DelayedWrite } from "../options.ts";
import { DelayLine } from "./delay-line.ts";
import type { LeaderParts } from "./leadership.ts";
import { sizeOfAll } from "./message-batches.ts";
import type { WriteTracer } from "./write-tracer.ts";

interface Lane {
  readonly follower: number;
  /** Incremented whenever the connection is lost. */
  connection: number;
  /** Approximate size of the delayed writes in bytes. */
  heldBytes: number;
  readonly largest: LargestItem;
  /** For each key, the delivery time of the last delayed batch that writes the key. */
  readonly heldBatches: Map<string, number>;
}

/** A write that is delayed for one follower. */
interface Held extends DelayedWrite {
  readonly lane: Lane;
  /** The connection that the write was meant for. On a later one, catch-up delivers the entries. */
  readonly connection: number;
  readonly dueMs: number;
}

interface DelayParts extends Pick<LeaderParts, "clock" | "random" | "lab" | "createDelayLine"> {
  readonly tracer: WriteTracer;
  /** Called with the entries whose delay has ended. */
  deliver(entries: readonly Entry[], follower: number): void;
}

export class SimulatedDelay {
  readonly #parts: DelayParts;
  readonly #line: Pick<DelayLine<Held>, "hold" | "clear"> & { flush?(): void };
  /** Indexed by follower and created on first use. */
  readonly #lanes: Lane[] = [];

  constructor(parts: DelayParts) {
    this.#parts = parts;
    const deliver = (due: Held[]) => this.#deliver(due);
    this.#line = parts.createDelayLine?.(deliver) ?? new DelayLine(parts.clock, deliver);
  }

  /**
   * Whether entries must be delayed. This stays true after the delay is turned off while a batch is
   * still held.
   */
  applies(follower: number): boolean {
    return this.#parts.lab.maxDelayMs > 0 || (this.#lanes[follower]?.heldBatches.size ?? 0) > 0;
  }

  heldBytes(follower: number): number {
    return this.#lanes[follower]?.heldBytes ?? 0;
  }

  exemptBytes(follower: number): number {
    return this.#laneTo(follower).largest.bytes;
  }

  connectionLost(follower: number): void {
    this.#laneTo(follower).connection += 1;
  }

  flush(): void {
    this.#line.flush?.();
  }

  stop(): void {
    this.#line.clear();
  }

  hold(entries: readonly Entry[], follower: number): void {
    const lane = this.#laneTo(follower);
    const { clock, random, lab, tracer } = this.#parts;
    const nowMs = clock.nowMs();
    const spreadMs = lab.maxDelayMs - lab.minDelayMs;
    entries.forEach(keep);
    for (const write of Map.groupBy(entries, ({ sequence }) => sequence).values()) {
      const ownMs = nowMs + lab.minDelayMs + random.next() * spreadMs;
      const dueMs = maxOf(
        write.map(({ key }) => lane.heldBatches.get(key) ?? 0),
        ownMs,
      );
      if (write.length > 1) {
        for (const { key } of write) {
          lane.heldBatches.set(key, dueMs);
        }
      }
      const { sequence } = write[0] as Entry;
      const bytes = sizeOfAll(write);
      lane.heldBytes += bytes;
      lane.largest.offer(bytes, sequence);
      if (sequence === tracer.sequence) {
        tracer.observe(follower, { delayMs: dueMs - nowMs });
      }
      this.#line.hold(dueMs, { lane, connection: lane.connection, entries: write, dueMs });
    }
  }

  #deliver(due: readonly Held[]): void {
    const batches = new Map<Lane, Entry[]>();
    for (const { lane, connection, entries, dueMs } of due) {
      lane.heldBytes -= sizeOfAll(entries);
      if (entries[0]?.sequence === lane.largest.position) lane.largest.clear();
      if (entries.length > 1) {
        for (const { key } of entries) {
          if (lane.heldBatches.get(key) === dueMs) {
            lane.heldBatches.delete(key);
          }
        }
      }
      if (connection === lane.connection) {
        pushAll(batches.getOrInsert(lane, []), entries);
      }
    }
    for (const [lane, entries] of batches) {
      this.#parts.deliver(entries, lane.follower);
    }
  }

  #laneTo(follower: number): Lane {
    this.#lanes[follower] ??= {
      follower,
      connection: 0,
      heldBytes: 0,
      largest: new LargestItem(),
      heldBatches: new Map(),
    };
    return this.#lanes[follower];
  }
}
