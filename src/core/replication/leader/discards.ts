/**
 * Lets a node without peers *discard* the keys that it evicts: remove them without tombstones,
 * which only followers, watchers, backups and saves need.
 *
 * A key without a tombstone has no sequence number for a read to wait for. So keys are discarded
 * only between the last request of a turn and the commit that logs their removal.
 */

import type { Proposer } from "../../contracts/interfaces/proposer.ts";
import { toEntry, type Write } from "../../entries/formats/entry.ts";
import type { Victims } from "../../entries/victims.ts";
import type { SendingParts } from "./sender.ts";

export class Discards {
  readonly #parts: SendingParts;
  readonly #proposer: Proposer;
  #deferred: (() => void) | undefined;
  #isTurnEnding = false;
  #last: { readonly removals: readonly Write[]; readonly sequence: number } | undefined;

  constructor(parts: SendingParts, proposer: Proposer) {
    this.#parts = parts;
    this.#proposer = proposer;
  }

  /** See `Proposer.deferEviction`. */
  defer(evict: () => void): boolean {
    if (!this.#isAllowed) return false;
    this.#deferred = evict;
    return true;
  }

  /** Runs the deferred eviction. No request may run between this call and the turn's commit. */
  endTurn(): void {
    const evict = this.#deferred;
    if (evict === undefined) return;
    this.#deferred = undefined;
    this.#isTurnEnding = true;
    evict();
    this.#isTurnEnding = false;
  }

  /** Returns false, and changes nothing, if the keys need tombstones. */
  discard(victims: Victims): boolean {
    if (!this.#isTurnEnding || !this.#isAllowed) return false;
    const { leader, sender, clock, durable } = this.#parts;
    this.#proposer.observer?.wrote(victims.tombstones, undefined, this.#proposer);
    const removals = durable ? victims.tombstones : [];
    leader.acceptDiscard(victims, clock.longWork.sharedClock.nowMs());
    sender.discarded(removals.map(({ key }) => key));
    this.#last = { removals, sequence: leader.sequence };
    return true;
  }

  /** Gives tombstones to the keys whose removal has failed, so that reads wait as for a delete. */
  storageFailed(): void {
    const last = this.#last;
    const { replica, epoch } = this.#proposer;
    this.#last = undefined;
    if (last === undefined || this.#proposer.isCommitted(last.sequence)) return;
    for (const removal of last.removals) replica.apply(toEntry(removal, epoch, last.sequence));
  }

  get #isAllowed(): boolean {
    return this.#proposer.isSingle && !this.#proposer.replica.isBeingRead;
  }
}
