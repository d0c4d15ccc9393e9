/** The events and options of watches. */
import type { ReadEntry } from "../../entries/formats/reading.ts";
import type { Mark } from "../api/changes.ts";

/**
 * An event of a watch. While a watch is catching up (a *gap*), changes may be skipped or merged. A
 * watch starts in a gap, and `catching-up` opens each later gap. Outside gaps, a watcher that
 * applies each event whole always holds a state that the group once had. In a partitioned cluster,
 * that is true per partition.
 */
export type WatchEvent =
  /**
   * Writes may be skipped or merged until `caught-up`. This event does not move the watcher's
   * position.
   */
  | { readonly type: "catching-up"; readonly token?: undefined }
  /** Earlier events may have missed deletes. Discard them; the full state follows. */
  | { readonly type: "reset"; readonly token: string }
  /** Every write committed up to this position has been sent. */
  | { readonly type: "caught-up"; readonly token: string }
  /** One write. A deleted key's value is undefined. Multiple entries form one batch. */
  | {
      readonly type: "changes";
      readonly token: string;
      readonly entries: readonly ReadEntry[];
      /** The partition of the write. Set only in a partitioned cluster. */
      readonly partition?: number | undefined;
    };

/** A special token that requests only future changes. */
export const NOW = "now";

/** A special position that requests the full state first. */
export const ALL = "all";

export interface WatchOptions {
  /** Only keys with this stored prefix are watched. EVERY_DATABASE watches all keys. */
  readonly prefix: string;
  /** Watch only the key that equals the prefix, starting with its committed value. */
  readonly exact?: boolean;
  /** The token of the last event received, or NOW. If undefined, the full state comes first. */
  readonly after: string | undefined;
  /** Refuse the watch, or end it, when this node is cut off from the group's writes. */
  readonly requireLeader?: boolean;
  /** How many watches the reader has, one per group. All of them share one buffer limit. */
  readonly watches?: number;
  /**
   * Set if clients wait until the watch has caught up. Its scan is then not throttled as background
   * work.
   */
  readonly isUrgent?: boolean;
  /**
   * Set for a backup that follows. It may hold more unread events, and gets the chunks of a large
   * string like members. While it is live, its events have no token, and a large flush is one entry
   * of FLUSH_KEY that lists the databases, instead of a gap with all the deletes.
   */
  readonly follows?: boolean;
}

export interface Watch<Event = WatchEvent> {
  /** Resolves with at least one event, or with an empty array when the watch has ended. */
  next(): Promise<readonly Event[]>;
  close(): void;
}

/** The watch that a backup is made from. */
export interface BackupStream {
  readonly watch: Watch;
  /** Registers a listener that is called whenever data that the watch is waiting for arrives. */
  readonly onProgress?: (listener: () => void) => void;
}

export interface ChangesOptions {
  /** The last mark that the reader has. Without one, a base comes first. */
  readonly after: Pick<Mark, "at" | "position"> | undefined;
  /** Returns the lines of an entry, each with its line break. */
  linesOf(entry: ReadEntry): string;
  /** Divides the sizes of all buffers, so that a simulated run can fill them. */
  readonly shrink?: number;
}

/** The text that api/changes.ts describes. */
export interface ChangeLines {
  /** Resolves with whole lines, or with undefined once the node no longer leads. */
  next(): Promise<string | undefined>;
  close(): void;
}

/** An event that a worker receives when it watches another worker's replicas. */
export type ReplicaEvent = { readonly partition: number } & (
  | {
      /**
       * Opens a gap, in which changes may be skipped or merged until `caught-up`. Sent at the
       * start, and whenever the replica has to catch up again. A long scan that finds no key
       * repeats the event.
       */
      readonly type: "begins";
      /** The partition's group ID. A position is valid only with the same ID. */
      readonly life: string;
    }
  /** This worker can't serve the partition, or no longer can. */
  | { readonly type: "gone" }
  /**
   * This worker can't serve the partition, because it may have dropped tombstones that the watcher
   * needs.
   */
  | { readonly type: "forgotten" }
  /**
   * Like the events of WatchEvent. `position` is the sequence number up to which all changes have
   * been sent.
   */
  | { readonly type: "caught-up"; readonly position: number }
  | {
      readonly type: "changes";
      readonly position: number;
      readonly entries: readonly ReadEntry[];
    }
);

export interface ReplicasWatchOptions
  extends Pick<WatchOptions, "prefix" | "exact" | "requireLeader"> {
  /** The starting point in each partition. */
  readonly after: ReadonlyMap<number, ReplicaStart>;
  /** Called when another part of a large event has arrived from the other worker. */
  readonly transferring?: () => void;
}

/** The position after which a watch resumes, or ALL or NOW for a new watch. */
export type ReplicaStart = number | typeof ALL | typeof NOW;

/** A watch of several partitions on one worker. A failure ends the watch; `next` never rejects. */
export type ReplicasWatch = Watch<ReplicaEvent>;
