/**
 * Limits the writes that wait for a quorum across all partitions that a worker leads. Each
 * partition enforces the same limit on its own, but there may be hundreds of them.
 */

import { maxOf } from "#base/arrays.ts";
import { overloaded } from "../replication/leader/refusals.ts";
import type { Node } from "../replication/node.ts";
import { sumOver } from "../routing/replicas.ts";

/** How long the total is cached. Summing hundreds of partitions for every write is too slow. */
const SUM_TTL_MS = 5;

export class PendingBudget {
  readonly #node: Node;
  #sum = 0;
  #summedMs = Number.NEGATIVE_INFINITY;

  constructor(node: Node) {
    this.#node = node;
  }

  /** Throws `overloaded` if no write can be accepted now. */
  check(): void {
    const nowMs = this.#node.clock.nowMs();
    if (nowMs - this.#summedMs >= SUM_TTL_MS) {
      this.#summedMs = nowMs;
      const exempt = Array.from(
        this.#node.groups.values(),
        ({ leader }) => leader?.exemptBytes ?? 0,
      );
      const pending = sumOver(this.#node, ({ leader }) => leader?.pendingBytes ?? 0);
      this.#sum = pending - maxOf(exempt, 0);
    }
    if (this.#sum >= this.#node.settings.pendingBytes) {
      throw overloaded("Too many writes are waiting for their quorum", "PENDING_BYTES");
    }
  }
}
