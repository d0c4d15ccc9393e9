/**
 * Joins the chunks of large strings for reads of one replica. A follower applies batches in any
 * order. Above its watermark, it may therefore have one change to a string but lack an earlier one.
 */
import { headerOf, INCOMPLETE, withChunksJoined } from "../../entries/formats/chunks.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import type { KeyRange } from "../../entries/key-walk.ts";
import type { Replica } from "../../entries/replica.ts";
import type { Shown } from "../follower/own-state.ts";
import { requestTimeoutOf } from "../options.ts";
import type { GroupState } from "./group-state.ts";

/**
 * Returns the entry with its chunks joined, if it is a large string. On a follower, throws
 * INCOMPLETE if the string's metadata or one of its chunks is above the watermark.
 */
export function wholeEntry(entry: Entry, state: GroupState, shown: Shown = state.shown): Entry {
  if (entry.type !== "chunks" || state.leader !== undefined) return withChunksJoined(entry, shown);
  const { shownUpTo } = state.follower.core.view;
  const checked = (found: Entry | undefined) => {
    if (found !== undefined && found.sequence > shownUpTo) throw INCOMPLETE;
    return found;
  };
  // Check the chunks too. If the key was renamed and the rename has not arrived yet, only the
  // chunks show that there were later changes.
  return withChunksJoined(checked(entry) as Entry, { get: (key) => checked(shown.get(key)) });
}

export function* wholeEntries(range: KeyRange, state: GroupState): Generator<Entry> {
  const { shown } = state;
  for (const entry of shown.walk(range)) {
    yield range.values === false ? headerOf(entry) : wholeEntry(entry, state, shown);
  }
}

/**
 * Returns the key's current entry for a dump or local backup of `replica`, and yields while chunks
 * are missing. They never arrive without a leader, or once the node has replaced that replica, so
 * the present ones are then joined as they are.
 */
export function* awaitedEntry(key: string, replica: Replica, state: GroupState) {
  const { clock } = state.options;
  const deadlineMs = clock.nowMs() + requestTimeoutOf(state.options);
  for (; ; yield undefined) {
    const entry = replica.get(key);
    if (entry?.value === undefined) return undefined;
    const isFollowing = state.follower.leadership !== undefined && replica === state.replica;
    if (!isFollowing) return withChunksJoined(entry, replica);
    try {
      return wholeEntry(entry, state, replica);
    } catch (error) {
      if (error !== INCOMPLETE || clock.nowMs() > deadlineMs) throw error;
    }
  }
}
