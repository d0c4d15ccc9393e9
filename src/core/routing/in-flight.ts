/** The forwarded requests of one partition that can be sent again when it has a new leader. */
import { type ReceiptRouter, RetryIds } from "./retry-ids.ts";

export interface Flight {
  /** The URL that the request was sent to. */
  readonly to: string;
  /**
   * This flight's index in `InFlight`'s array. An array is used because a `Set` that is constantly
   * filled and emptied would be slow to garbage-collect.
   */
  index: number;
  abandon(): void;
}

export class InFlight {
  readonly retryIds: RetryIds;
  readonly #flights: Flight[] = [];
  #target: unknown;

  constructor(router: ReceiptRouter, partition: number) {
    this.retryIds = new RetryIds(router, partition, "writes");
  }

  add(flight: Flight): void {
    flight.index = this.#flights.push(flight) - 1;
  }

  /** Removes the request. Returns false if it was removed before. */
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

  /**
   * Abandons the requests that went to another leader than `target`, because that old leader may be
   * frozen or cut off.
   */
  moveTo(target: ReturnType<ReceiptRouter["target"]>): void {
    if (target === undefined) return;
    for (const flight of this.#flights.filter(({ to }) => to !== target)) flight.abandon();
    if (target !== this.#target) this.retryIds.confirmAgain();
    this.#target = target;
  }
}
