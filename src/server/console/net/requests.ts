/** Requests, replies and event streams as plain data, and how to explain a failure to the user. */

/** The result of a request. Status 0 means that there was no response. */
export interface Reply {
  readonly status: number;
  readonly ok: boolean;
  /** The raw body. Empty if there was no response. */
  readonly text: string;
  /** The parsed body. Empty unless it is a JSON object. */
  readonly body: Readonly<Record<string, unknown>>;
  /** The time from sending the request to receiving the whole response. */
  readonly ms: number;
}

export interface ApiRequest {
  readonly method?: "GET" | "PUT" | "POST" | "PATCH" | "DELETE";
  readonly path: string;
  /** The body as JSON, or bytes with a `content-type` in `headers`. */
  readonly body?: string | Uint8Array<ArrayBuffer>;
  readonly headers?: Readonly<Record<string, string>>;
  /** Ends the request. It replaces the default timeout. */
  readonly signal?: AbortSignal;
  /** Completes the request even if the page is closed. */
  readonly keepalive?: boolean;
}

export type Ask = (call: ApiRequest) => Promise<Reply>;

/** Feedback on an action. Of the failures, only an `uncertain` one may have changed something. */
export interface Note {
  readonly tone: "ok" | "busy" | "refused" | "uncertain" | "failed";
  readonly title: string;
  readonly sentence: string;
}

/** Explains in plain words why a request failed, and what to do. */
export function failureNote(reply: Reply, { isWrite = false } = {}): Note {
  const { message, outcome, error } = reply.body;
  if (reply.status === 0) {
    const advice = "Check that this page's server is still running.";
    if (!isWrite) return { tone: "failed", title: "No response.", sentence: advice };
    return uncertain(
      `There was no response, so the write may or may not have been applied. ${advice} Then ` +
        "read the key to find out.",
    );
  }
  const sentence =
    typeof message === "string" ? message : `The server responded with status ${reply.status}.`;
  if (outcome === "indeterminate") return uncertain(sentence);
  if (error === "forbidden") return { tone: "refused", title: "Not allowed.", sentence };
  if (error === "not_found") return { tone: "failed", title: "Not found.", sentence };
  if (isWrite && outcome === "refused") return { tone: "refused", title: "Refused.", sentence };
  return { tone: "failed", title: "Request failed.", sentence };
}

function uncertain(sentence: string): Note {
  return { tone: "uncertain", title: "Outcome unknown.", sentence };
}

/**
 * What to put before a path to reach the node with this name. The first node of `kvnode cluster` is
 * named `leader`, which alone would mean whichever node leads now.
 */
export function viaNode(name: string): string {
  return `/via/${name === "leader" ? "id:leader" : encodeURIComponent(name)}`;
}

export interface StreamEvent {
  readonly type: string;
  readonly id: string;
  readonly data: string;
}

export interface StreamHandlers {
  readonly onEvent: (event: StreamEvent) => void;
  /** The stream broke or was rejected. The caller must unsubscribe, and may try again. */
  readonly onError: () => void;
}

/** Subscribes to events of the given types. Returns a function that unsubscribes. */
export type Listen = (
  path: string,
  types: readonly string[],
  handlers: StreamHandlers,
) => () => void;
