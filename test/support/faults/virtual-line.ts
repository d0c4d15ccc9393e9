/** The bandwidth and round trip of the links to one address, in virtual time. */
import type { Clock } from "#base/clock.ts";
import { FRAGMENT_BYTES } from "#server/transport/web-socket-frames.ts";

/** What happens at the ends of a link while one message crosses it. */
export interface Passage {
  readonly bytes: number;
  /** Whether the link has closed, so that the rest is not sent. */
  isOver(): boolean;
  /** Called for each fragment of a large message, when it arrives and when it is confirmed. */
  read(): void;
  confirmed(bytes: number): void;
  arrived(): void;
}

/** One direction, whose links take turns. */
export class VirtualLane {
  /** How much has been sent. */
  bytes = 0;
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  readonly #delayMs: number;
  readonly #queues = new WeakMap<object, Passage[]>();
  #freeAtMs = 0;

  constructor(clock: Clock, bytesPerSecond: number, roundTripMs: number) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond / 1_000;
    this.#delayMs = roundTripMs / 2;
  }

  carry(link: object, passage: Passage): void {
    const queue = this.#queues.getOrInsert(link, []);
    if (queue.push(passage) === 1) this.#send(queue, 0);
  }

  #send(queue: Passage[], sentBytes: number): void {
    const [passage] = queue;
    if (passage === undefined) return;
    const clock = this.#clock;
    const isCut = sentBytes > 0 && passage.isOver();
    const bytes = isCut ? 0 : Math.min(FRAGMENT_BYTES, passage.bytes - sentBytes);
    const isLast = isCut || sentBytes + bytes === passage.bytes;
    this.bytes += bytes;
    this.#freeAtMs = Math.max(this.#freeAtMs, clock.nowMs()) + bytes / this.#bytesPerMs;
    clock.after(this.#freeAtMs - clock.nowMs(), () => {
      if (!isCut) clock.after(this.#delayMs, isLast ? passage.arrived : passage.read);
      if (!isLast) clock.after(2 * this.#delayMs, () => passage.confirmed(bytes));
      if (isLast) queue.shift();
      // Only the close can follow a message that was cut short.
      if (isCut) queue.splice(0, queue.length - 1);
      this.#send(queue, isLast ? 0 : sentBytes + bytes);
    });
  }
}

export class VirtualLine {
  /** How many round trips it takes to open a link. */
  handshakeSteps = 0;
  readonly roundTripMs: number;
  /** Toward the address, on the links that others have dialed. */
  readonly inward: VirtualLane;
  readonly outward: VirtualLane;

  constructor(clock: Clock, bytesPerSecond: number, roundTripMs = 40) {
    this.roundTripMs = roundTripMs;
    this.inward = new VirtualLane(clock, bytesPerSecond, roundTripMs);
    this.outward = new VirtualLane(clock, bytesPerSecond, roundTripMs);
  }
}
