/**
 * Predicts the loss when the leader and some followers fail at once under a steady write rate. The
 * model has only network delay: each write reaches each follower after an independent, uniformly
 * distributed time, and writes in flight are lost with the leader.
 */

export interface LossModel {
  readonly followers: number;
  readonly writesPerSecond: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

/** The guarantee: no acknowledged write is lost if at most `quorum` nodes are lost. */
export function isGuaranteed(quorum: number, nodesLost: number): boolean {
  return nodesLost <= quorum;
}

/**
 * The expected number of acknowledged writes that no surviving node holds, if the leader and
 * `nodesLost` − 1 of n followers are lost.
 *
 * Suppose each follower has a write with probability F. Then C(lost, k) · F^k · (1 − F)^(n − k) is
 * the probability that exactly k followers have it and all of them are lost. It was acknowledged if
 * k ≥ quorum. F rises linearly from 0 to 1 over the spread of the delay, so integrating over a
 * write's age gives spread · C(lost, k) / C(n, k) / (n + 1) for each k. Quorum 0 also loses all
 * writes younger than the shortest delay. The loss is the sum times the write rate.
 */
export function expectedLoss(model: LossModel, quorum: number, nodesLost: number): number {
  if (isGuaranteed(quorum, nodesLost)) return 0;
  const { followers, minDelayMs, maxDelayMs, writesPerSecond } = model;
  const followersLost = nodesLost - 1;
  let windowMs = quorum === 0 ? minDelayMs : 0;
  for (let arrived = quorum; arrived <= followersLost; arrived++) {
    const share = choose(followersLost, arrived) / choose(followers, arrived);
    windowMs += ((maxDelayMs - minDelayMs) * share) / (followers + 1);
  }
  return (writesPerSecond * windowMs) / 1000;
}

function choose(of: number, taken: number): number {
  let ways = 1;
  for (let each = 1; each <= taken; each++) ways = (ways * (of - taken + each)) / each;
  return ways;
}
