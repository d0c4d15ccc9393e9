/** A whole run of overloads, on groups of three or on partitioned clusters. */

import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { freePorts } from "../../../support/processes/free-port.ts";
import { type Fixture, GroupRound } from "../group-round.ts";
import { onLoopback, type Place } from "../members.ts";
import { NODES } from "../partitioned/cluster-nodes.ts";
import { clusterScenario, type Injection } from "../partitioned/round.ts";
import { ClusterTally } from "../partitioned/tally.ts";
import { TorturedCluster } from "../partitioned/tortured-cluster.ts";
import type { RestartableNode } from "../restartable-node.ts";
import { type Run, runRounds, type Verdict } from "../run.ts";
import { Tally } from "../tally.ts";
import { TorturedGroup, type TorturedGroupOptions } from "../tortured-group.ts";
import { describeMix, drawMix, type Mix, NODE_SETTINGS, overload, WORST_MIX } from "./overload.ts";
import { writeData } from "./requests.ts";

/** Every second group or cluster is in memory. */
const ROUNDS_EACH = 8;
/** The settings of the files in deploy/, and the default for requests. */
const GROUP_SETTINGS = { FAILOVER_TIMEOUT: "2s", REPLICATION_TIMEOUT: "2s" };
const CLUSTER = { partitions: 16, replicas: 3, writeQuorum: 2, heartbeatTimeout: "6s" };

export function tortureOverload(
  run: Run,
  nextMix = mixesOf(run),
  unused: readonly string[] = [],
): Promise<Verdict> {
  const tally = new Tally();
  return runRounds<Fixture>(run, {
    tally,
    roundsEach: ROUNDS_EACH,
    create: ({ number, directory, random }) =>
      new FilledGroup(unused, {
        directory,
        random,
        tally,
        writeQuorum: 1,
        durable: number % 2 === 0,
        disk: undefined,
        places: withRedis(3),
        env: { ...NODE_SETTINGS, ...GROUP_SETTINGS },
      }),
    draw() {
      const mix = nextMix();
      return {
        description: describeMix(mix),
        begin: (fixture, label) => new OverloadRound(fixture, mix, label),
      };
    },
  });
}

export function tortureClusterOverload(run: Run, nextMix = mixesOf(run)): Promise<Verdict> {
  const tally = new ClusterTally();
  return runRounds(run, {
    tally,
    roundsEach: ROUNDS_EACH,
    create: ({ number, directory, random }) =>
      new TorturedCluster({
        directory,
        random,
        tally,
        disk: undefined,
        places: [...freePorts(1).map(onLoopback), ...withRedis(NODES - 1)],
        settings: { ...CLUSTER, durable: number % 2 === 0, ballast: false, env: NODE_SETTINGS },
      }),
    draw() {
      const mix = nextMix();
      const faults = [overloadCluster(mix)];
      return clusterScenario({ description: describeMix(mix), harmless: false, faults });
    },
  });
}

class OverloadRound extends GroupRound {
  readonly #mix: Mix;

  constructor(fixture: Fixture, mix: Mix, label: string) {
    super(fixture, { label, progressMsMax: 10_000, recoveryMsMax: 10_000 });
    this.#mix = mix;
  }

  protected async inject(): Promise<void> {
    const { members, random, tally } = this.fixture;
    const elections = async () => members.counts().elections;
    const target = { nodes: members.all, random, counts: tally.overload, elections };
    this.violations.push(...(await overload(this.#mix, target)));
  }
}

function overloadCluster(mix: Mix): Injection {
  return async (context) => {
    const { nodes, random, tally } = context.fixture;
    await fill(nodes.regular);
    const elections = async () => {
      const { partitions } = await context.until("the controller's status", () => true);
      return partitions.reduce((sum, { generation }) => sum + generation, 0);
    };
    const target = { nodes: nodes.regular, random, counts: tally.overload, elections };
    context.violations.push(...(await overload(mix, target)));
    return () => {};
  };
}

/** The data is written before the first round, whose clients would compete with it for the CPUs. */
class FilledGroup extends TorturedGroup {
  readonly #unused: readonly string[];

  constructor(unused: readonly string[], options: TorturedGroupOptions) {
    super(options);
    this.#unused = unused;
  }

  override async start(): Promise<void> {
    await super.start();
    await writeData((this.all[0] as RestartableNode).redisPort, this.#unused);
  }
}

const filled = new WeakSet<RestartableNode>();

/** Writes the data in the first round of each cluster. */
async function fill([first]: readonly RestartableNode[]): Promise<void> {
  if (first === undefined || filled.has(first)) return;
  filled.add(first);
  await writeData(first.redisPort);
}

function mixesOf(run: Run): () => Mix {
  const random = createSeededRandom(run.seed);
  return () => (run.overload === "worst" ? WORST_MIX : drawMix(random));
}

function withRedis(count: number): Place[] {
  const ports = freePorts(2 * count);
  return ports.slice(0, count).map((port, index) => {
    const { env, host } = onLoopback(port);
    return { host, env: { ...env, REDIS_PORT: String(ports[count + index]) } };
  });
}
