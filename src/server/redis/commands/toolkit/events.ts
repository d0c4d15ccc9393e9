/** The patterns in which commands send keyspace events. Each command names its own. */
import type { EventType, RequestEvents } from "#core/engine/key-events.ts";
import type { View } from "#core/engine/view.ts";

/** Runs after a command that has written keys, which it gets in the order of their first writes. */
export type EventRule = (events: RequestEvents, view: View, key: string, second?: string) => void;

/** For a command whose events depend on what it does, so that it sends them itself. */
export const OWN_EVENTS: EventRule = () => {};

/** Sends the event if the command has written the key. Removing the last member deletes it. */
export function notify(view: View, type: EventType, key: string): void {
  if (!view.events?.changed.has(key)) return;
  view.events.stored(type, key);
  if (!view.has(key)) view.events.add("g del", key);
}

/**
 * Redis sends the events of LTRIM, BITOP and PFMERGE even if they change nothing. An event needs a
 * commit, so these commands then write their key as it is, but only if the event is enabled.
 */
export function needsWrite(view: View, type: EventType): boolean {
  return view.events?.wants(type) ?? false;
}

export function changes(type: EventType): EventRule {
  return (_, view, key) => notify(view, type, key);
}

/** It does not read the key, which would make the next edit copy the string. */
export function edits(type: EventType): EventRule {
  return (events, _, key) => events.stored(type, key);
}

/** An empty result deletes the destination instead. */
export function stores(type: EventType): EventRule {
  return (events, view, key) => {
    if (view.has(key)) events.stored(type, key);
    else if (events.changed.get(key)) events.add("g del", key);
  };
}
