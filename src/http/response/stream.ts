/** Streams large JSON objects in chunks, so that the whole store is never one string in memory. */
import { NO_STORE } from "./answers.ts";

/** The approximate length of one chunk. */
const CHUNK_TEXT = 64 * 1024;

const encoder = new TextEncoder();

/**
 * Streams `head`, the comma-separated `members` (each `"name":value`), and `tail`. The first chunk
 * is built synchronously, so an early error from the source can still become an error response. The
 * iteration ends if the client disconnects.
 */
export function streamMembers(head: string, members: Iterable<string>, tail: string): Response {
  const iterator = members[Symbol.iterator]();
  let separator = "";
  let done = false;

  function nextChunk(start: string): Uint8Array {
    let text = start;
    while (text.length < CHUNK_TEXT) {
      const member = iterator.next();
      if (member.done === true) {
        done = true;
        text += tail;
        break;
      }
      text += separator + member.value;
      separator = ",";
    }
    return encoder.encode(text);
  }

  const first = nextChunk(head);
  const headers = { "content-type": "application/json", "cache-control": NO_STORE };
  if (done) return new Response(first, { headers });
  let waiting: Uint8Array | undefined = first;
  const body = new ReadableStream<Uint8Array>({
    async pull(controller) {
      // Without this, a fast reader would block all other requests until it had everything.
      if (waiting === undefined) await yieldToEventLoop();
      if (done) return;
      const chunk = waiting ?? nextChunk("");
      waiting = undefined;
      controller.enqueue(chunk);
      if (done) controller.close();
    },
    cancel() {
      done = true;
      iterator.return?.();
    },
  });
  return new Response(body, { headers });
}

/** Resolves after other pending requests have had a turn. Use it between the steps of long work. */
export function yieldToEventLoop(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
