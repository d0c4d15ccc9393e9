/**
 * `Client.watch`, which joins the streams of several nodes into one. Each event's ID is a resume
 * token: after a failure, the next node continues after the last event that was received.
 */
import { inDatabase } from "#base/keyspace/databases.ts";
import { isTransient, KvnodeError } from "./errors.ts";
import { readEvents, type StreamEvent } from "./event-stream.ts";
import { pathWith } from "./keys.ts";
import { failureOf, type Nodes } from "./nodes.ts";
import { type Backoff, type NodeOrder, Rounds } from "./rounds.ts";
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
        // Also report `catching-up` on every new connection and before a `reset`, because a gap
        // starts there without that event.
        if (!isConnected || event.event === "catching-up" || event.event === "reset") {
          yield* openGap();
        }
        isConnected = true;
        if (event.event === "caught-up") {
          caughtUp = true;
          // Reset the rotation of nodes only after catching up. If it were reset on connecting, the
          // watch could alternate between two nodes that never catch up, and never try a third.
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
