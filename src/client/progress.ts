/** Reads the response of a long request, which has one JSON object per line. */
import { within } from "./event-stream.ts";

export interface ProgressOptions {
  /** The request is aborted if the node sends nothing for this long. */
  readonly silenceMs: number;
  /** Receives the number of keys that have been deleted so far. */
  readonly onProgress?: ((deleted: number) => void) | undefined;
}

/** `ok` is false if `text` is an error, whatever the status is. */
export interface LastLine {
  readonly status: number;
  readonly ok: boolean;
  readonly text: string;
}

const PROGRESS = /^\{"deleted":(\d+)\}$/;

/** Returns the last line, or the whole body of an ordinary response. Throws if it is cut off. */
export async function readProgress(
  response: Response,
  { silenceMs, onProgress }: ProgressOptions,
  connection: AbortController,
): Promise<LastLine> {
  const { status, ok, headers, body } = response;
  if (body === null || !headers.get("content-type")?.startsWith("application/x-ndjson")) {
    return { status, ok, text: await within(silenceMs, response.text(), connection) };
  }
  const stream = body.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  let last: string | undefined;
  for (;;) {
    const { done, value } = await within(silenceMs, stream.read(), connection);
    if (done) break;
    const lines = (rest + decoder.decode(value, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const deleted = PROGRESS.exec(line)?.[1];
      if (deleted === undefined) last = line;
      else onProgress?.(Number(deleted));
    }
  }
  if (last === undefined) throw new Error("The response ended early.");
  return { status, ok: JSON.parse(last).done === true, text: last };
}
