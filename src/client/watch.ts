/** `Client.watch`: converts the resumable event stream to typed events. */
import { inDatabase } from "../base/databases.ts";
import { isTransient, KvnodeError } from "./errors.ts";
import { readEvents, type StreamEvent, within } from "./event-stream.ts";
import { openStream, type Route, unreachable } from "./exchange.ts";
import { followWatch, type WatchSource } from "./follow-watch.ts";
import type { Nodes } from "./nodes.ts";
import type { Change, WatchEvent, WatchOptions } from "./types.ts";
import { withBytes } from "./values.ts";

export interface WatchLimits {
  /** How long to wait for the first node to respond. */
  readonly timeoutMs: number;
  /** A node that is silent for this long counts as lost. Nodes send a keep-alive every 10 s. */
  readonly silenceMs: number;
}

/**
 * Yields events indefinitely. Throws if a node refuses the request, or if no node responds at the
 * start. After that, it retries without a time limit.
 */
export async function* watchKeys<Value>(
  nodes: Nodes,
  { prefix = "", after, signal }: WatchOptions,
  limits: WatchLimits,
  database = 0,
): AsyncGenerator<WatchEvent<Value>, void> {
  const source: WatchSource = {
    nodes,
    eventsAt(node, token) {
      const query = new URLSearchParams({ prefix, ...(token !== undefined && { after: token }) });
      const path = inDatabase(`/watch?${query}`, database);
      return eventsAt(nodes.routeTo(node), path, { ...limits, signal });
    },
    classify(node, error) {
      if (!(error instanceof KvnodeError) || !isTransient(error)) return "fatal";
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

/** Yields one node's events, and throws KvnodeError when its stream ends. */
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
