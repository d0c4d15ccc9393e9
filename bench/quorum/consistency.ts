/** The consistency check: do the followers hold the same data as the leader? */
import { countDifferences } from "#tools/cli/check/compare.ts";
import type { Consistency, Lab } from "../cluster/lab.ts";
import { BenchError } from "../runner/bench-error.ts";
import { type Lag, quorumRows, type Results } from "./results.ts";

/** The checks that followed the runs of one quorum. */
export interface ConsistencyRow {
  readonly quorum: number;
  readonly runs: number;
  readonly failures: number;
  /** One entry for each run after which all nodes could be read. */
  readonly lags: readonly Lag[];
  /** Runs after which all followers matched the leader immediately. */
  readonly matchedImmediately: number;
  /** Runs after which all followers matched the leader once they had time to catch up. */
  readonly matchedEventually: number;
}

/**
 * Compares the nodes without waiting for replication. Returns undefined if a node cannot be read: a
 * follower that is recovering refuses `/dump`, and that must not end the benchmark.
 */
export async function measureLag(lab: Lab): Promise<Lag | undefined> {
  const startedAt = performance.now();
  try {
    const behind = differingKeys(await lab.compare());
    const checkMs = performance.now() - startedAt;
    return { followers: behind.length, keys: Math.max(0, ...behind), checkMs };
  } catch (error) {
    if (error instanceof BenchError) return undefined;
    throw error;
  }
}

/** One row per measured quorum of the main series. */
export function consistencyRows(results: Results): ConsistencyRow[] {
  return quorumRows(results, "quorum").map(({ quorum, failures }) => {
    const runs = results.runs.filter((run) => run.series === "quorum" && run.quorum === quorum);
    const lags = runs.flatMap((run) => run.lag ?? []);
    return {
      quorum,
      runs: runs.length,
      failures,
      lags,
      matchedImmediately: lags.filter((lag) => lag.followers === 0).length,
      matchedEventually: runs.filter((run) => run.equal).length,
    };
  });
}

/** For each follower that differs from the leader, the number of keys in which it differs. */
export function differingKeys({ followers }: Consistency): number[] {
  return followers.map(({ differences }) => countDifferences(differences)).filter(Boolean);
}

/** Whether the final check found a follower that differs from the leader. */
export function hasMismatch({ consistency }: Results): boolean {
  return consistency !== undefined && differingKeys(consistency).length > 0;
}
