/** A run on partitioned clusters with varying settings. */

import { tmpdir } from "node:os";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { FAST_ROOT } from "../../../support/runner/temporary-directory.ts";
import { FillableDisk } from "../fillable-disk.ts";
import { type Run, runRounds, type Verdict } from "../run.ts";
import type { Scenario } from "../tortured.ts";
import type { Settings } from "./cluster-nodes.ts";
import { scenarioOf } from "./faults.ts";
import { drawPlans } from "./plan.ts";
import type { Fixture } from "./round-context.ts";
import { ClusterTally } from "./tally.ts";
import { TorturedCluster, type TorturedClusterOptions } from "./tortured-cluster.ts";

const ROUNDS_PER_CLUSTER_MAX = 20;
/** The minimum number of clusters, given enough rounds. */
const CLUSTERS_MIN = 4;

export function torturePartitioned(run: Run): Promise<Verdict> {
  const { seed } = run;
  const fillable = FillableDisk.isPossible(run.onSkipped);
  const drawDurable = drawPlans(createSeededRandom(seed), { fillable, durable: true });
  const drawInMemory = drawPlans(createSeededRandom(seed + 1), { fillable: false, durable: false });
  return tortureClusters(run, {
    draw: ({ durable }) => scenarioOf(durable ? drawDurable() : drawInMemory()),
    equip: ({ durable }) => ({ disk: fillable && durable ? FillableDisk.mount() : undefined }),
  });
}

export function tortureClusters(
  run: Run,
  kind: {
    /** Returns the next round for a cluster with these settings. */
    draw(settings: Settings): Scenario<Fixture>;
    /** Provides what a new cluster with these settings runs on. */
    equip(settings: Settings): Pick<TorturedClusterOptions, "disk" | "places">;
  },
): Promise<Verdict> {
  const tally = new ClusterTally();
  return runRounds(run, {
    tally,
    roundsEach: Math.min(ROUNDS_PER_CLUSTER_MAX, Math.ceil(run.rounds / CLUSTERS_MIN)),
    // Every third cluster uses a real disk. The others use fast storage, to cover more in the time.
    rootOf: (number) => (number % 3 === 2 ? tmpdir() : FAST_ROOT),
    create({ number, directory, random }) {
      // Forwarded writes must outlive a network fault's failover, to be retried after it.
      const settings = settingsOf(number, run.network ? "6s" : undefined);
      return new TorturedCluster({ directory, random, tally, settings, ...kind.equip(settings) });
    },
    draw: (number) => kind.draw(settingsOf(number)),
  });
}

/** Varies the settings: usually the default quorum, sometimes all replicas, sometimes no disks. */
function settingsOf(number: number, timeout = "2s"): Settings {
  const copies = [
    { partitions: 16, replicas: 3, writeQuorum: 2 },
    { partitions: 8, replicas: 3, writeQuorum: 3 },
    { partitions: 32, replicas: 3, writeQuorum: 2 },
    { partitions: 16, replicas: 3, writeQuorum: 2, durable: false },
    { partitions: 16, replicas: 2, writeQuorum: 2 },
  ] as const;
  const slow = number % 2 === 1;
  const more = slow ? { MIN_DELAY: "0.1ms", MAX_DELAY: "3ms", REBALANCE_RATE: "1MiB" } : {};
  return {
    durable: true,
    ...(copies[number % copies.length] as (typeof copies)[number]),
    ballast: slow,
    env: { REPLICATION_TIMEOUT: timeout, ...more },
  };
}
