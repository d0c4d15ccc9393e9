/**
 * Joins the watch streams of several nodes into one. Each event's ID is a resume token: after a
 * failure, the next node continues after the last event that was received.
 */
import type { StreamEvent } from "./event-stream.ts";
import { type Backoff, type NodeOrder, Rounds } from "./rounds.ts";

export interface WatchSource {
  readonly nodes: NodeOrder;
  readonly backoff?: Backoff;
  /** Yields one node's events until its stream ends or fails. */
  eventsAt(node: string, after: string | undefined): AsyncIterable<StreamEvent>;
  /** Classifies an error of `eventsAt`. A fatal one ends the watch. */
  classify(node: string, error: unknown): "fatal" | "tls" | "transient";
}

export interface FollowOptions {
  /** A resume token, `now`, or undefined to start with the current state. */
  readonly after: string | undefined;
  /** The time by which the first event must arrive. After that event, retries never end. */
  readonly startByMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/** Announces a gap: the consumer's state may be incomplete until the next `caught-up`. */
export const CATCHING_UP: StreamEvent = { event: "catching-up", id: undefined, data: "{}" };

const NEVER = Number.POSITIVE_INFINITY;

/** Yields events until `signal` is aborted, with exactly one `catching-up` before each gap. */
export async function* followWatch(
  source: WatchSource,
  { after, startByMs = NEVER, signal }: FollowOptions,
): AsyncGenerator<StreamEvent, void> {
  const { nodes, backoff } = source;
  let token = after;
  let endMs = startByMs;
  let rounds = new Rounds(nodes, { backoff });
  /** The consumer may believe that it is up to date, so the next gap has to be announced. */
  let caughtUp = after !== undefined && after !== "now";
  function* openGap(): Generator<StreamEvent> {
    if (caughtUp) yield CATCHING_UP;
    caughtUp = false;
  }
  while (!signal?.aborted) {
    const node = rounds.next();
    let isConnected = false;
    try {
      for await (const event of source.eventsAt(node, token)) {
        endMs = NEVER;
        // Older nodes announce neither a resumed stream nor a `reset`.
        if (!isConnected || event.event === "catching-up" || event.event === "reset") {
          yield* openGap();
        }
        isConnected = true;
        if (event.event === "caught-up") {
          caughtUp = true;
          // Not earlier: two nodes that never catch up must not keep a third from being tried.
          rounds = new Rounds(nodes, { backoff, last: node });
        }
        if (event.event !== "catching-up" && !signal?.aborted) yield event;
        token = event.id ?? token;
        if (signal?.aborted) return;
      }
      await rounds.waitToRetry(NEVER);
    } catch (error) {
      if (signal?.aborted) return;
      const failure = source.classify(node, error);
      if (failure === "fatal") throw error;
      // The first attempt to reconnect has failed, so the consumer's state is getting stale.
      if (!isConnected && endMs === NEVER) yield* openGap();
      if (!(await rounds.waitToRetry(endMs, failure === "tls"))) throw error;
    }
  }
}
