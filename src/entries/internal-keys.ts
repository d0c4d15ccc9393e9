/**
 * Keys that a group uses internally. They are replicated like any other, but clients can't address
 * them, and listings, counts and digests exclude them.
 */
import { QUORUM_KEY } from "./quorum-entry.ts";

/** The prefix of every internal key except the quorum's, which is empty. Clients can't use it. */
export const INTERNAL_PREFIX = "\u0000kvnode\u0000";

/** Sorts after the internal keys that are in use, and before the client keys that follow them. */
export const LAST_INTERNAL_KEY = `${INTERNAL_PREFIX}\u{10ffff}`;

export function isInternal(key: string): boolean {
  // An ordinary key costs one comparison. For the empty key, `charCodeAt` returns NaN.
  return !(key.charCodeAt(0) > 0) && (key === QUORUM_KEY || key.startsWith(INTERNAL_PREFIX));
}
