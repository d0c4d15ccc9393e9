/** The forwarded requests of one partition that can be sent again when it has a new leader. */
import { RetrySlots, type SlotRouter } from "./retry-slots.ts";

export interface Flight {
  /** The URL that it was sent to. */
  readonly to: string;
  /** Its position in the list. A `Set` that is constantly filled and emptied is slow to collect. */
  index: number;
  abandon(): void;
}

export class InFlight {
  readonly slots: RetrySlots;
  readonly #flights: Flight[] = [];
  #target: unknown;

  constructor(router: SlotRouter, partition: number) {
    this.slots = new RetrySlots(router, partition, "writes");
  }

  add(flight: Flight): void {
    flight.index = this.#flights.push(flight) - 1;
  }

  /** Returns false if it was removed before. */
  remove(flight: Flight): boolean {
    const flights = this.#flights;
    if (flights[flight.index] !== flight) return false;
    const last = flights.pop() as Flight;
    if (last !== flight) {
      flights[flight.index] = last;
      last.index = flight.index;
    }
    return true;
  }

  /** Abandons the requests at any other leader than this one, which may be frozen or cut off. */
  moveTo(target: ReturnType<SlotRouter["target"]>): void {
    if (target === undefined) return;
    for (const flight of this.#flights.filter(({ to }) => to !== target)) flight.abandon();
    if (target !== this.#target) this.slots.confirmAgain();
    this.#target = target;
  }
}
