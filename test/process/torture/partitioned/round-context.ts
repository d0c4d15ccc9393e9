/** The state and helpers that the faults of a round use. */

import { randomBelow } from "#base/random.ts";
import type { Operation } from "#tools/lab/linearizability/history.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { readAt } from "../checks.ts";
import type { FillableDisk } from "../fillable-disk.ts";
import { type Load, randomSleep } from "../load.ts";
import type { RestartableNode } from "../restartable-node.ts";
import type { BaseFixture } from "../round.ts";
import type { Acknowledgers } from "./acknowledgers.ts";
import type { AnyWorker } from "./any-worker.ts";
import type { ClusterNodes, ClusterStatus } from "./cluster-nodes.ts";
import type { PlannedChanges } from "./planned-changes.ts";
import type { ClusterTally } from "./tally.ts";

/** How soon a cluster must recover once all its nodes are running again. */
export const RECOVERY_MS_MAX = 40_000;
export const PROGRESS_MS_MAX = 15_000;
/** Longer than a worker's own shutdown timeout. */
const LEAVE_MS_MAX = 9_000;
const REQUEST_MS_MAX = 10_000;

export interface Fixture extends BaseFixture {
  readonly nodes: ClusterNodes;
  /** The worker whose disk can be filled, if there is one. */
  readonly fillable: { readonly worker: RestartableNode; readonly disk: FillableDisk } | undefined;
  readonly acknowledgers: Acknowledgers;
  readonly tally: ClusterTally;
  /** The workers that must be running at the end of each round. The fifth joins and leaves. */
  readonly present: Set<RestartableNode>;
  /** The highest generation that the controller has reported, by partition. */
  readonly generations: Map<number, number>;
}

/** The state of one round. */
export class RoundContext {
  readonly fixture: Fixture;
  readonly load: Load;
  readonly route: AnyWorker;
  readonly planned: PlannedChanges;
  /** See Round. */
  readonly violations: string[];
  readonly reads: Operation[];
  /** The round has only one fault, so it is known which operations must keep working. */
  readonly alone: boolean;
  readonly #victims = new Set<RestartableNode>();

  constructor(
    options: Pick<
      RoundContext,
      "fixture" | "load" | "route" | "planned" | "violations" | "reads" | "alone"
    >,
  ) {
    this.fixture = options.fixture;
    this.load = options.load;
    this.route = options.route;
    this.planned = options.planned;
    this.violations = options.violations;
    this.reads = options.reads;
    this.alone = options.alone;
  }

  get nodes(): ClusterNodes {
    return this.fixture.nodes;
  }

  moment(msMax: number): Promise<void> {
    return randomSleep(this.fixture.random, msMax);
  }

  /** Picks a worker that has had no fault in this round. It must be running, unless `asleep`. */
  victim(among: readonly RestartableNode[] = this.nodes.awake, asleep = false): RestartableNode {
    const possible = among.filter((one) => (one.awake || asleep) && !this.#victims.has(one));
    const chosen = possible[randomBelow(this.fixture.random, possible.length)];
    if (chosen === undefined) throw new Error("no worker is left to inject a fault into");
    this.#victims.add(chosen);
    return chosen;
  }

  /** No request may fail from now until the end of the round. */
  async expectNoFailures(): Promise<void> {
    const { replicas, writeQuorum } = this.nodes.settings;
    // If a write needs all replicas, one absent replica can make it time out.
    if (replicas > writeQuorum) await this.planned.begin();
  }

  async kill(worker: RestartableNode): Promise<void> {
    const { tally } = this.fixture;
    tally.workerKills += 1;
    tally.primaryKills += (await this.primariesOf(worker)).length;
    await worker.kill();
  }

  /** Returns the partitions that this worker leads, or none if the controller does not respond. */
  async primariesOf(worker: RestartableNode): Promise<readonly number[]> {
    const { partitions = [] } = (await this.nodes.status()) ?? {};
    return partitions
      .filter(({ primary }) => primary === worker.id)
      .map(({ partition }) => partition);
  }

  /**
   * Waits until every key of the round is written again, so its partition has a working primary.
   */
  writeAllKeys(): Promise<void> {
    return this.load.writeAllKeys(PROGRESS_MS_MAX);
  }

  /** Waits until the controller's status meets the condition, and returns that status. */
  async until(
    what: string,
    holds: (status: ClusterStatus) => boolean | Promise<boolean>,
    timeoutMs = RECOVERY_MS_MAX,
  ): Promise<ClusterStatus> {
    return waitUntil(
      async () => {
        const status = await this.nodes.status();
        return status !== undefined && (await holds(status)) ? status : undefined;
      },
      { what, timeoutMs, intervalMs: 50 },
    );
  }

  untilLeadsNothing(worker: RestartableNode): Promise<ClusterStatus> {
    return this.until(`${worker.id} to lead no partitions`, ({ partitions }) => {
      return partitions.every(({ primary }) => primary !== worker.id);
    });
  }

  /** Waits until this worker holds no replicas. */
  untilEmpty(worker: RestartableNode): Promise<ClusterStatus> {
    return this.until(`${worker.id} to be empty`, ({ workers }) => {
      return workers.some(({ id, partitions }) => id === worker.id && partitions === 0);
    });
  }

  /**
   * Waits until the controller has received a heartbeat from this worker since either restarted.
   */
  untilHeartbeat(worker: RestartableNode): Promise<ClusterStatus> {
    return this.until(`a heartbeat from ${worker.id}`, ({ workers }) => {
      return workers.some(({ id, status }) => id === worker.id && status !== "down");
    });
  }

  /** Starts a worker and routes no requests to it until it is ready. */
  async startQuietly(worker: RestartableNode): Promise<void> {
    this.route.avoid(worker);
    this.planned.excuse(worker);
    worker.start();
    await waitUntil(async () => (await worker.ask("GET", "/ready")).ok, {
      what: `${worker.id} to be ready`,
      timeoutMs: RECOVERY_MS_MAX,
    });
    this.route.restore(worker);
  }

  /** Takes the worker out of rotation, then sends SIGTERM. */
  async leave(worker: RestartableNode): Promise<void> {
    this.route.avoid(worker);
    this.planned.excuse(worker);
    await waitUntil(() => !this.route.hasRequests(worker), {
      what: `the last request to ${worker.id} to complete`,
      timeoutMs: PROGRESS_MS_MAX,
      intervalMs: 5,
    });
    this.fixture.tally.leaves += 1;
    await this.stop(worker);
  }

  /** Sends SIGTERM. A node that takes too long is killed and reported as a violation. */
  async stop(node: RestartableNode): Promise<void> {
    const stopped = node.stop().then(() => true);
    if (await Promise.race([stopped, Bun.sleep(LEAVE_MS_MAX)])) return;
    this.violations.push(`${node.id} did not exit within ${LEAVE_MS_MAX} ms of SIGTERM`);
    await node.kill();
  }

  /** Reads every key linearizably through this worker, as the operations of an extra client. */
  async ask(worker: RestartableNode): Promise<void> {
    const read = (key: string) =>
      readAt(worker, key, REQUEST_MS_MAX).then(
        (operation) => this.reads.push(operation),
        // The worker was killed in the meantime, or could not serve the read.
        () => {},
      );
    await Promise.all(this.load.keys.map(read));
  }
}
