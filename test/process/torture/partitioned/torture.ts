/** A whole run, which takes one partitioned cluster after another through several rounds each. */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSeededRandom } from "../../../../src/base/random.ts";
import { FAST_ROOT } from "../../../support/temporary-directory.ts";
import { FillableDisk } from "../fillable-disk.ts";
import type { TortureOptions } from "../options.ts";
import type { TortureEvents, Verdict } from "../torture.ts";
import type { Settings } from "./cluster-nodes.ts";
import { scheduleOf } from "./faults.ts";
import { drawPlans } from "./plan.ts";
import type { Schedule } from "./round.ts";
import { ClusterTally } from "./tally.ts";
import { TorturedCluster, type TorturedClusterOptions } from "./tortured-cluster.ts";

const ROUNDS_PER_CLUSTER_MAX = 20;
/** The minimum number of clusters, given enough rounds. */
const CLUSTERS_MIN = 4;
/** The distance between the seeds of consecutive clusters. */
const SEED_STEP = 1_000_003;

/** Runs until a round fails, all rounds are complete, or `stop` is aborted. */
export function torturePartitioned(
  options: TortureOptions,
  events: TortureEvents,
  stop: AbortSignal,
): Promise<Verdict> {
  const { seed } = options;
  const probe = FillableDisk.mount();
  const fillable = typeof probe !== "string";
  if (fillable) probe.unmount();
  else events.skipped(`full disks: cannot mount a small file system (${probe})`);
  const drawDurable = drawPlans(createSeededRandom(seed), { fillable, durable: true });
  const drawInMemory = drawPlans(createSeededRandom(seed + 1), { fillable: false, durable: false });
  return tortureClusters(options, {
    events,
    stop,
    tally: new ClusterTally(),
    draw: ({ durable }) => scheduleOf(durable ? drawDurable() : drawInMemory()),
    equip: ({ durable }) => {
      const disk = fillable && durable ? FillableDisk.mount() : undefined;
      return { disk: typeof disk === "string" ? undefined : disk };
    },
  });
}

/** What distinguishes one kind of run from another. */
export interface ClusterRun {
  readonly events: TortureEvents;
  readonly stop: AbortSignal;
  readonly tally: ClusterTally;
  /** Returns the next round for a cluster with these settings. */
  readonly draw: (settings: Settings) => Schedule;
  /** Provides what a new cluster with these settings runs on. */
  readonly equip: (settings: Settings) => Pick<TorturedClusterOptions, "disk" | "places">;
}

/** Runs the rounds on clusters with varying settings. */
export async function tortureClusters(
  { rounds, seed }: TortureOptions,
  { events, stop, tally, draw, equip }: ClusterRun,
): Promise<Verdict> {
  const perCluster = Math.min(ROUNDS_PER_CLUSTER_MAX, Math.ceil(rounds / CLUSTERS_MIN));
  const shouldContinue = () => tally.rounds < rounds && !stop.aborted;

  const runRounds = async (cluster: TorturedCluster): Promise<readonly string[]> => {
    let description = "starting a cluster";
    const report = (violations: readonly string[]) =>
      violations.map((each) => `${description}: ${each}`);
    try {
      await cluster.start();
      for (let left = perCluster; left > 0 && shouldContinue(); left--) {
        const schedule = draw(cluster.nodes.settings);
        description = `${cluster.description}: ${schedule.description}`;
        events.round(tally.rounds, description);
        const violations = await cluster.round(schedule);
        if (violations.length > 0) return report(violations);
        tally.rounds += 1;
      }
      return [];
    } catch (error) {
      return report([error instanceof Error ? error.message : String(error)]);
    }
  };

  for (let number = 0; shouldContinue(); number++) {
    // Every third cluster uses a real disk. The others use fast storage to cover more in the same
    // time.
    const root = number % 3 === 2 ? tmpdir() : FAST_ROOT;
    const directory = mkdtempSync(join(root, "kvnode-torture-"));
    const settings = settingsOf(number);
    const random = createSeededRandom((seed + (number + 1) * SEED_STEP) | 0);
    const cluster = new TorturedCluster({ directory, random, tally, settings, ...equip(settings) });
    const violations = await runRounds(cluster);
    // Ctrl-C may have stopped the nodes too, which is not a violation.
    const found = violations.length > 0 && !stop.aborted;
    await cluster.end(found);
    if (found) return { tally, violations, description: cluster.description, kept: directory };
  }
  return { tally, violations: [], description: undefined, kept: undefined };
}

/** Varies the settings: usually the default quorum, sometimes all replicas, sometimes no disks. */
function settingsOf(number: number): Settings {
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
    env: { REPLICATION_TIMEOUT: "2s", ...more },
  };
}
