/**
 * Limits how many replicas and primaries move at once. Repairs are urgent and naturally spread over
 * the cluster, so they are limited only per target worker. Rebalancing is limited across the
 * cluster, and waits for repairs.
 */
import type { ClusterState, MoveKind, Partition } from "./cluster-state.ts";
import { nameOf } from "./cluster-state.ts";
import { isShort } from "./membership.ts";
import type { Step } from "./step.ts";
import { viewOf } from "./view.ts";

export class MoveBudget {
  readonly #state: ClusterState;
  /** The number of repairs in progress, by target slot. */
  readonly #into = new Map<number, number>();
  #rebalances = 0;
  #handovers: number;

  constructor(state: ClusterState) {
    this.#state = state;
    this.#handovers = state.handingOver.size;
    for (const number of state.learning) {
      this.#count(state.partitions[number] as Partition);
    }
  }

  /** Whether a move of this kind may start. */
  has(kind: MoveKind, into: number | undefined): boolean {
    const { movesAtOnce } = this.#state.settings;
    switch (kind) {
      case "repair":
        return (this.#into.get(into ?? -1) ?? 0) < movesAtOnce;
      case "rebalance":
        return this.#rebalances < movesAtOnce && this.#state.waiting.repair.size === 0;
      case "handover":
        return this.#handovers < movesAtOnce;
    }
  }

  /** Charges a step that is about to be taken to the budget. */
  take(step: Step): void {
    switch (step.moveKind) {
      case "repair":
        this.#into.set(step.into ?? -1, (this.#into.get(step.into ?? -1) ?? 0) + 1);
        break;
      case "rebalance":
        this.#rebalances += 1;
        break;
      case "handover":
        this.#handovers += 1;
        break;
      case undefined:
        break;
    }
  }

  /** A learner that its primary can't reach uses no budget, so it does not block others. */
  #count(partition: Partition): void {
    const { assignment, lead } = partition;
    if (assignment === undefined) {
      return;
    }
    const { nowMs, settings, startedMs, sinceMs } = this.#state;
    const short = isShort(viewOf(this.#state, partition, assignment));
    for (const { worker, slot } of assignment.learners) {
      const since = sinceMs.get(nameOf(assignment.partition, worker)) ?? startedMs;
      const reached = lead?.followers.some((one) => one.worker === worker && one.connected);
      if (!reached && nowMs - since >= settings.heartbeatTimeoutMs) {
        continue;
      }
      if (short) {
        this.#into.set(slot, (this.#into.get(slot) ?? 0) + 1);
      } else {
        this.#rebalances += 1;
      }
    }
  }
}
