/**
 * A worker's full service, which accepts requests for any key. It serves the partitions that this
 * worker leads, and forwards other requests to their primary.
 */

import type { ForwardPort } from "../api/forward-port.ts";
import type { Held, HoldCall } from "../api/hold.ts";
import { partitionOfPrefix } from "../api/placement.ts";
import type {
  FoundEntry,
  ListPage,
  NodeCounters,
  PartitionedService,
  RemoveAnswer,
  WriteAnswer,
} from "../api/service.ts";
import type {
  InDoubtRequest,
  Settled,
  Transaction,
  TransactionAnswer,
} from "../api/transaction.ts";
import type { ReplicasWatch, ReplicasWatchOptions, Watch, WatchOptions } from "../api/watch.ts";
import type { Clock } from "../base/clock.ts";
import { KvError } from "../base/errors.ts";
import type { ListOptions } from "../entries/replica.ts";
import { stopping } from "../replication/service.ts";
import { cutOffError } from "../replication/watching/contact.ts";
import { holdHere } from "./hold-here.ts";
import { keysOf, listEverywhere } from "./listing.ts";
import { LocalService, type LocalServiceOptions, readAt, removeAt } from "./local-service.ts";
import { refuseOldPrimaries } from "./old-primaries.ts";
import { pull } from "./pull.ts";
import { isRetryable, type Router } from "./router.ts";
import { workerStatusOf } from "./status.ts";
import { ClusterMoment } from "./watching/cluster-moment.ts";
import { ClusterWatch } from "./watching/cluster-watch.ts";
import { OwnReplicas } from "./watching/own-replicas.ts";

export interface WorkerServiceOptions extends LocalServiceOptions {
  readonly router: Router;
  readonly forward: ForwardPort;
  readonly clock: Clock;
  /** How long a request waits for a primary. */
  readonly timeoutMs: number;
}

export class WorkerService extends LocalService {
  readonly partitioned: PartitionedService;
  readonly #options: WorkerServiceOptions;
  readonly #watches = new Set<Watch>();
  #moments = 0;

  constructor(options: WorkerServiceOptions) {
    super(options);
    this.#options = options;
    const here = new LocalService(options);
    this.partitioned = {
      here,
      partitionOf: (key) => this.partitionOf(key),
      keys: () => keysOf(options.node),
      digest: (partition) => here.digestOf(partition),
      entries: (partition) => here.entriesOf(partition),
      hasReadableCopy: (partition) => this.readableGroup(partition) !== undefined,
      workersWith: (partition) => this.#workersWith(partition),
      status: () => workerStatusOf(options),
      pull: (asked) => pull(options, asked),
      watchReplicas: (asked) => this.#watchOwn(asked),
      hold: (call) => holdHere(options, call),
    };
  }

  override write(key: string, value: string): Promise<WriteAnswer> {
    const partition = this.#partitionForWrite(key);
    const leader = this.#options.node.groups.get(partition)?.leader;
    if (leader !== undefined) {
      try {
        return this.writeAt(leader, key, value);
      } catch (error) {
        if (!(error instanceof KvError) || !isRetryable(error, true)) {
          throw error;
        }
      }
    }
    const { router, forward } = this.#options;
    return router.run(partition, {
      writes: true,
      here: async (primary) => this.writeAt(primary, key, value),
      there: (to) => forward.write(to, key, value),
    });
  }

  override async transact(transaction: Transaction): Promise<TransactionAnswer> {
    const { router, forward } = this.#options;
    return router.run(this.#partitionForWrite(this.keyOf(transaction)), {
      writes: true,
      here: (leader) => this.transactAt(leader, transaction),
      there: (to) => forward.transact(to, transaction),
    });
  }

  override async settle(request: InDoubtRequest): Promise<Settled> {
    const { router, forward } = this.#options;
    return router.run(this.#partitionForWrite(request.key), {
      writes: true,
      here: (leader) => this.options.gate.pass(() => leader.settle(request)),
      there: (to) => forward.settle(to, request),
    });
  }

  override async remove(key: string): Promise<RemoveAnswer> {
    const { router, forward } = this.#options;
    return router.run(this.#partitionForWrite(key), {
      writes: true,
      here: (leader) => this.options.gate.pass(() => removeAt(leader, key)),
      there: (to) => forward.remove(to, key),
    });
  }

  override async readLinearizable(key: string): Promise<FoundEntry | undefined> {
    const { router, forward } = this.#options;
    return router.run<FoundEntry | undefined>(this.partitionOf(key), {
      writes: false,
      here: (leader) => readAt(leader, key),
      there: (to) => forward.read(to, key, "linearizable"),
    });
  }

  /** Reads from the local replica if there is a readable one, and otherwise from the primary. */
  override readLocal(key: string): FoundEntry | undefined | Promise<FoundEntry | undefined> {
    const partition = this.partitionOf(key);
    const own = this.readableGroup(partition);
    if (own !== undefined) {
      return own.read(key);
    }
    const { router, forward, node } = this.#options;
    return router.run<FoundEntry | undefined>(partition, {
      writes: false,
      here: async () => node.groups.get(partition)?.read(key),
      there: (to) => forward.read(to, key, "local"),
    });
  }

  /** Lists all partitions, each from its primary's current state. */
  override async list(page: ListOptions): Promise<ListPage> {
    const { map, node, router } = this.#options;
    const { here } = this.partitioned;
    if (map.cluster === undefined) {
      return here.list(page);
    }
    return listEverywhere(
      {
        ...this.#options,
        address: node.settings.address,
        partitions: map.cluster.partitions,
        primaryOf: (partition) => router.primaryOf(partition),
        here: () => here.list(page),
      },
      page,
    );
  }

  /** Watches the whole cluster, or a single partition if it holds every key with the prefix. */
  override watch(options: WatchOptions): Watch {
    const { map } = this.#options;
    const only = this.partitionOf(options.prefix);
    const isOne = options.exact || (map.cluster && partitionOfPrefix(map.cluster, options.prefix));
    const partitions = isOne ? [only] : this.#allPartitions();
    if (options.requireLeader && this.#isCutOffFrom(partitions)) {
      throw cutOffError();
    }
    return this.#watchAt(options, partitions, (partition) => this.#workersWith(partition));
  }

  /**
   * Whether this worker has replicas of these partitions and all are cut off from their primary.
   */
  #isCutOffFrom(partitions: readonly number[]): boolean {
    const { groups, settings } = this.#options.node;
    const own = partitions
      .filter((partition) => this.#workersWith(partition).includes(settings.address))
      .flatMap((partition) => groups.get(partition) ?? []);
    return own.length > 0 && own.every((group) => group.cutOff && !group.follower.leadership);
  }

  override async moment(): Promise<Watch> {
    const { clock, router, node, forward } = this.#options;
    // Throws if this worker has not joined a cluster yet.
    this.partitionOf("");
    const partitions = this.#allPartitions();
    const primaries = () => new Set(partitions.flatMap((each) => router.primaryOf(each) ?? []));
    this.#moments += 1;
    const id = `${node.settings.nodeId} ${this.#moments} ${clock.nowMs()}`;
    const others = [...primaries()].filter((each) => each !== node.settings.address).sort();
    await refuseOldPrimaries(others, forward, id);
    return new ClusterMoment({
      clock,
      partitions: partitions.length,
      id,
      watch: this.#watchAt({ prefix: "", after: undefined }, partitions, (partition) => {
        const primary = router.primaryOf(partition);
        return primary === undefined ? [] : [primary];
      }),
      primaries,
      ask: (to, call) => this.#hold(to, call),
    });
  }

  async #hold(to: string, call: HoldCall): Promise<Held | undefined> {
    const { forward, node } = this.#options;
    if (to === node.settings.address) {
      return this.partitioned.hold(call);
    }
    const sent = await forward.hold(to, call);
    return sent.kind === "answer" ? sent.answer : undefined;
  }

  #allPartitions(): readonly number[] {
    const { partitions = 0 } = this.#options.map.cluster ?? {};
    return Array.from({ length: partitions }, (_, each) => each);
  }

  #watchAt(
    options: WatchOptions,
    partitions: readonly number[],
    workersWith: (partition: number) => readonly string[],
  ): ClusterWatch {
    const { node, forward, clock, outdated } = this.#options;
    const { address } = node.settings;
    const watch: ClusterWatch = new ClusterWatch(
      {
        ...{ clock, address, outdated, partitions, workersWith },
        open: (to, asked) => (to === address ? this.#watchOwn(asked) : forward.watch(to, asked)),
        closed: () => this.#watches.delete(watch),
      },
      options,
    );
    this.#watches.add(watch);
    return watch;
  }

  /** Ends every watch. */
  stop(): void {
    for (const watch of this.#watches) {
      watch.close();
    }
  }

  #watchOwn(asked: ReplicasWatchOptions): ReplicasWatch {
    const groupOf = (partition: number) => this.readableGroup(partition);
    return new OwnReplicas({ ...asked, groupOf });
  }

  /** The URLs of the partition's members that may be able to serve a watch. */
  #workersWith(partition: number): readonly string[] {
    const { map, node } = this.#options;
    const { address } = node.settings;
    const workers = (map.get(partition)?.members ?? []).map((member) => member.address);
    return workers.filter((to) => to !== address || node.groups.get(partition)?.blank === false);
  }

  override counters(): NodeCounters {
    return { ...super.counters(), sentOn: this.#options.router.sentOn };
  }

  #partitionForWrite(key: string): number {
    if (this.#options.node.stopping) {
      throw stopping();
    }
    return this.partitionOf(key);
  }
}
