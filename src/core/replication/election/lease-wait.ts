/**
 * Holds the winner of an election back until the previous leader's read lease has ended
 * (../leader/lease.ts). The wait comes before the winner stores its state. So any state of an epoch
 * proves that all earlier leases have ended, and only the newest epoch's leader can hold one.
 */

import type { Cancel } from "#base/clock.ts";
import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { VoteState } from "../../contracts/protocol/replica-state.ts";
import { LEASE_WAIT_MS } from "../leader/lease.ts";
import type { GroupView } from "./hosts.ts";

export class LeaseWait {
  readonly #state: GroupView;
  readonly #ended: () => void;
  /** The epoch whose leader may hold a lease; undefined if there is nothing to wait for. */
  #epoch: number | undefined;
  #cancelTimer: Cancel = () => {};

  constructor(state: GroupView, ended: () => void) {
    this.#state = state;
    this.#ended = ended;
  }

  get isOver(): boolean {
    return this.#epoch === undefined;
  }

  /**
   * Called when these votes have decided an election. `epoch` is the newest that a voter is synced
   * to. Its leader has stepped down if it has voted, or has told this node so.
   */
  begin(epoch: number, votes: Iterable<VoteState | undefined>): void {
    const { options, follower } = this.#state;
    this.#cancelTimer();
    this.#epoch = undefined;
    const hasVoted = [...votes].some((vote) => vote?.led === epoch);
    const isPartition = options.copy > 0;
    if (hasVoted || follower.resignedEpoch === epoch || isPartition) return;
    if (INJECTED_BUG === "lease-unawaited") return;
    this.#epoch = epoch;
    this.#cancelTimer = options.clock.at(options.clock.nowMs() + LEASE_WAIT_MS, () => this.#end());
  }

  /** Called for each vote that arrives after the decision. */
  voted({ led }: VoteState): void {
    if (led === this.#epoch) this.#end();
  }

  #end(): void {
    this.#cancelTimer();
    this.#epoch = undefined;
    this.#ended();
  }
}
