/**
 * Watches keys at one node after another, as if they were one: each event has a token, and the next
 * node goes on behind the last one that was taken in.
 */
import { KvnodeError, passes } from "./errors.ts";
import { readEvents, type StreamEvent, within } from "./event-stream.ts";
import { openStream, type Route, unreachable } from "./exchange.ts";
import { followWatch, type WatchSource } from "./follow-watch.ts";
import type { Nodes } from "./nodes.ts";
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
  const source: WatchSource = {
    nodes,
    eventsAt(node, token) {
      const query = new URLSearchParams({ prefix, ...(token !== undefined && { after: token }) });
      return eventsAt(nodes.routeTo(node), `/watch?${query}`, { ...limits, signal });
    },
    classify(node, error) {
      if (!(error instanceof KvnodeError) || !passes(error)) return "fatal";
      nodes.refused(node, error);
      return error.code === "tls_failed" ? "tls" : "transient";
    },
  };
  let token = after;
  const startByMs = performance.now() + limits.timeoutMs;
  for await (const event of followWatch(source, { after, startByMs, signal })) {
    const next = watchEventOf<Value>(
      event.event === "catching-up" ? { ...event, id: token } : event,
    );
    if (next === undefined) continue;
    token = next.token;
    yield next;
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
    yield* readEvents(body, silenceMs, connection);
    throw unreachable(route.node, "GET", undefined);
  } catch (error) {
    throw error instanceof KvnodeError ? error : unreachable(route.node, "GET", error);
  } finally {
    signal?.removeEventListener("abort", close);
    close();
  }
}

/** Returns undefined for events that a later release may add. */
function watchEventOf<Value>({ event, id, data }: StreamEvent): WatchEvent<Value> | undefined {
  if (id === undefined) return undefined;
  if (event === "catching-up" || event === "caught-up" || event === "reset") {
    return { type: event, changes: [], token: id };
  }
  if (event !== "put" && event !== "delete" && event !== "batch") return undefined;
  const parsed = JSON.parse(data);
  const changes: Change<Value>[] = event === "batch" ? parsed.changes : [parsed];
  return { type: "changes", changes: changes.map(withBytes), token: id };
}
