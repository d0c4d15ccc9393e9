/** Computes a watcher's final state. */
import type { WatchEvent } from "#core/contracts/requests/watch.ts";

/** The keys that a watcher holds after applying these events. */
export function heldAfter(events: readonly WatchEvent[]): Map<string, string> {
  const held = new Map<string, string>();
  for (const event of events) {
    if (event.type === "reset") held.clear();
    if (event.type !== "changes") continue;
    for (const { key, value } of event.entries) {
      if (value === undefined) held.delete(key);
      else held.set(key, String(value));
    }
  }
  return new Map([...held].sort());
}
