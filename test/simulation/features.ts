/**
 * The node features that faults depend on. A fault is never injected if a feature that it needs is
 * disabled here.
 */
export const FEATURES = {
  /** A node stores its record and entries, and recovers from them after a restart. */
  disk: true,
  /** Followers can be promoted, a returning leader steps down, and an empty group recovers. */
  election: true,
  /** A quorum change is a replicated entry that is committed like any other. */
  quorumEntry: true,
};

export type Feature = keyof typeof FEATURES;
