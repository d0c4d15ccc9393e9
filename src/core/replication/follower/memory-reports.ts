/**
 * Reports a follower's free memory to its leader, and remembers whether the leader has paused
 * replication because there is too little (leader/group-memory.ts).
 */

import { memorySize, moreMemory, named } from "#base/text/terms.ts";
import type { PauseMessage } from "../../contracts/protocol/messages.ts";
import type { Link } from "../../links/network.ts";
import { marginDataBytes } from "../resources/memory-allowances.ts";
import type { FollowedLeader } from "./group-follower.ts";
import type { FollowerHost } from "./host.ts";

/**
 * A report is sent when the free memory has changed by this fraction of the memory limit's margin
 * (`marginDataBytes`).
 */
const STEP_SHARE = 1 / 4;

export class MemoryReports {
  readonly #state: FollowerHost;
  readonly #stepBytes: number;
  #reportedTo: FollowedLeader | undefined;
  #roomDataBytes = 0;
  #pause: { readonly by: FollowedLeader; readonly reason: string } | undefined;

  constructor(state: FollowerHost) {
    this.#state = state;
    this.#stepBytes = STEP_SHARE * marginDataBytes(state.options.memory.limitBytes);
  }

  /** Why the leader sends this follower no data, if it has paused replication. */
  get pauseReason(): string | undefined {
    const pause = this.#pause;
    return pause?.by === this.#state.follower.leadership ? pause?.reason : undefined;
  }

  /**
   * Sends a report if the leader is new or the free memory has changed enough. `replicaBytes` is
   * this group's share of the memory. With `isTick`, a full node reports even a small change.
   */
  send(replicaBytes: number, isTick: boolean): void {
    const { follower, options } = this.#state;
    const { leadership } = follower;
    const { group, memory } = options;
    const { limited, limitBytes, roomDataBytes, full } = memory;
    if (!limited || leadership === undefined) {
      return;
    }
    const change = Math.abs(roomDataBytes - this.#roomDataBytes);
    const isDue = change >= this.#stepBytes || (isTick && full && change > 0);
    if (isDue || leadership !== this.#reportedTo || full !== this.#roomDataBytes <= 0) {
      this.#reportedTo = leadership;
      this.#roomDataBytes = roomDataBytes;
      const { link, epoch } = leadership;
      const yields = this.#state.assigned !== undefined;
      const yieldingBytes = yields ? memory.yieldingDataBytes(follower.core.replica) : 0;
      const dataBytes = Math.max(0, Math.ceil(memory.dataBytes - yieldingBytes));
      link.send({ type: "memory", group, epoch, limitBytes, dataBytes, replicaBytes });
    }
  }

  onPause(link: Link, { epoch, neededBytes }: PauseMessage): void {
    const { follower, options } = this.#state;
    const by = follower.leadership;
    if (by?.link !== link || by.epoch !== epoch) {
      return;
    }
    if (neededBytes === 0) {
      this.#pause = undefined;
      return;
    }
    const reason =
      `This node needs ${memorySize(neededBytes)} for the leader's data and ` +
      `${named("MAX_MEMORY")} is ${memorySize(options.memory.limitBytes)}, so it keeps what it ` +
      `has and receives no more; ${moreMemory()} or delete keys.`;
    this.#pause = { by, reason };
    options.logger.warn("replication.paused", { reason });
  }
}
