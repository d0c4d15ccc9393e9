/**
 * Watches keys at one node after another, as if they were one: each event has a token, and the next
 * node goes on behind the last one that was taken in.
 */
import { KvnodeError, passes } from "./errors.ts";
import { EventReader, type StreamEvent } from "./event-stream.ts";
import { openStream, type Route, unreachable } from "./exchange.ts";
import type { Nodes } from "./nodes.ts";
import { Rounds } from "./rounds.ts";
import type { Change, WatchEvent, WatchOptions } from "./types.ts";
import { withBytes } from "./values.ts";

export interface WatchLimits {
  /** How long it may take until the first node answers. */
  readonly timeoutMs: number;
  /** A node that says nothing for so long is gone; each says every 10 s that it is there. */
  readonly silenceMs: number;
}

/**
 * The events, without an end. Throws where a node refuses the call, and where none answers at the
 * beginning; from then on it looks for one as long as it takes.
 */
export async function* watchKeys<Value>(
  nodes: Nodes,
  { prefix = "", after, signal }: WatchOptions,
  limits: WatchLimits,
): AsyncGenerator<WatchEvent<Value>, void> {
  let token = after;
  let endMs = performance.now() + limits.timeoutMs;
  let rounds = new Rounds(nodes);
  /** The caller may think that it is up to date, so the next gap has to be announced. */
  let caughtUp = after !== undefined && after !== "now";
  function* openGap(): Generator<WatchEvent<Value>> {
    if (caughtUp && token !== undefined) yield { type: "catching-up", changes: [], token };
    caughtUp = false;
  }
  while (!signal?.aborted) {
    const node = rounds.next();
    const route = nodes.routeTo(node);
    const query = new URLSearchParams({ prefix, ...(token !== undefined && { after: token }) });
    let isConnected = false;
    try {
      for await (const event of eventsAt(route, `/watch?${query}`, { ...limits, signal })) {
        endMs = Number.POSITIVE_INFINITY;
        // Older nodes announce neither a resumed stream nor a `reset`.
        if (!isConnected || event.event === "catching-up" || event.event === "reset") {
          yield* openGap();
        }
        isConnected = true;
        if (event.event === "caught-up") {
          caughtUp = true;
          // Only now: two nodes that never catch up must not keep a third from being tried.
          rounds = new Rounds(nodes, node);
        }
        const told = watchEventOf<Value>(event);
        if (told !== undefined && !signal?.aborted) {
          token = told.token;
          yield told;
        }
        if (signal?.aborted) return;
      }
    } catch (error) {
      if (signal?.aborted) return;
      if (!(error instanceof KvnodeError) || !passes(error)) throw error;
      nodes.refused(node, error);
      // The first attempt to reconnect has failed, so the caller's state is getting old.
      if (!isConnected && endMs === Number.POSITIVE_INFINITY) yield* openGap();
      if (!(await rounds.goOn(endMs, error))) throw error;
    }
  }
}

/** The events of one node; throws KvnodeError when it has no more. */
async function* eventsAt(
  route: Route,
  path: string,
  { timeoutMs, silenceMs, signal }: WatchLimits & { readonly signal: AbortSignal | undefined },
): AsyncGenerator<StreamEvent, void> {
  const connection = new AbortController();
  const close = () => connection.abort();
  signal?.addEventListener("abort", close);
  try {
    const opening = openStream(route, path, connection.signal);
    const body = await within(Math.min(timeoutMs, silenceMs), opening, connection);
    const stream = body.getReader();
    const events = new EventReader();
    for (;;) {
      const { done, value } = await within(silenceMs, stream.read(), connection);
      if (done) throw unreachable(route.node, "GET", undefined);
      yield* events.read(value);
    }
  } catch (error) {
    throw error instanceof KvnodeError ? error : unreachable(route.node, "GET", error);
  } finally {
    signal?.removeEventListener("abort", close);
    close();
  }
}

/** What the promise gives. Closes the connection if that takes longer; throws if it is closed. */
function within<T>(limitMs: number, promise: Promise<T>, connection: AbortController): Promise<T> {
  const { signal } = connection;
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => connection.abort(), limitMs);
    const fail = () => reject(signal.reason);
    signal.addEventListener("abort", fail);
    if (signal.aborted) fail();
    const end = () => {
      clearTimeout(timer);
      signal.removeEventListener("abort", fail);
    };
    promise.then(resolve, reject).finally(end);
  });
}

/** Undefined for `catching-up`, and for events that a later release may add. */
function watchEventOf<Value>({ event, id, data }: StreamEvent): WatchEvent<Value> | undefined {
  if (id === undefined) return undefined;
  if (event === "caught-up" || event === "reset") return { type: event, changes: [], token: id };
  if (event !== "put" && event !== "delete" && event !== "batch") return undefined;
  const parsed = JSON.parse(data);
  const changes: Change<Value>[] = event === "batch" ? parsed.changes : [parsed];
  return { type: "changes", changes: changes.map(withBytes), token: id };
}
