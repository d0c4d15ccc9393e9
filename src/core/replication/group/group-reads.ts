/** Local reads of one group's replica. They work on any member, and send no message. */

import { INJECTED_BUG } from "../../contracts/injected-bug.ts";
import type { ReadSource } from "../../contracts/interfaces/proposer.ts";
import type { Rescue } from "../../contracts/interfaces/service.ts";
import { walkForBackup } from "../../entries/backup-walk.ts";
import { type BodyBytes, expiryAt } from "../../entries/formats/body.ts";
import { headerOf } from "../../entries/formats/chunks.ts";
import { type ReadEntry, readAll, readAt, readEntry } from "../../entries/formats/reading.ts";
import type { DatabaseStats } from "../../entries/indexes/database-counts.ts";
import type { KeyRange } from "../../entries/key-walk.ts";
import { storedKey } from "../../entries/keys/databases.ts";
import type { Replica } from "../../entries/replica.ts";
import type { KeyRun } from "../../entries/store/key-run.ts";
import type { ReadBarriers } from "../follower/read-barriers.ts";
import type { GroupCache } from "./group-cache.ts";
import type { GroupState } from "./group-state.ts";
import { awaitedEntry, wholeEntries, wholeEntry } from "./shown-strings.ts";

export class GroupReads {
  /** Tracks key usage for eviction. Undefined until there is an eviction policy. */
  cache: GroupCache | undefined;
  readonly #state: GroupState;
  readonly #barriers: ReadBarriers;

  constructor(state: GroupState, barriers: ReadBarriers) {
    this.#state = state;
    this.#barriers = barriers;
  }

  /** The reading of the group clock by which this replica judges expiry. */
  readonly clockMs = (): number => this.#barriers.clockMs();

  /**
   * Reads and listings hide the keys that expire by this time. Watches and backups still show them.
   */
  readonly #hiddenUpToMs = (): number => Math.max(this.#state.clock.suspectedMs(), this.clockMs());

  /**
   * Whether a read here could see part of a batch, or an incomplete state, because a catch-up is in
   * progress.
   */
  get showsPartlyApplied(): boolean {
    const { view, loading } = this.#state.follower.core;
    return this.#state.leader === undefined && (loading || view.showsPartlyApplied);
  }

  /**
   * Reads a key from this replica. Throws INCOMPLETE if part of a large string has not arrived, and
   * a refusal if the key may have expired while the node was down.
   */
  read(key: string): ReadEntry | undefined {
    const entry = this.#state.shown.get(key);
    if (entry === undefined) return undefined;
    this.cache?.read(key);
    const read = readAt(entry, this.#hiddenUpToMs);
    if (read === undefined && entry.expiresAtMs !== undefined) {
      this.#state.clock.checkExpiry(entry.expiresAtMs);
    }
    return read?.type === "chunks"
      ? readAt(wholeEntry(entry, this.#state), this.#hiddenUpToMs)
      : read;
  }

  databaseStats(database: number): DatabaseStats {
    return this.#state.replica.databaseStats(database, this.clockMs);
  }

  /** Like `read`, without decoding the entry. If it returns undefined, call `read` instead. */
  peek(key: string): BodyBytes | undefined {
    const body = this.#state.shown.peek?.(key);
    if (body !== undefined) this.cache?.read(key);
    const expiresAtMs = body && expiryAt(body.bytes, body.bodyStart);
    return expiresAtMs !== undefined && expiresAtMs <= this.#hiddenUpToMs() ? undefined : body;
  }

  /**
   * Returns this replica for reading collections within this turn. Returns undefined on a follower
   * that is missing writes or catching up. Each write to a collection builds on the previous one,
   * so the collection could be inconsistent there.
   */
  readSource(): ReadSource | undefined {
    const { leader, follower, replica, shown, clock, options } = this.#state;
    let hasGaps = replica.newest > follower.core.view.shownUpTo;
    if (hasGaps && INJECTED_BUG === "read-with-gaps") hasGaps = false;
    let isWhole = shown === replica && !this.showsPartlyApplied && !hasGaps;
    if (shown !== replica && INJECTED_BUG === "command-split") isWhole = true;
    if (leader === undefined && !isWhole) return undefined;
    const clockMs = this.#hiddenUpToMs;
    return {
      replica,
      partition: undefined,
      clockMs,
      downtime: clock,
      isCommitted: () => true,
      workBytesMax: options.memory.workBytesMax,
    };
  }

  /** `walk` and `run` must wait for this. Returns undefined if they can start now. */
  untilKeyOrder(): Promise<void> | undefined {
    const { replica, options } = this.#state;
    return replica.indexes.untilKeyOrder(options.clock.scheduler.pacer);
  }

  /** Yields this replica's keys in order. Deleted and expired ones have no value. */
  walk(range: KeyRange): Iterable<ReadEntry> {
    return readAll(wholeEntries(range, this.#state), this.#hiddenUpToMs);
  }

  /** Any `count` keys of database 0, as in a `walk` without values, but in no order. */
  someKeys(count: number): ReadEntry[] {
    return [...readAll(this.#state.replica.someHeaders(count).map(headerOf), this.#hiddenUpToMs)];
  }

  /** The next `count` entries of a range, for adding up their sizes. */
  run(range: KeyRange, count: number): KeyRun {
    return this.#state.replica.run(range, count, this.#hiddenUpToMs());
  }

  /** Yields this replica's live entries; see KvService.entries. */
  *entries(database = 0): Generator<ReadEntry | undefined> {
    const { replica } = this.#state;
    const walk = replica.walk({ prefix: storedKey(database, ""), after: null });
    const entries = replica.indexes.inKeyOrder(readAll(walk, this.#hiddenUpToMs));
    for (const entry of this.#withWholeStrings(replica, entries)) {
      yield entry?.value === undefined ? undefined : entry;
    }
  }

  /** See KvService.isCoveredByLeader. A rolled-back node's `contents` have no leader's epoch. */
  get isCoveredByLeader(): boolean {
    const { leader, follower, contents } = this.#state;
    if (follower.leadership === undefined) return leader !== undefined;
    return contents.epoch === follower.leadership.epoch || this.#hasNoData;
  }

  get #hasNoData(): boolean {
    const { follower, kept, replica } = this.#state;
    return follower.core.loading || (kept.epoch === 0 && replica.keys === 0);
  }

  /** Reads this replica for a backup without a leader. Returns undefined if it has no data. */
  rescue(): Rescue | undefined {
    const state = this.#state;
    const { leader, kept, replica } = state;
    if (leader === undefined && this.#hasNoData) return undefined;
    const wholeUpTo = () => {
      if (state.leader?.replica === replica) return undefined;
      const { watermark, commitWatermark } = state.replica === replica ? state.kept : kept;
      return replica.newest > watermark ? commitWatermark : undefined;
    };
    const walk = walkForBackup(replica, this.clockMs, wholeUpTo, () => state.clock.storedOriginMs);
    return {
      isPartial: leader === undefined && kept.partlyApplied === true,
      entries: this.#withWholeStrings(replica, walk),
    };
  }

  *#withWholeStrings(
    replica: Replica,
    entries: Iterable<ReadEntry | undefined>,
  ): Generator<ReadEntry | undefined> {
    for (const entry of entries) {
      if (entry?.type === "chunks") {
        const whole = yield* awaitedEntry(entry.key, replica, this.#state);
        yield whole && readEntry(whole, this.clockMs);
      } else yield entry;
    }
  }
}
