/** Reads a watch in the background, for tests that drive a virtual clock. */
import type { Watch, WatchEvent } from "#core/contracts/requests/watch.ts";

export interface FollowedWatch {
  readonly events: readonly WatchEvent[];
  readonly ended: boolean;
  /** The last event that opened or closed a gap was `caught-up`. */
  readonly caughtUp: boolean;
}

export function followWatch(watch: Watch): FollowedWatch {
  const followed = { events: [] as WatchEvent[], ended: false, caughtUp: false };
  const read = async () => {
    for (let events = await watch.next(); events.length > 0; events = await watch.next()) {
      for (const event of events) {
        followed.events.push(event);
        if (event.type === "caught-up") followed.caughtUp = true;
        if (event.type === "catching-up") followed.caughtUp = false;
      }
    }
    followed.ended = true;
  };
  void read();
  return followed;
}
