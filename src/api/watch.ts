/** What somebody who watches a group is told. */
import type { ReadEntry } from "../entries/sealed-value.ts";

/**
 * A watch starts in a gap, and `catching-up` opens each later one. Outside gaps, a watcher that has
 * applied whole events holds a state that the group had; in a cluster, that each partition had.
 */
export type WatchEvent =
  /** Writes may be skipped or merged until `caught-up`. It does not move the position. */
  | { readonly type: "catching-up"; readonly token?: undefined }
  /** What came before may lack removals: the whole state follows. */
  | { readonly type: "reset"; readonly token: string }
  /** All that was committed up to here has been told. */
  | { readonly type: "caught-up"; readonly token: string }
  /** One write; of a removed key the value is undefined. Several entries were written together. */
  | {
      readonly type: "changes";
      readonly token: string;
      readonly entries: readonly ReadEntry[];
    };

/** In the place of a token: only what changes from now on. */
export const NOW = "now";

/** In the place of a position: the whole state comes first. */
export const ALL = "all";

export interface WatchOptions {
  /** The keys that begin so. */
  readonly prefix: string;
  /** Only the key that is the prefix; what is committed there comes first. */
  readonly exact?: boolean;
  /**
   * The token of the last event that was taken in, or NOW; undefined: the whole state comes first.
   */
  readonly after: string | undefined;
  /** Refuse the watch, or end it, when this node is cut off from the group's writes. */
  readonly requireLeader?: boolean;
  /** How many watches its reader has, of one group each: they share what may wait for him. */
  readonly watches?: number;
}

/** One who watches. */
export interface Watch {
  /** Resolves with the next events, at least one; with none where the watch has ended. */
  next(): Promise<readonly WatchEvent[]>;
  /** Ends it. */
  close(): void;
}

/** What a worker is told who watches copies of another one. */
export type ReplicaEvent = { readonly partition: number } & (
  | {
      /**
       * Opens a gap that `caught-up` closes, at the start and whenever the copy has to catch up
       * again. Older workers ignore a repeated `begins`, but restart the watch at an unknown type.
       */
      readonly type: "begins";
      /** Positions in the partition count for this life of it alone. */
      readonly life: string;
    }
  /** This worker can't tell of the partition, or no longer. */
  | { readonly type: "gone" }
  /** Nor can it, since it may have forgotten removals that the watcher has not heard of. */
  | { readonly type: "forgotten" }
  /** As WatchEvent, with the sequence up to which everything has been told. */
  | { readonly type: "caught-up"; readonly position: number }
  | {
      readonly type: "changes";
      readonly position: number;
      readonly entries: readonly ReadEntry[];
    }
);

export interface ReplicasWatchOptions
  extends Pick<WatchOptions, "prefix" | "exact" | "requireLeader"> {
  /** By partition. */
  readonly after: ReadonlyMap<number, ReplicaStart>;
}

/** The position behind which a watcher goes on, or else what he begins with. */
export type ReplicaStart = number | typeof ALL | typeof NOW;

/** Watches many partitions at one worker. */
export interface ReplicasWatch {
  /** As Watch.next: none where the watch has ended or broken; never rejects. */
  next(): Promise<readonly ReplicaEvent[]>;
  close(): void;
}
