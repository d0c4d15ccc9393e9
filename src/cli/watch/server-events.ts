/** Server-sent events, as `GET /watch` writes them: one line of data each. */

export interface ServerEvent {
  readonly name: string;
  /** Undefined for `catching-up`, which does not move the position. */
  readonly id: string | undefined;
  readonly data: string;
}

/**
 * How long a stream may be silent: a node gives a sign of life every 10 s, so that one which hangs
 * is told from one that has nothing to say.
 */
const SILENCE_MS_MAX = 30_000;

/** The events until the stream ends, breaks, or is silent for too long. */
export async function* readEvents(
  stream: ReadableStream<Uint8Array>,
): AsyncGenerator<ServerEvent, void> {
  const reader = stream.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  try {
    for (;;) {
      const value = await inTime(reader.read());
      if (value === undefined) return;
      const blocks = (rest + decoder.decode(value, { stream: true })).split("\n\n");
      rest = blocks.pop() ?? "";
      for (const block of blocks) {
        const event = parseEvent(block);
        if (event !== undefined) yield event;
      }
    }
  } finally {
    // What has broken can't be ended, and need not be.
    reader.cancel().catch(() => {});
  }
}

/** Undefined for a comment, which is only a sign of life. */
function parseEvent(block: string): ServerEvent | undefined {
  const fields = new Map(
    block.split("\n").map((line) => {
      const colon = line.indexOf(": ");
      return [line.slice(0, colon), line.slice(colon + 2)] as const;
    }),
  );
  const [name, id, data] = [fields.get("event"), fields.get("id"), fields.get("data")];
  if (name === undefined || data === undefined) return undefined;
  return { name, id, data };
}

/** Undefined where nothing more comes. */
async function inTime(
  reading: Promise<{ readonly value?: Uint8Array | undefined }>,
): Promise<Uint8Array | undefined> {
  const { promise: late, resolve } = Promise.withResolvers<undefined>();
  const timer = setTimeout(resolve, SILENCE_MS_MAX, undefined);
  const read = reading.then(({ value }) => value).catch(() => undefined);
  const value = await Promise.race([read, late]);
  clearTimeout(timer);
  return value;
}
