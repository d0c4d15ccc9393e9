/**
 * Limits the writes that wait for a quorum across all partitions that a worker leads. Each
 * partition enforces the same limit on its own, but there may be hundreds of them.
 */
import type { Clock } from "../base/clock.ts";
import { refusal } from "../base/errors.ts";
import type { Node } from "../replication/node.ts";

/** How long the total is cached. Summing hundreds of partitions for every write is too slow. */
const SUM_TTL_MS = 5;

export class PendingBudget {
  readonly #node: Pick<Node, "groups" | "settings">;
  readonly #clock: Clock;
  #sum = 0;
  #summedMs = Number.NEGATIVE_INFINITY;

  constructor(node: Pick<Node, "groups" | "settings">, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  /** Throws `overloaded` if no write can be accepted now. */
  check(): void {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#summedMs >= SUM_TTL_MS) {
      this.#summedMs = nowMs;
      this.#sum = 0;
      for (const { leader } of this.#node.groups.values()) {
        this.#sum += leader?.pendingBytes ?? 0;
      }
    }
    if (this.#sum >= this.#node.settings.pendingBytes) {
      throw refusal(
        "overloaded",
        "Too many writes are waiting for their quorum; try again in a moment, or raise " +
          "PENDING_BYTES.",
      );
    }
  }
}
