/** Turns a watch into an endless response body that is produced at the client's pace. */

import type { Cancel } from "#base/clock.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { ReplicaEvent, Watch, WatchEvent } from "#core/contracts/requests/watch.ts";
import { SMALL_RESPONSE_BYTES } from "../response/answers.ts";
import type { ResponseMemory } from "../response/response-memory.ts";

/** Live events are shared, but a watcher that catches up has its own copy of what it waits with. */
const WAITING_BYTES_MAX = 256 * 1024;
/** The text around a key and its value. */
const CHANGE_BYTES = 80;

export interface WatchStreamOptions<Event> {
  readonly request: Request;
  /** Its scheduler paces the stream: a write may wake thousands, and a fast reader never waits. */
  readonly clock: ProcessClock;
  /** If it has no room for a large chunk, the stream ends, and the client resumes it. */
  readonly memory: ResponseMemory;
  readonly bytesOf: (events: readonly Event[]) => Uint8Array;
  /** What to send first, and then periodically, to show that the stream is alive. */
  readonly keepAlive: { readonly first: string; readonly later: string; readonly everyMs: number };
  /** Called at least once, however the stream ends. */
  readonly ended?: () => void;
}

const encoder = new TextEncoder();

export function streamOf<Event extends WatchEvent | ReplicaEvent>(
  watching: Watch<Event>,
  { request, clock, memory, bytesOf, keepAlive, ended }: WatchStreamOptions<Event>,
): ReadableStream<Uint8Array> {
  const { signal } = request;
  let stopKeepAlive: Cancel | undefined;
  let isLive = false;
  let isPulling = false;
  const end = () => {
    stopKeepAlive?.();
    watching.close();
    ended?.();
  };

  /** Resolves to undefined if the stream must end. */
  async function nextChunk(): Promise<Uint8Array | undefined> {
    const events = await watching.next();
    if (events.length === 0) return undefined;
    const bytes = sizeOf(events);
    const marker = events.findLast(({ type }) => type !== "changes");
    const mayWait = bytes <= WAITING_BYTES_MAX || (isLive && marker === undefined);
    if (marker !== undefined) isLive = marker.type === "caught-up";
    const isLarge = bytes > SMALL_RESPONSE_BYTES;
    if (isLarge && !(await memory.reserveChunk(request, bytes, mayWait))) return undefined;
    // The scheduler has just admitted the scan that found a chunk that may not wait.
    while (mayWait) {
      const later = Promise.withResolvers<void>();
      if (clock.scheduler.admits(later.resolve)) break;
      await later.promise;
    }
    return bytesOf(events);
  }

  signal.addEventListener("abort", end);
  return new ReadableStream<Uint8Array>(
    {
      start(controller) {
        controller.enqueue(encoder.encode(keepAlive.first));
        stopKeepAlive = clock.every(keepAlive.everyMs, () => {
          const isIdle = isPulling && controller.desiredSize === 0;
          if (isIdle) controller.enqueue(encoder.encode(keepAlive.later));
        });
        // The client may have disconnected while its request was being read.
        if (signal.aborted) end();
      },
      async pull(controller) {
        memory.releaseChunk(request);
        isPulling = true;
        const chunk = await nextChunk();
        isPulling = false;
        if (chunk !== undefined) return controller.enqueue(chunk);
        end();
        controller.close();
      },
      cancel: end,
    },
    // Without a queue, the runtime pulls only when the OS has taken the previous chunk.
    { highWaterMark: 0 },
  );
}

/** An estimate of the encoded size. */
function sizeOf(events: readonly (WatchEvent | ReplicaEvent)[]): number {
  let bytes = 0;
  for (const event of events) {
    if (event.type !== "changes") continue;
    for (const { key, value = "" } of event.entries)
      bytes += CHANGE_BYTES + key.length + value.length;
  }
  return bytes;
}
