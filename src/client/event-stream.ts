/**
 * Reads server-sent events in the format that nodes write: one field per line, then an empty line.
 */

export interface StreamEvent {
  readonly event: string;
  /** Undefined for `catching-up`, which does not move the position. */
  readonly id: string | undefined;
  readonly data: string;
}

const END = "\n\n";

/** A stream that is silent for this long is dead: nodes send a keep-alive every 10 s. */
export const SILENCE_MS = 30_000;

/** Yields events until the stream ends. Throws if it breaks, stays silent or is aborted. */
export async function* readEvents(
  body: ReadableStream<Uint8Array>,
  silenceMs = SILENCE_MS,
  connection = new AbortController(),
): AsyncGenerator<StreamEvent, void> {
  const stream = body.getReader();
  const events = new EventReader();
  try {
    for (;;) {
      const { done, value } = await within(silenceMs, stream.read(), connection);
      if (done) return;
      yield* events.read(value);
    }
  } finally {
    // This fails for a broken stream, which needs no cleanup.
    stream.cancel().catch(() => {});
  }
}

/** Awaits the promise. Aborts the connection after `limitMs`, and rejects if it is aborted. */
export function within<T>(
  limitMs: number,
  promise: Promise<T>,
  connection: AbortController,
): Promise<T> {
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

/** Parses chunks of a stream into complete events. */
class EventReader {
  readonly #decoder = new TextDecoder();
  #rest = "";

  read(piece: Uint8Array): StreamEvent[] {
    // Search only the new text, because a large value arrives in many chunks.
    const from = Math.max(0, this.#rest.length - 1);
    this.#rest += this.#decoder.decode(piece, { stream: true });
    if (!this.#rest.includes(END, from)) return [];
    const blocks = this.#rest.split(END);
    this.#rest = blocks.pop() ?? "";
    return blocks.flatMap(eventOf);
  }
}

/** Returns no event for a comment, which nodes send as a keep-alive. */
function eventOf(block: string): StreamEvent[] {
  const fields = new Map<string, string>();
  for (const line of block.split("\n")) {
    const colon = line.indexOf(": ");
    if (colon > 0) fields.set(line.slice(0, colon), line.slice(colon + 2));
  }
  const [event, id, data] = [fields.get("event"), fields.get("id"), fields.get("data")];
  if (event === undefined || data === undefined) return [];
  return [{ event, id, data }];
}
