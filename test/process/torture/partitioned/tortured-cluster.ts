/** Runs one cluster through many rounds and manages its directory. */
import { cpSync, existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Random } from "../../../../src/base/random.ts";
import { waitUntil } from "../../../support/wait-until.ts";
import { writeBallast } from "../ballast.ts";
import type { FillableDisk } from "../fillable-disk.ts";
import { Ledger } from "../ledger.ts";
import type { Place } from "../members.ts";
import { Acknowledgers } from "./acknowledgers.ts";
import { ClusterNodes, type Settings } from "./cluster-nodes.ts";
import { misplaced } from "./placement.ts";
import { Round, type Schedule } from "./round.ts";
import type { Fixture } from "./round-context.ts";
import type { ClusterTally } from "./tally.ts";

const START_MS_MAX = 30_000;
/** The worker whose disk can be filled. */
const SMALL_DISK_AT = "worker3";

export interface TorturedClusterOptions {
  /** An existing directory for all files of this cluster. */
  readonly directory: string;
  readonly random: Random;
  readonly tally: ClusterTally;
  /** One worker's fillable disk, if there is one. It is unmounted at the end. */
  readonly disk: FillableDisk | undefined;
  readonly settings: Settings;
  /** See ClusterNodesOptions. */
  readonly places?: readonly Place[];
}

export class TorturedCluster {
  readonly #directory: string;
  readonly #fixture: Fixture;
  #rounds = 0;

  constructor({ directory, random, tally, disk, ...cluster }: TorturedClusterOptions) {
    this.#directory = directory;
    const elsewhere = new Map(disk === undefined ? [] : [[SMALL_DISK_AT, disk.directory]]);
    const nodes = new ClusterNodes({ directory, elsewhere, ...cluster });
    const worker = nodes.worker(SMALL_DISK_AT);
    this.#fixture = {
      nodes,
      fillable: disk !== undefined && worker !== undefined ? { worker, disk } : undefined,
      ledger: new Ledger(),
      acknowledgers: new Acknowledgers(nodes.settings.partitions),
      tally,
      random,
      present: new Set(nodes.regular),
      generations: new Map(),
    };
  }

  get nodes(): ClusterNodes {
    return this.#fixture.nodes;
  }

  /** A short description of the cluster's settings. */
  get description(): string {
    const { partitions, replicas, writeQuorum, durable } = this.#fixture.nodes.settings;
    const where = durable ? "disks" : "in memory";
    return `${where}, ${partitions} partitions, ${writeQuorum} of ${replicas}`;
  }

  async start(): Promise<void> {
    const { nodes, ledger, generations } = this.#fixture;
    const { replicas, partitions } = nodes.settings;
    for (const node of [...nodes.withEtcd, nodes.controller, ...nodes.regular]) node.start();
    const up = nodes.regular.map(({ id }) => id);
    let last: string | undefined = "the controller does not respond";
    const placed = async () => {
      const status = await nodes.status();
      if (status !== undefined) last = misplaced(status, { up, replicas, partitions });
      return last === undefined ? status : undefined;
    };
    const what = "all replicas to be placed";
    const status = await waitUntil(placed, { what, timeoutMs: START_MS_MAX }).catch(
      (error: Error) => {
        throw new Error(`${error.message} (${last})`);
      },
    );
    for (const view of status.partitions) generations.set(view.partition, view.generation);
    const [first] = nodes.regular;
    if (nodes.settings.ballast && first !== undefined) await writeBallast(first, ledger, "ballast");
  }

  /** Runs one round of this schedule and returns the violations. */
  async round(schedule: Schedule): Promise<readonly string[]> {
    this.#rounds += 1;
    const label = `round${this.#rounds}`;
    const { violations, history } = await new Round(this.#fixture, schedule, label).run();
    if (violations.length > 0) {
      const description = [`round ${this.#rounds}: ${schedule.description}`, ...violations].join(
        "\n",
      );
      writeFileSync(join(this.#directory, "wrong.txt"), `${description}\n`);
      writeFileSync(join(this.#directory, "history.json"), JSON.stringify(history));
      writeFileSync(join(this.#directory, "status.json"), await this.#statuses());
    }
    return violations;
  }

  /** Returns every node's status as JSON. */
  async #statuses(): Promise<string> {
    const { all } = this.#fixture.nodes;
    const statuses = all.map(async (node) => {
      const answer = await node.ask("GET", "/status").catch(() => undefined);
      return [node.id, (await answer?.json().catch(() => null)) ?? null] as const;
    });
    return JSON.stringify(Object.fromEntries(await Promise.all(statuses)), null, 1);
  }

  /** Stops all nodes. With `keep`, preserves the directory and the contents of every disk. */
  async end(keep: boolean): Promise<void> {
    const { nodes, fillable } = this.#fixture;
    await nodes.end();
    if (fillable !== undefined) {
      const { disk, worker } = fillable;
      const kept = join(this.#directory, worker.id);
      if (keep && existsSync(disk.directory)) cpSync(disk.directory, kept, { recursive: true });
      disk.unmount();
    }
    if (!keep) rmSync(this.#directory, { recursive: true, force: true });
  }
}
