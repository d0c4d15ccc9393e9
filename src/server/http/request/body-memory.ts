/**
 * The reservation for a large request body, which lasts until the request is answered. A body can't
 * wait for one, because the runtime buffers over a megabyte of it before it stops reading.
 */
import { refusal } from "#base/errors.ts";
import { ARRIVAL_MS_MAX, type Budget, type Holder } from "#base/memory/budget.ts";

/** Bodies with a Content-Length up to this size are read in one step and bypass the budget. */
export const SMALL_BODY_BYTES = 64 * 1024;

export class BodyRoom implements Holder {
  /** Set if the size is unknown or the client is slow. Only what has arrived counts then. */
  waitsForClient: boolean;
  readonly #budget: Budget;
  readonly #lapsesAtMs: number;
  #filledBytes = 0;
  #isUnderWay = () => true;

  /** Throws `overloaded` if there is no room. The size is NaN if it is unknown. */
  constructor(budget: Budget, bytes: number) {
    this.#budget = budget;
    this.#lapsesAtMs = budget.clock.nowMs() + ARRIVAL_MS_MAX;
    this.waitsForClient = Number.isNaN(bytes);
    if (!this.waitsForClient && !budget.tryReserve(this, bytes)) this.#refuse();
  }

  /** Throws `overloaded` if the body may not grow to this size. */
  fill(bytes: number): void {
    this.#filledBytes = bytes;
    if (!this.waitsForClient || bytes <= SMALL_BODY_BYTES) return;
    if (!this.#budget.tryReserve(this, bytes)) this.#refuse();
  }

  /** Called when nothing more is read. */
  end(isUnderWay: () => boolean): void {
    this.#isUnderWay = isUnderWay;
    this.review();
    // Other budgets may need the room, and not all of them ask for it.
    this.#budget.clock.after(ARRIVAL_MS_MAX, () => this.review());
  }

  review(): void {
    if (!this.#isUnderWay()) this.#budget.release(this);
    else if (this.#budget.clock.nowMs() >= this.#lapsesAtMs) {
      this.waitsForClient = true;
      this.#budget.release(this, this.#filledBytes);
    }
  }

  #refuse(): never {
    throw refusal(
      "overloaded",
      "Too many large request bodies are being received; try again soon.",
      { receivingBytes: this.#budget.usedBytes, pendingBytes: this.#budget.bytesMax },
    );
  }
}
