/**
 * Whether a connection allows each shortcut. A shortcut skips steps of `dispatch`, or a transaction
 * of the command's own, and must change nothing but speed. So a new mode of a connection needs a
 * decision in each rule here, and a row in test/redis/shortcuts.test.ts.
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
  /** The local replica answers the current read, without a transaction. */
  localRead: ({ reads }: Modes) => reads.servesLocally(),

  /** The next GET is answered with the current one. It is not tracked, muted, shown or timed. */
  nextGet: ({ reads, tracker, muted, server }: Modes) =>
    tracker === undefined &&
    muted === 0 &&
    server.monitors.size === 0 &&
    server.slowLog.thresholdMs > 0 &&
    !reads.needsBarrier,

  /** The next commands join the current one. CLIENT REPLY SKIP would drop all of their replies. */
  pipeline: ({ muted }: Modes) => muted !== 1,

  /** A PUBLISH joins a pipeline. A subscriber's own message would overtake the earlier replies. */
  mergedMessage: ({ subscriber }: Modes) => subscriber === undefined || subscriber.count === 0,

  /** A MULTI joins a pipeline. A watched key would become a precondition of all its commands. */
  mergedMulti: (modes: Modes): boolean => modes.watched.size === 0 && ALLOWS.mergedMessage(modes),

  /** A write is forwarded with those of other clients, so the leader can't tell whose it is. */
  sharedWrite: ({ tracker }: Modes) => !(tracker?.mode.noloop || tracker?.isReading),
};
