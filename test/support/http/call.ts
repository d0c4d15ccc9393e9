/** Sends an HTTP request and parses its JSON response. */

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** The parsed body; an empty object where there is none. */
  // biome-ignore lint/suspicious/noExplicitAny: a test compares it, and a wrong guess fails there.
  readonly body: any;
}

/**
 * Sends a request and reads the response; for an endless stream, only its head. A body that is not
 * a string, bytes or a stream is sent as JSON.
 */
export async function call(
  method: string,
  url: string,
  body?: unknown,
  headers: Record<string, string> = {},
): Promise<Answer> {
  const isRaw =
    body === undefined ||
    typeof body === "string" ||
    body instanceof Uint8Array ||
    body instanceof ReadableStream;
  const payload = (isRaw ? body : JSON.stringify(body)) as string | undefined;
  const response = await fetch(url, {
    method,
    headers,
    ...(payload === undefined ? {} : { body: payload }),
  });
  return answerOf(response);
}

/** Reads an answer as `call` does. */
export async function answerOf(response: Response): Promise<Answer> {
  const isEndless = response.headers.get("content-type")?.startsWith("text/event-stream") === true;
  if (isEndless) await response.body?.cancel();
  const text = isEndless ? "" : await response.text();
  const isJson = response.headers.get("content-type")?.startsWith("application/json") === true;
  return {
    status: response.status,
    headers: response.headers,
    text,
    body: isJson && text !== "" ? JSON.parse(text) : {},
  };
}
