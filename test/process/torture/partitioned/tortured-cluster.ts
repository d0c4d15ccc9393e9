/** A partitioned cluster under torture. */

import type { Random } from "#base/random.ts";
import { writeBallast } from "../ballast.ts";
import { Ledger } from "../ledger.ts";
import type { RestartableNode } from "../restartable-node.ts";
import { Tortured, type TorturedOptions } from "../tortured.ts";
import { Acknowledgers } from "./acknowledgers.ts";
import { ClusterNodes, type ClusterNodesOptions } from "./cluster-nodes.ts";
import { untilPlaced } from "./placement.ts";
import type { Fixture } from "./round-context.ts";
import type { ClusterTally } from "./tally.ts";

const START_MS_MAX = 30_000;
/** The worker whose disk can be filled. */
const SMALL_DISK_AT = "worker3";

export interface TorturedClusterOptions
  extends TorturedOptions,
    Omit<ClusterNodesOptions, "elsewhere"> {
  readonly random: Random;
  readonly tally: ClusterTally;
}

export class TorturedCluster extends Tortured<Fixture> {
  readonly description: string;
  readonly nodes: ClusterNodes;
  protected readonly fixture: Fixture;
  protected readonly all: readonly RestartableNode[];

  constructor(options: TorturedClusterOptions) {
    super(options);
    const { random, tally, disk } = options;
    const { partitions, replicas, writeQuorum, durable } = options.settings;
    const elsewhere = new Map(disk === undefined ? [] : [[SMALL_DISK_AT, disk.directory]]);
    const nodes = new ClusterNodes({ ...options, elsewhere });
    const worker = nodes.worker(SMALL_DISK_AT);
    const where = durable ? "disks" : "in memory";
    this.description = `${where}, ${partitions} partitions, ${writeQuorum} of ${replicas}`;
    this.nodes = nodes;
    this.all = nodes.all;
    this.fixture = {
      nodes,
      fillable: disk !== undefined && worker !== undefined ? { worker, disk } : undefined,
      ledger: new Ledger(),
      acknowledgers: new Acknowledgers(partitions),
      tally,
      random,
      present: new Set(nodes.regular),
      generations: new Map(),
    };
  }

  async start(): Promise<void> {
    const { nodes, ledger, generations } = this.fixture;
    for (const node of [...nodes.withEtcd, nodes.controller, ...nodes.regular]) node.start();
    const status = await untilPlaced(nodes, nodes.regular, START_MS_MAX);
    for (const view of status.partitions) generations.set(view.partition, view.generation);
    const [first] = nodes.regular;
    if (nodes.settings.ballast && first !== undefined) await writeBallast(first, ledger, "ballast");
  }

  protected stop(): Promise<void> {
    return this.nodes.end();
  }
}
