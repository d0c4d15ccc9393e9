/** The failover cases: a worker of a cluster, and the leader of a single group. */
import { DEFAULT_HEARTBEATS, FOUR_WORKERS, type Heartbeats } from "./cluster.ts";
import type { FailoverCase } from "./failover.ts";

const SHORT_HEARTBEATS: Heartbeats = { intervalMs: 250, timeoutMs: 1000, checkMs: 100 };
const SHORT_BOUND_MS = 1_500;
/** Time for the election after the controller has detected the failure. */
const ELECTION_MS = 1_000;

const CLUSTER = { ...FOUR_WORKERS, pauseMs: 25 };
/** The leader and three of its five followers must acknowledge a write. */
const GROUP = { workers: 6, partitions: 1, replicas: 6, writeQuorum: 4, pauseMs: 5 };

/** How many kills to measure with default heartbeats and with fast ones. */
type Rounds = Record<"rounds" | "shortRounds", number>;

export function clusterCases(extent: Rounds): FailoverCase[] {
  return bothHeartbeats("a worker is killed", CLUSTER, extent);
}

export function groupCases(extent: Record<"groupRounds" | "groupShortRounds", number>) {
  const { groupRounds: rounds, groupShortRounds: shortRounds } = extent;
  return bothHeartbeats("the leader of a single group is killed", GROUP, { rounds, shortRounds });
}

function bothHeartbeats(what: string, shape: typeof CLUSTER, extent: Rounds): FailoverCase[] {
  const { timeoutMs, checkMs } = DEFAULT_HEARTBEATS;
  const toCase = (heartbeats: Heartbeats, boundMs: number, rounds: number) => {
    return { ...shape, name: `${what}, ${describe(heartbeats)}`, heartbeats, boundMs, rounds };
  };
  return [
    toCase(DEFAULT_HEARTBEATS, timeoutMs + checkMs + ELECTION_MS, extent.rounds),
    toCase(SHORT_HEARTBEATS, SHORT_BOUND_MS, extent.shortRounds),
  ].filter(({ rounds }) => rounds > 0);
}

/** `1s/6s/2s`: interval, timeout, check. */
function describe({ intervalMs, timeoutMs, checkMs }: Heartbeats): string {
  return [intervalMs, timeoutMs, checkMs].map(short).join("/");
}

function short(ms: number): string {
  return ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`;
}
