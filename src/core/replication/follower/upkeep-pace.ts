/**
 * Decides when a follower moves its buffered entries into the store and counts its memory.
 *
 * Each message wakes a follower whose CPU cache has gone cold, so under load it does that work once
 * for many turns. Readers see no difference, because every read empties the buffer first
 * (entries/write-buffer.ts). The group's tick does the work that is left when the load ends.
 */
import type { GroupFollower } from "./group-follower.ts";

/** A follower is under load once it has had more turns than this between two ticks. */
export const BUSY_TURNS = 100;
/** The work is due once this much has arrived from the leader: about 200 entries of 100 bytes. */
export const POSTPONED_BYTES_MAX = 32 * 1024;
/** With less free memory, the leader must learn of each change at once. */
const ROOM_BYTES_MIN = 4 * 1024 * 1024;

export class UpkeepPace {
  #turns = 0;
  #isBusy = false;
  /** How many bytes had arrived on the leader's link when the work was last done. */
  #doneAtBytes = 0;

  tick(): void {
    this.#isBusy = this.#turns > BUSY_TURNS;
    this.#turns = 0;
  }

  /** Called at the end of each turn. */
  postpones({ leadership, core }: GroupFollower, roomDataBytes: number): boolean {
    if (leadership === undefined) return false;
    if (++this.#turns > BUSY_TURNS) this.#isBusy = true;
    const { receivedBytes } = leadership.link;
    // The difference is negative on a new link.
    const isLittle = Math.abs(receivedBytes - this.#doneAtBytes) < POSTPONED_BYTES_MAX;
    if (this.#isBusy && isLittle && roomDataBytes > ROOM_BYTES_MIN && !core.catchingUp) return true;
    this.#doneAtBytes = receivedBytes;
    return false;
  }
}
