/**
 * Runs forwarded calls in the time that the scheduler has for clients. A call does not name its
 * client, so the time is charged to its script or command, and expensive ones go last.
 */

import { kindOf, runsScript, type Transaction } from "../../api/transaction.ts";
import { refusal } from "../../base/errors.ts";
import type { ProcessClock } from "../../scheduling/process-clock.ts";
import type { Scheduler } from "../../scheduling/scheduler.ts";

export class PacedCalls {
  readonly #clock: ProcessClock;
  readonly #scheduler: Scheduler;
  readonly #waitMsMax: number;

  /** A call that has waited for `waitMsMax` is refused, because its caller is about to give up. */
  constructor(clock: ProcessClock, waitMsMax: number) {
    this.#clock = clock;
    this.#scheduler = clock.scheduler;
    this.#waitMsMax = waitMsMax;
  }

  /** Returns what `start` returns, or a promise of it. */
  run(request: unknown, start: () => unknown): unknown {
    const { operations = [] } = request as Partial<Transaction>;
    const kind = kindOf(operations);
    const account = this.#scheduler.accountOf(kind);
    const isScript = runsScript(operations);
    const arrivedAtMs = this.#clock.nowMs();
    const timeouts = this.#clock.longWork.sharedClock;
    const deadlineMs = timeouts.at(arrivedAtMs) + this.#waitMsMax;
    let waiter: PromiseWithResolvers<unknown> | undefined;
    const attempt = (nowMs: number): unknown => {
      const isLate = timeouts.at(nowMs) > deadlineMs;
      if (isLate || this.#scheduler.isFlooded(kind, arrivedAtMs, nowMs)) throw waitedTooLong();
      if (!this.#scheduler.admits(retry, account, isScript, nowMs)) {
        waiter = Promise.withResolvers();
        return waiter.promise;
      }
      try {
        return start();
      } finally {
        const endedAtMs = this.#clock.nowMs();
        this.#scheduler.charge(endedAtMs - nowMs, account, endedAtMs);
      }
    };
    const retry = () => waiter?.resolve(Promise.try(attempt, this.#clock.nowMs()));
    return attempt(arrivedAtMs);
  }
}

function waitedTooLong() {
  return refusal(
    "overloaded",
    "The leader is busy, and requests that have used the most time lately wait behind the " +
      "others, so this one did not run; try again, and see SLOWLOG.",
  );
}
