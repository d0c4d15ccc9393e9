/** Timed HTTP requests from a lesson to a node. */

/** A node's response and how long it took. */
export interface Answer {
  readonly ok: boolean;
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
  /** The time from sending the request to receiving the whole response. */
  readonly ms: number;
}

export interface NodeCall {
  readonly method?: "GET" | "PUT" | "PATCH" | "POST" | "DELETE";
  readonly path: string;
  readonly body?: unknown;
  readonly signal: AbortSignal;
}

/** Longer than the slowest response, which is an election that waits for unresponsive nodes. */
const REQUEST_TIMEOUT_MS = 20_000;

/** Sends a request to a node. Rejects if there is no response. */
export async function askNode(url: string, call: NodeCall): Promise<Answer> {
  const { method = "GET", path, body, signal } = call;
  const startedAt = performance.now();
  const response = await fetch(url + path, {
    method,
    // A pooled connection to the node's previous process would fail during the request.
    keepalive: false,
    signal: AbortSignal.any([signal, AbortSignal.timeout(REQUEST_TIMEOUT_MS)]),
    ...(body === undefined
      ? {}
      : { body: JSON.stringify(body), headers: { "content-type": "application/json" } }),
  });
  const answer = (await response.json()) as Readonly<Record<string, unknown>>;
  const ms = performance.now() - startedAt;
  return { ok: response.ok, status: response.status, body: answer, ms };
}
