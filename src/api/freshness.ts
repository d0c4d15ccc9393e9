/** The result of a read barrier, which tells a reader whether the local replica is up to date. */

/**
 * - `fresh`: a local read sees everything that a read at the leader would have seen.
 * - `behind`: this node has a leader but lags behind it, so the read must go to the leader.
 * - `unknown`: this node has no leader, or its leader is too old to answer read barriers.
 */
export type Freshness = "fresh" | "behind" | "unknown";

/** Receives the result of a read barrier. It should read before it returns, and must not throw. */
export type BarrierReader = (freshness: Freshness) => void;
