/**
 * Decides whether a state still has the writes that a resuming watcher has seen. It may lack them
 * if it was put back from a copy, or has lost its last writes in a power failure.
 */
import { INJECTED_BUG } from "../contracts/injected-bug.ts";
import type { EndedEpoch } from "../contracts/protocol/group-record.ts";
import type { ResumeToken } from "./token.ts";

/** `later` means that the token is from a later epoch, which this node may just not know yet. */
export type Standing = "kept" | "lost" | "later";

export interface ResumedState {
  readonly epoch: number;
  readonly history?: readonly EndedEpoch[];
  readonly committed: number;
  /** Whether the group has no other member, which could be ahead of this one. */
  readonly isAlone?: boolean;
}

export function standingOf({ epoch, sequence }: ResumeToken, state: ResumedState): Standing {
  const { history = [], committed, isAlone } = state;
  if (INJECTED_BUG === "position-reused") return "kept";
  if (epoch === undefined || epoch === state.epoch) {
    // A single node names its epoch in all tokens, so one without an epoch precedes its start.
    const last = epoch === undefined ? (history.at(-1)?.last ?? committed) : committed;
    return isAlone && sequence > last ? "lost" : "kept";
  }
  if (epoch > state.epoch) return isAlone ? "lost" : "later";
  const since = history.filter((ended) => ended.epoch >= epoch);
  const isKept = since[0]?.epoch === epoch && since.every(({ last }) => sequence <= last);
  return isKept ? "kept" : "lost";
}
