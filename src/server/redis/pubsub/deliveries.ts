/** Writes to each subscriber once per turn, and disconnects those that do not keep up. */

import { formatBytes, roundBytes } from "#base/bytes.ts";
import type { Logger } from "#base/logging/log.ts";
import type { Budget } from "#base/memory/budget.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import type { Ledger, Mailbox } from "./mailbox.ts";

/** The limit on one subscriber's unsent messages, as in Redis. */
export const UNSENT_BYTES_MAX = 32 * 1024 * 1024;
/** Longer than a publisher's slice, so that messages are sent faster than they are published. */
const FLUSH_MS = 25;

export class Deliveries implements Ledger {
  readonly budget: Budget;
  readonly waiting = new Set<Mailbox>();
  /** How many subscribers have been disconnected. */
  dropped = 0;
  readonly #messageBytesMax: number;
  readonly #logger: Logger;
  readonly #clock: ProcessClock;
  #due: Mailbox[] = [];

  constructor(budget: Budget, maxMemoryBytes: number, logger: Logger, clock: ProcessClock) {
    this.budget = budget;
    this.#messageBytesMax = Math.min(UNSENT_BYTES_MAX, maxMemoryBytes / 16);
    this.#logger = logger;
    this.#clock = clock;
  }

  flushSoon(mailbox: Mailbox): void {
    mailbox.isDue = true;
    if (this.#due.push(mailbox) === 1) this.#clock.endOfTurn(this.#flush);
  }

  /** Keeps the total within its limit, by dropping the subscribers that are furthest behind. */
  limit(): void {
    const { budget } = this;
    // A message of the largest size must not disconnect the subscribers that keep up.
    const bytesMax = budget.limitBytes + this.#messageBytesMax;
    if (budget.usedBytes <= bytesMax) return;
    for (const mailbox of this.waiting) mailbox.flush();
    const worstFirst = [...this.waiting].sort(
      (one, other) => other.messageBytes - one.messageBytes,
    );
    for (const mailbox of worstFirst) {
      // The margin keeps the next message from sorting them all again.
      if (budget.usedBytes <= 0.9 * bytesMax) return;
      this.#drop(mailbox, `all subscribers together were ${roundBytes(bytesMax)} behind`);
    }
  }

  readonly #flush = (): void => {
    const due = this.#due;
    const slice = this.#clock.scheduler.slice(UNSTOPPABLE, FLUSH_MS);
    let done = 0;
    do {
      const mailbox = due[done++] as Mailbox;
      mailbox.isDue = false;
      mailbox.flush();
      if (mailbox.messageBytes > UNSENT_BYTES_MAX) {
        this.#drop(mailbox, `it was more than ${formatBytes(UNSENT_BYTES_MAX)} behind`);
      }
    } while (done < due.length && !slice.over);
    this.#due = due.slice(done);
    if (this.#due.length > 0) this.#clock.endOfTurn(this.#flush);
  };

  #drop(mailbox: Mailbox, reason: string): void {
    const { options, messageBytes: bytes } = mailbox;
    this.dropped += 1;
    this.#logger.warn("subscriber.dropped", { client: options.address, bytes, reason });
    mailbox.disconnect();
  }
}
