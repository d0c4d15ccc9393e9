/** The client connection that a request came from. See "Abandoned writes" in routing/DESIGN.md. */

/**
 * How long the commands of a closed connection keep running. Without a limit, clients that time out
 * and reconnect would pile up work that outlasts the overload. A client that has only stopped
 * sending may be gone too, so one of its commands waits for no longer than this either.
 */
export const LEFTOVER_MS = 2_000;

export interface Origin {
  /** When its oldest unanswered input was read. */
  readonly waitsSinceMs: number;
  /** Since when its current request has been waiting, whatever for. Infinite without one. */
  readonly dueAtMs: number;
  /** Whether the node has read the end of the connection. */
  readonly hasEnded: boolean;
  /** When it was opened, or when `readWaiting` last began and found it open. */
  openAtMs: number;
  readonly isAbandoned: boolean;
  /** Called when one of its writes is dropped. All later ones are dropped too. */
  abandon(): void;
  /**
   * Reads the input that is waiting, until it ends or little arrives for `quietMs`. Resolves to
   * false if there is too much to get that far.
   */
  readWaiting(quietMs: number): Promise<boolean>;
}

/** Whether the current request must not start anymore. Every queue of expensive work asks this. */
export function hasGivenUp(origin: Origin | undefined, nowMs: number): boolean {
  return origin !== undefined && nowMs > origin.dueAtMs + LEFTOVER_MS && origin.hasEnded;
}
