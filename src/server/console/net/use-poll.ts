/** Keeps a component's copy of a JSON resource up to date. */
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { useLive } from "../shell/contexts.ts";
import { ask } from "./browser.ts";
import { failureNote, type Note } from "./requests.ts";

interface Result<Body> {
  readonly path: string;
  /** The last successful response for this path. It stays while later requests fail. */
  readonly data: Body | undefined;
  /** Set if the last response was a failure. */
  readonly failure: Note | undefined;
}

/**
 * Fetches `path` at once, and again one interval after each response while the console is live.
 * An undefined path fetches nothing, and an infinite interval fetches once. `refresh` fetches now,
 * even while updates are paused.
 */
export function usePoll<Body>(path: string | undefined, intervalMs = 1_000) {
  const { running, onUnauthenticated } = useLive();
  const [result, setResult] = useState<Result<Body>>();
  const requests = useRef({ sent: 0, shown: 0, path: "" }).current;

  const refresh = useCallback(async () => {
    if (path === undefined) return;
    requests.path = path;
    const number = ++requests.sent;
    const reply = await ask({ path });
    if (reply.status === 401) onUnauthenticated();
    // Responses can arrive out of order.
    if (number < requests.shown || path !== requests.path) return;
    requests.shown = number;
    setResult((last) =>
      reply.ok
        ? { path, data: reply.body as Body, failure: undefined }
        : { path, data: last?.path === path ? last.data : undefined, failure: failureNote(reply) },
    );
  }, [path, requests, onUnauthenticated]);

  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let repeats = running && Number.isFinite(intervalMs);
    const poll = async () => {
      await refresh();
      if (repeats) timer = setTimeout(() => void poll(), intervalMs);
    };
    if (repeats || path !== requests.path) void poll();
    return () => {
      repeats = false;
      clearTimeout(timer);
    };
  }, [path, refresh, requests, running, intervalMs]);

  const current = result?.path === path ? result : undefined;
  return { data: current?.data, failure: current?.failure, refresh };
}
