/**
 * Watches many partitions at this worker's own replicas, for whoever watches the whole cluster.
 * Each replica keeps little for a slow watcher (see replication/watching), and only one of them is
 * asked at a time.
 */

import {
  ALL,
  type CopiesWatch,
  type CopiesWatchOptions,
  type CopyEvent,
  type CopyStart,
  type WatchEvent,
} from "../../api/watch.ts";
import { pushAll } from "../../base/arrays.ts";
import type { Clock } from "../../base/clock.ts";
import type { Group } from "../../replication/group.ts";
import type { GroupWatch } from "../../replication/watching/group-watch.ts";
import { formatToken, readToken } from "../../replication/watching/token.ts";
import { EventsToCome } from "./events-to-come.ts";

/** So many events without a value go out together. */
const TOGETHER_MAX = 1_000;
const LOOK_EVERY_MS = 1_000;
/** A replica that hears no primary for so long is behind, and another one should be asked. */
const ALONE_LOOKS_MAX = 5;

export interface OwnCopiesOptions extends CopiesWatchOptions {
  readonly clock: Clock;
  /** This worker's replica, where it is one to read from. */
  readonly groupOf: (partition: number) => Group | undefined;
}

interface Watched {
  readonly group: Group;
  readonly watch: GroupWatch;
  /** How often in a row it was seen without a primary. */
  aloneLooks: number;
}

export class OwnCopies implements CopiesWatch {
  readonly #watched = new Map<number, Watched>();
  /** Partitions that may have something to tell. */
  readonly #woken = new Set<number>();
  #told: CopyEvent[] = [];
  readonly #coming = new EventsToCome<CopyEvent>();
  readonly #stopLooking: () => void;

  constructor(options: OwnCopiesOptions) {
    const { after, clock } = options;
    for (const [partition, start] of after) {
      this.#begin(partition, start, options);
    }
    this.#stopLooking = clock.every(LOOK_EVERY_MS, () => this.#look());
  }

  next(): Promise<readonly CopyEvent[]> {
    return this.#coming.next(() => this.#take());
  }

  close(): void {
    if (this.#coming.close()) {
      this.#stopLooking();
      for (const { watch } of this.#watched.values()) {
        watch.close();
      }
    }
  }

  #begin(
    partition: number,
    start: CopyStart,
    { prefix, exact, groupOf, after: all }: OwnCopiesOptions,
  ): void {
    const group = groupOf(partition);
    if (group === undefined) {
      this.#told.push({ partition, type: "gone" });
      return;
    }
    const life = group.watchedLife;
    const token = typeof start === "number" ? formatToken({ life, sequence: start }) : start;
    const after = token === ALL ? undefined : token;
    const watch = group.watch({ prefix, ...(exact && { exact }), after, watches: all.size });
    watch.woken = () => {
      this.#woken.add(partition);
      this.#coming.wake();
    };
    this.#watched.set(partition, { group, watch, aloneLooks: 0 });
    this.#woken.add(partition);
    this.#told.push({ partition, type: "begins", life });
  }

  /** What the next partition has to tell, with what others say that has no value. */
  #take(): readonly CopyEvent[] {
    const events = this.#told;
    this.#told = [];
    for (const partition of this.#woken) {
      // It comes last from now on, if it has more.
      this.#woken.delete(partition);
      const watch = this.#watched.get(partition)?.watch;
      if (watch === undefined) {
        continue;
      }
      const told = watch.closed ? [] : watch.take();
      const isLost = told.some(({ type }) => type === "reset");
      if (watch.closed || isLost) {
        this.#watched.delete(partition);
        watch.close();
        events.push({ partition, type: isLost ? "forgotten" : "gone" });
        continue;
      }
      if (told.length > 0) {
        this.#woken.add(partition);
        pushAll(
          events,
          told.map((event) => copyEvent(partition, event)),
        );
      }
      if (events.length > TOGETHER_MAX || told.some(({ type }) => type === "changes")) {
        break;
      }
    }
    return events;
  }

  /** Ends the watch of those that can't know what is written. */
  #look(): void {
    for (const watched of this.#watched.values()) {
      const { group, watch } = watched;
      const isLed = (group.leader ?? group.follower.leadership) !== undefined;
      watched.aloneLooks = isLed ? 0 : watched.aloneLooks + 1;
      if (watched.aloneLooks > ALONE_LOOKS_MAX) {
        watch.close();
      }
    }
  }
}

function copyEvent(partition: number, event: WatchEvent): CopyEvent {
  const { sequence: position } = readToken(event.token);
  return event.type === "changes"
    ? { partition, type: "changes", position, entries: event.entries }
    : { partition, type: "caught-up", position };
}
