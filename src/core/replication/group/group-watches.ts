/** The clients that wait for one group's replica to change: watchers, and reads of a version. */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { WatchOptions } from "../../contracts/requests/watch.ts";
import { generationOf } from "../../entries/formats/epoch.ts";
import { readChange } from "../../entries/formats/reading.ts";
import type { Version } from "../../entries/formats/version.ts";
import { ChangeStream, type ChangeStreamParts } from "../../watching/change-stream.ts";
import { Feed, type FeedSource } from "../../watching/feed.ts";
import type { GroupWatch } from "../../watching/group-watch.ts";
import { historyIdOf } from "../../watching/token.ts";
import { ConditionWaiters } from "../../watching/waiters.ts";
import type { GroupState } from "./group-state.ts";

export class GroupWatches {
  readonly #state: GroupState;
  readonly #clockMs: () => number;
  readonly #waiters: ConditionWaiters;
  /** The feed that notifies watchers. It is created for the first watch. */
  #feed: Feed | undefined;

  constructor(state: GroupState, clockMs: () => number) {
    this.#state = state;
    this.#clockMs = clockMs;
    this.#waiters = new ConditionWaiters(state.options.requestClock);
  }

  get watched(): boolean {
    return this.#feed?.idle === false;
  }

  /** Identifies the group's history. It changes when committed writes may have been lost. */
  get historyId(): string {
    return historyIdOf(this.#state.record);
  }

  /**
   * Resolves to true as soon as this replica has everything up to this version, or to false after
   * the timeout. A later epoch includes all earlier ones.
   */
  waitForVersion({ epoch, sequence }: Version, timeoutMs: number): Promise<boolean> {
    return this.#waiters.until(() => {
      const { contents, leader, follower } = this.#state;
      const generation = generationOf(contents.epoch);
      const isWhole = leader !== undefined || follower.core.synced;
      const reaches = (leader?.sequence ?? follower.core.view.shownUpTo) >= sequence;
      return isWhole && (generation > epoch || (generation === epoch && reaches));
    }, timeoutMs);
  }

  /** Like `waitForVersion`, until all that this replica has now is known to be committed. */
  waitForCommit(timeoutMs: number): Promise<boolean> {
    const upTo = this.#state.contents.watermark;
    return this.#waiters.until(() => {
      // A new leader's state may end below `upTo`.
      const { commitWatermark, watermark } = this.#state.contents;
      return commitWatermark >= Math.min(upTo, watermark);
    }, timeoutMs);
  }

  /** Starts watching committed changes. This works on any member of the group. */
  watch(options: WatchOptions): GroupWatch {
    this.#feed ??= new Feed(this.#feedSource(), this.#state.options.clock.scheduler);
    return this.#feed.watch(options);
  }

  /** Turns a watch that follows into the stream of an archive. */
  changesOf(parts: Omit<ChangeStreamParts, "groupId">): ChangeStream {
    return new ChangeStream({ ...parts, groupId: this.#state.record.identity?.groupId ?? "" });
  }

  /** Wakes the waiting reads and watchers. Called when more entries may be held or committed. */
  notify(): void {
    this.#waiters.turn();
    this.#feed?.turn();
  }

  /** Tells the watchers that this replica is out of contact with its group. */
  cutOff(): void {
    this.#feed?.cutOff();
  }

  tick(isInContact: boolean): void {
    this.#feed?.tick(this.#state.options.clock.nowMs(), isInContact);
  }

  end(): void {
    this.#feed?.end();
  }

  #feedSource(): FeedSource {
    const state = this.#state;
    const originMs = () => state.clock.storedOriginMs ?? state.leader?.engine.clockOriginMs;
    return {
      get replica() {
        return state.contents.replica;
      },
      get epoch() {
        const { epoch } = state.contents;
        return epoch < state.record.forcedEpoch || state.follower.core.loading ? 0 : epoch;
      },
      get committed() {
        const { replica, commitWatermark } = state.contents;
        return INJECTED_BUG === "watch-uncommitted" ? replica.newest : commitWatermark;
      },
      get compactedTo() {
        return state.leader === undefined ? state.follower.core.view.compactedTo : 0;
      },
      get historyId() {
        return historyIdOf(state.record);
      },
      get history() {
        return state.lineage.history;
      },
      get isAlone() {
        // A controller may have given a worker's partition to other workers.
        return state.options.copy === 0 && state.roster.members.length === 1;
      },
      read: (entries) => [...entries].map((entry) => readChange(entry, this.#clockMs, originMs)),
    };
  }
}
