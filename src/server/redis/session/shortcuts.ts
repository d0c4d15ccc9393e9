/**
 * Whether a connection allows each shortcut. A shortcut is a faster path that skips steps of
 * `dispatch`, or lets commands share a transaction, and must change nothing but speed. So a new
 * mode of a connection needs a decision in each rule here, and a row in
 * test/redis/shortcuts.test.ts.
 */

import type { SlowLog } from "#core/contracts/requests/slow-log.ts";
import type { Tracker } from "../tracking/tracker.ts";
import type { FreshReads } from "./fresh-reads.ts";

/** The state of a connection that the rules depend on. */
export interface Modes {
  readonly reads: FreshReads;
  readonly tracker: Tracker | undefined;
  readonly muted: number;
  readonly watched: { readonly size: number };
  readonly subscriber: { readonly count: number } | undefined;
  readonly server: { readonly monitors: { readonly size: number }; readonly slowLog: SlowLog };
}

export const ALLOWS = {
  /** Whether the local replica may answer the current read, without a transaction. */
  localRead: ({ reads }: Modes) => reads.servesLocally(),

  /**
   * Whether the next GET in the input may be answered together with the current GET. The next GET
   * then skips CLIENT TRACKING, CLIENT REPLY, MONITOR, the slow log and the read barrier.
   */
  nextGet: ({ reads, tracker, muted, server }: Modes) =>
    tracker === undefined &&
    muted === 0 &&
    server.monitors.size === 0 &&
    server.slowLog.thresholdMs > 0 &&
    !reads.needsBarrier,

  /**
   * Whether later commands may be merged with this command. They may not after CLIENT REPLY SKIP,
   * which would suppress all of their replies instead of one.
   */
  pipeline: ({ muted }: Modes) => muted !== 1,

  /**
   * Whether a PUBLISH may be merged with other commands. It may not if the client is a subscriber,
   * because the client could get its own message before the replies to earlier commands.
   */
  mergedMessage: ({ subscriber }: Modes) => subscriber === undefined || subscriber.count === 0,

  /**
   * Whether a MULTI may be merged with other commands. It may not after WATCH, because the watched
   * keys would become preconditions of all the merged commands.
   */
  mergedMulti: (modes: Modes): boolean => modes.watched.size === 0 && ALLOWS.mergedMessage(modes),

  /**
   * Whether a write may share a transaction with other clients. The leader then can't tell whose
   * write it is, which CLIENT TRACKING needs for NOLOOP and for tracked reads.
   */
  sharedWrite: ({ tracker }: Modes) => !(tracker?.mode.noloop || tracker?.isReading),
};
