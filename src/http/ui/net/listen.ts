/** Receives server-sent events from the node that served the page. */

import type { Listen } from "./event-stream.ts";

/** The retry delay for a rejected stream. The browser itself only reconnects a broken one. */
const RETRY_MS = 3_000;

export const listen: Listen = (path, types, { onEvent, onState }) => {
  let source: EventSource;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const begin = () => {
    source = new EventSource(path);
    source.addEventListener("open", () => onState(true));
    source.addEventListener("error", () => {
      onState(false);
      if (source.readyState === EventSource.CLOSED) timer = setTimeout(begin, RETRY_MS);
    });
    for (const type of types) {
      source.addEventListener(type, ({ data, lastEventId }: MessageEvent<string>) =>
        onEvent({ type, id: lastEventId, data }),
      );
    }
  };
  begin();
  return () => {
    clearTimeout(timer);
    source.close();
  };
};
