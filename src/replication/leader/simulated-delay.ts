/**
 * The simulated delay: each write is held for each follower for a random time of its own, and those
 * for one follower that come due together travel together. Entries overtake one another so, but
 * none overtakes a batch that has written its key: a reader would see half of that batch.
 */
import { maxOf, pushAll } from "../../base/arrays.ts";
import { DelayLine } from "../../base/delay-line.ts";
import type { Entry } from "../../entries/entry.ts";
import type { LeaderParts } from "./leadership.ts";
import { sizeOfAll, writesOf } from "./message-batches.ts";
import type { WriteTracer } from "./write-tracer.ts";

/** The way to one follower. */
interface Lane {
  readonly follower: number;
  /** Rises whenever the connection is lost. */
  connection: number;
  /** About how many bytes are held. */
  heldBytes: number;
  /** By key, when the last of the held batches comes due. */
  readonly heldBatches: Map<string, number>;
}

/** A write that is held for one follower. */
interface Held {
  readonly lane: Lane;
  /** The connection for which it was meant: on a later one catch-up brings the entries. */
  readonly connection: number;
  /** One, or those of a batch. */
  readonly entries: readonly Entry[];
  readonly dueMs: number;
}

interface DelayParts extends Pick<LeaderParts, "clock" | "random" | "lab"> {
  readonly tracer: WriteTracer;
  /** These entries are due. */
  deliver(entries: readonly Entry[], follower: number): void;
}

export class SimulatedDelay {
  readonly #parts: DelayParts;
  readonly #line: DelayLine<Held>;
  /** By follower; each is made when it is first asked for. */
  readonly #lanes: Lane[] = [];

  constructor(parts: DelayParts) {
    this.#parts = parts;
    this.#line = new DelayLine(parts.clock, (due) => this.#deliver(due));
  }

  /** Whether entries have to be held: also when the delay is off, while a batch still is. */
  applies(follower: number): boolean {
    return this.#parts.lab.maxDelayMs > 0 || this.#laneTo(follower).heldBatches.size > 0;
  }

  heldBytes(follower: number): number {
    return this.#laneTo(follower).heldBytes;
  }

  connectionLost(follower: number): void {
    this.#laneTo(follower).connection += 1;
  }

  stop(): void {
    this.#line.clear();
  }

  hold(entries: readonly Entry[], follower: number): void {
    const lane = this.#laneTo(follower);
    const { clock, random, lab, tracer } = this.#parts;
    const nowMs = clock.nowMs();
    const spreadMs = lab.maxDelayMs - lab.minDelayMs;
    for (const write of writesOf(entries)) {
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
      lane.heldBytes += sizeOfAll(write);
      if (write[0]?.sequence === tracer.sequence) {
        tracer.delayed(follower, dueMs - nowMs);
      }
      this.#line.hold(dueMs, { lane, connection: lane.connection, entries: write, dueMs });
    }
  }

  #deliver(due: readonly Held[]): void {
    const batches = new Map<Lane, Entry[]>();
    for (const { lane, connection, entries, dueMs } of due) {
      lane.heldBytes -= sizeOfAll(entries);
      if (entries.length > 1) {
        for (const { key } of entries) {
          if (lane.heldBatches.get(key) === dueMs) {
            lane.heldBatches.delete(key);
          }
        }
      }
      if (connection !== lane.connection) {
        continue;
      }
      const batch = batches.get(lane);
      if (batch === undefined) {
        batches.set(lane, [...entries]);
      } else {
        pushAll(batch, entries);
      }
    }
    for (const [lane, entries] of batches) {
      this.#parts.deliver(entries, lane.follower);
    }
  }

  #laneTo(follower: number): Lane {
    this.#lanes[follower] ??= { follower, connection: 0, heldBytes: 0, heldBatches: new Map() };
    return this.#lanes[follower];
  }
}
