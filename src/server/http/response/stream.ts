/** Streams large JSON objects in chunks, so that the whole store is never one string in memory. */

import type { TimeSlice } from "#base/scheduling/time-slice.ts";
import { holding, jsonText, PLAIN, STREAMED } from "./answers.ts";
import { sized } from "./sizes.ts";

const CHUNK_TEXT = 64 * 1024;

const encoder = new TextEncoder();

/** The text around and for the items of a response. */
export interface MemberFormat<T> {
  readonly head: string;
  readonly member: (item: T) => string;
  readonly tail: string;
}

/**
 * Streams `head`, the comma-separated members (such as `"name":value`) for `items`, and `tail`.
 * Undefined items are skipped. The first chunk is built synchronously, so an early error from the
 * source can still become an error response. The iteration ends if the client disconnects.
 */
export function streamMembers<T>(
  items: Iterable<T | undefined>,
  { head, member, tail }: MemberFormat<T>,
  slice: TimeSlice,
): Response {
  const iterator = items[Symbol.iterator]();
  let separator = "";
  let done = false;

  function nextText(start: string): string {
    let text = start;
    do {
      const item = iterator.next();
      if (item.done === true) {
        done = true;
        return text + tail;
      }
      if (item.value === undefined) continue;
      text += separator + member(item.value);
      separator = ",";
    } while (text.length < CHUNK_TEXT && !slice.over);
    return text;
  }

  function stop(): void {
    done = true;
    iterator.return?.();
  }

  const first = nextText(head);
  if (done) return jsonText(first);
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => controller.enqueue(encoder.encode(first)),
    async pull(controller) {
      let text = "";
      while (text === "") {
        // Without this, a fast reader would block all other requests until it had everything.
        await slice.next().catch(stop);
        if (done) return;
        text = nextText("");
      }
      controller.enqueue(encoder.encode(text));
      sized(response, text);
      if (done) controller.close();
    },
    cancel: stop,
  });
  const response: Response = sized(new Response(body, PLAIN), first);
  return holding(STREAMED, response);
}
