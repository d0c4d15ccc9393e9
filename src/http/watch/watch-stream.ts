/** Turns a watch into an endless response body that is produced at the client's pace. */
import { systemClock } from "../../base/clock.ts";
import { Scheduler } from "../../base/scheduler.ts";

interface Watching<Event> {
  /** Resolves with an empty array when the watch has ended. */
  next(): Promise<readonly Event[]>;
  close(): void;
}

export interface WatchStreamOptions<Event> {
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  readonly bytesOf: (events: readonly Event[]) => Uint8Array;
  /** What to send first, and then periodically, to show that the stream is alive. */
  readonly keepAlive: { readonly first: string; readonly later: string; readonly everyMs: number };
  /** Called at least once, however the stream ends. */
  readonly ended?: () => void;
}

const encoder = new TextEncoder();
/** One write may wake thousands of watchers, and a fast reader never has to wait. */
const scheduler = Scheduler.of(systemClock);

export function streamOf<Event>(
  watching: Watching<Event>,
  { signal, bytesOf, keepAlive, ended }: WatchStreamOptions<Event>,
): ReadableStream<Uint8Array> {
  let timer: NodeJS.Timeout | undefined;
  const end = () => {
    clearInterval(timer);
    watching.close();
    ended?.();
  };
  signal.addEventListener("abort", end);
  return new ReadableStream<Uint8Array>({
    start(controller) {
      controller.enqueue(encoder.encode(keepAlive.first));
      timer = setInterval(() => {
        if ((controller.desiredSize ?? 0) > 0) controller.enqueue(encoder.encode(keepAlive.later));
      }, keepAlive.everyMs);
      // The client may have disconnected while its request was being read.
      if (signal.aborted) end();
    },
    async pull(controller) {
      const events = await watching.next();
      if (events.length === 0) {
        clearInterval(timer);
        ended?.();
        controller.close();
        return;
      }
      for (;;) {
        const later = Promise.withResolvers<void>();
        if (scheduler.admits(later.resolve)) break;
        await later.promise;
      }
      controller.enqueue(bytesOf(events));
    },
    cancel: end,
  });
}
