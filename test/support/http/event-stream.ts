/** Reads server-sent events one at a time. */
import { afterEach } from "bun:test";

export interface ServerEvent {
  readonly event: string;
  readonly id: string;
  // biome-ignore lint/suspicious/noExplicitAny: a test compares it, and a wrong guess fails there.
  readonly data: any;
}

export class EventReader {
  readonly #events: AsyncGenerator<ServerEvent>;
  readonly #abort = new AbortController();

  constructor(url: string, headers: Record<string, string> = {}) {
    this.#events = readEvents(url, headers, this.#abort.signal);
  }

  async next(): Promise<ServerEvent> {
    const { value, done } = await this.#events.next();
    if (done) throw new Error("the stream has ended");
    return value;
  }

  /** Reads events up to and including the first one with this name. */
  async upTo(event: string): Promise<ServerEvent[]> {
    const events: ServerEvent[] = [];
    do {
      events.push(await this.next());
    } while (events.at(-1)?.event !== event);
    return events;
  }

  close(): void {
    this.#abort.abort();
  }
}

/** Returns a function that starts watches, which are closed after each test. Call it once. */
export function watches() {
  const readers: EventReader[] = [];
  afterEach(() => {
    for (const reader of readers.splice(0)) reader.close();
  });
  return (url: string, query: string, headers = {}): EventReader => {
    const reader = new EventReader(`${url}/watch?${query}`, headers);
    readers.push(reader);
    return reader;
  };
}

async function* readEvents(
  url: string,
  headers: Record<string, string>,
  signal: AbortSignal,
): AsyncGenerator<ServerEvent> {
  const response = await fetch(url, { headers, signal });
  if (!response.ok || response.body === null) throw new Error(await response.text());
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of response.body) {
    text += decoder.decode(chunk, { stream: true });
    const blocks = text.split("\n\n");
    text = blocks.pop() ?? "";
    for (const block of blocks) {
      const fields = new Map(
        block.split("\n").map((line) => {
          const colon = line.indexOf(":");
          return [line.slice(0, colon), line.slice(colon + 2)] as const;
        }),
      );
      const event = fields.get("event");
      if (event !== undefined) {
        yield { event, id: fields.get("id") ?? "", data: JSON.parse(fields.get("data") ?? "null") };
      }
    }
  }
}
