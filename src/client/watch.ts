/** `Client.watch`: converts the resumable event stream to typed events. */

import { inDatabase } from "../base/databases.ts";
import { isTransient, KvnodeError } from "./errors.ts";
import { readEvents, type StreamEvent } from "./event-stream.ts";
import { followWatch, type WatchSource } from "./follow-watch.ts";
import { pathWith } from "./keys.ts";
import { failureOf, type Nodes } from "./nodes.ts";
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
  { timeoutMs, silenceMs }: WatchLimits,
  database = 0,
): AsyncGenerator<WatchEvent<Value>, void> {
  const source: WatchSource = {
    nodes,
    async *eventsAt(node, token) {
      const path = inDatabase(pathWith("/watch", { prefix, after: token }), database);
      const connection = new AbortController();
      const close = () => connection.abort();
      signal?.addEventListener("abort", close);
      try {
        const body = await nodes.open(node, path, Math.min(timeoutMs, silenceMs), connection);
        yield* readEvents(body, silenceMs, connection);
        throw new Error("The stream has ended.");
      } catch (error) {
        throw failureOf(node, { path }, error);
      } finally {
        signal?.removeEventListener("abort", close);
        close();
      }
    },
    classify(node, error) {
      if (!(error instanceof KvnodeError) || !isTransient(error)) return "fatal";
      nodes.refused(node, error);
      return error.code === "tls_failed" ? "tls" : "transient";
    },
  };
  let token = after;
  const startByMs = performance.now() + timeoutMs;
  for await (const event of followWatch(source, { after, startByMs, signal })) {
    const next = watchEventOf<Value>(
      event.event === "catching-up" ? { ...event, id: token } : event,
    );
    if (next === undefined) continue;
    token = next.token;
    yield next;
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
