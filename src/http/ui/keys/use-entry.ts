/** Keeps the open key up to date. */
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { type Read, readKey } from "./entry.ts";
import { usePlace } from "./place.ts";
import { Refresher } from "./refresher.ts";

/**
 * Returns the last read, whose entry stays while later reads fail, and a function that reads again.
 * `written` is the version of the user's own write, which a follower must not be behind.
 */
export function useEntry(
  key: string,
  written: string | undefined,
): [Read | undefined, (written: string | undefined) => Promise<void>] {
  const { ask, reads, level, changes, isLive } = usePlace();
  const [read, setRead] = useState<Read>();
  const atLeast = useRef(written);
  const refresher = useMemo(() => {
    async function run(signal: AbortSignal): Promise<void> {
      const version = level === "local" ? atLeast.current : undefined;
      const query = version === undefined ? `level=${level}` : `atleast=${version}`;
      const { reply, entry } = await readKey(ask, reads, key, query);
      if (signal.aborted) return;
      atLeast.current = undefined;
      setRead((last) => ({ reply, entry: entry === undefined ? last?.entry : entry }));
      if (reply.status === 0 || reply.status >= 500) made.soon();
    }
    const restMs = (tookMs: number) => Math.min(3_000, Math.max(300, 3 * tookMs));
    const made = new Refresher({ run, restMs, isLive });
    return made;
  }, [ask, key, reads, level, isLive]);

  useLayoutEffect(() => {
    void refresher.now();
    const unsubscribe = changes.subscribe((changed) => {
      if (changed === undefined || changed === key) refresher.soon();
    });
    return () => {
      unsubscribe();
      refresher.stop();
    };
  }, [refresher, changes, key]);

  const reload = (version: string | undefined) => {
    atLeast.current = version;
    return refresher.now();
  };
  return [read, reload];
}
