/** The batch that a request joins, as its view sees it. */

import type { Write } from "../entries/formats/entry.ts";
import type { AbsentKeys } from "./absent-keys.ts";
import type { ByKey } from "./by-key.ts";
import { PendingMembers } from "./collections/pending-members.ts";
import type { SharedInBatch } from "./type-access.ts";
import type { FreeKeys } from "./undeclared-keys.ts";

/** What the earlier requests of a batch have written. */
export interface OpenBatch extends FreeKeys, SharedInBatch {
  readonly writes: ByKey<Write> | undefined;
  /** Whether the key is committed, or written by this batch. */
  passes?(key: string): boolean;
  readonly absentKeys?: AbsentKeys;
  /**
   * `isRunning`: a large flush is still deleting its keys. `allowsEarlyReply`: the flush may reply
   * before that ends.
   */
  readonly sweep?: { readonly isRunning: boolean; readonly allowsEarlyReply: boolean };
  /** Whether the running request must wait before it uses this undeclared key. */
  mustAwait?(key: string): boolean;
}

/**
 * Records that a request has changed state outside the store, such as a Lua variable. Other
 * requests wait for that state as for a key, so that none depends on an uncommitted change.
 */
export interface Trace {
  /** An internal key that stands for the state. Nothing is stored under it. */
  readonly key: string;
  /**
   * The sequence number of the request's batch, or 0 if that batch has no writes or is still open.
   * Undefined while the request runs, and for good if that run is discarded.
   */
  sequence: number | undefined;
}

/** For a view that only reads. */
export function noBatch(): OpenBatch {
  return { writes: undefined, pending: new PendingMembers(0) };
}
