/** Reads server-sent events as nodes write them: fields on lines, and an empty line behind each. */

export interface StreamEvent {
  readonly event: string;
  /** Undefined for `catching-up`, which does not move the position. */
  readonly id: string | undefined;
  readonly data: string;
}

const END = "\n\n";

/** Takes pieces of a stream, and gives the events that are whole. */
export class EventReader {
  readonly #decoder = new TextDecoder();
  #rest = "";

  read(piece: Uint8Array): StreamEvent[] {
    // Only the new text is searched: a large value comes in many pieces.
    const from = Math.max(0, this.#rest.length - 1);
    this.#rest += this.#decoder.decode(piece, { stream: true });
    if (!this.#rest.includes(END, from)) return [];
    const blocks = this.#rest.split(END);
    this.#rest = blocks.pop() ?? "";
    return blocks.flatMap(eventOf);
  }
}

/** None for a comment, by which a node says that it is there. */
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
