/** What lessons ask of a node over HTTP, each answer with its time. */

/** An answer of a node, and how long it took. */
export interface Answer {
  readonly ok: boolean;
  readonly status: number;
  readonly body: Readonly<Record<string, unknown>>;
  /** From the request to the whole answer. */
  readonly ms: number;
}

export interface NodeCall {
  readonly method?: "GET" | "PUT" | "PATCH" | "POST" | "DELETE";
  readonly path: string;
  readonly body?: unknown;
  readonly signal: AbortSignal;
}

/** More than any answer takes: a takeover waits for those that do not answer. */
const PATIENCE_MS = 20_000;

/** Asks a node; rejects where no answer came. */
export async function askNode(url: string, call: NodeCall): Promise<Answer> {
  const { method = "GET", path, body, signal } = call;
  const startedAt = performance.now();
  const response = await fetch(url + path, {
    method,
    // A connection of an earlier process of that node would break under the call.
    keepalive: false,
    signal: AbortSignal.any([signal, AbortSignal.timeout(PATIENCE_MS)]),
    ...(body === undefined
      ? {}
      : { body: JSON.stringify(body), headers: { "content-type": "application/json" } }),
  });
  const answer = (await response.json()) as Readonly<Record<string, unknown>>;
  const ms = performance.now() - startedAt;
  return { ok: response.ok, status: response.status, body: answer, ms };
}
