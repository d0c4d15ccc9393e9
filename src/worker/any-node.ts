/**
 * The service of a node in a group with automatic failover. Clients need not know the leader: every
 * node accepts every request, and forwards those that need the leader in one hop. Without a leader,
 * they wait. Requests about this node itself (status, local reads, `promote`) are never forwarded.
 */
import type { LeaderForward, Sent } from "../api/forward-port.ts";
import type {
  FoundEntry,
  KvService,
  LabConfig,
  ListPage,
  NodeCounters,
  RemoveAnswer,
  WriteAnswer,
} from "../api/service.ts";
import type {
  InDoubtRequest,
  Settled,
  Transaction,
  TransactionAnswer,
} from "../api/transaction.ts";
import type { Clock } from "../base/clock.ts";
import { KvError } from "../base/errors.ts";
import type { ListOptions } from "../entries/replica.ts";
import type { Node } from "../replication/node.ts";
import { NodeService } from "../replication/service.ts";
import { keysOf } from "./listing.ts";
import { type PullMap, pull } from "./pull.ts";
import { groupRefusals, type Route } from "./refusals.ts";
import { isRetryable, Router } from "./router.ts";

/** The router treats the group as a single partition with this number. */
const ONLY = 0;

export class AnyNodeService extends NodeService {
  /** The local service, which never forwards. It handles requests that other nodes forwarded. */
  readonly here: KvService;
  readonly copies: NonNullable<KvService["copies"]>;
  readonly #node: Node;
  readonly #forward: LeaderForward;
  readonly #router: Router;

  constructor(node: Node, parts: { readonly forward: LeaderForward; readonly clock: Clock }) {
    super(node);
    this.#node = node;
    this.#forward = parts.forward;
    this.here = new NodeService(node);
    this.#router = new Router({
      ...{ node, clock: parts.clock, refusals: groupRefusals(() => this.#whyNoLeader()) },
      timeoutMs: node.settings.replicationTimeoutMs,
      route: () => this.#route(),
      outdated() {},
    });
    const { forward, clock } = parts;
    const timeoutMs = node.settings.replicationTimeoutMs;
    this.copies = {
      keys: () => keysOf(node),
      pull: (asked) => pull({ node, map: mapOf(node), forward, clock, timeoutMs }, asked),
    };
    node.groupChanged = () => this.#router.wake(ONLY);
  }

  override write(key: string, value: string): Promise<WriteAnswer> {
    if (this.#node.group.leader !== undefined) {
      try {
        return super.write(key, value);
      } catch (error) {
        if (!(error instanceof KvError) || !isRetryable(error, true)) throw error;
      }
    }
    return this.#atLeader(
      () => this.here.write(key, value),
      (to) => this.#forward.write(to, key, value),
    );
  }

  override transact(transaction: Transaction): Promise<TransactionAnswer> {
    return this.#atLeader(
      () => this.here.transact(transaction),
      (to) => this.#forward.transact(to, transaction),
    );
  }

  override settle(request: InDoubtRequest): Promise<Settled> {
    return this.#atLeader(
      () => this.here.settle(request),
      (to) => this.#forward.settle(to, request),
    );
  }

  override remove(key: string): Promise<RemoveAnswer> {
    return this.#atLeader(
      () => this.here.remove(key),
      (to) => this.#forward.remove(to, key),
    );
  }

  override configure(
    change: Partial<LabConfig>,
    options: { readonly force: boolean } = { force: false },
  ): Promise<LabConfig> {
    // A leader fails immediately instead of retrying, because no other node could succeed.
    if (this.#node.group.leader !== undefined) return super.configure(change, options);
    return this.#atLeader(
      () => this.here.configure(change, options),
      (to) => this.#forward.configure(to, change, options),
    );
  }

  override readLinearizable(key: string): Promise<FoundEntry | undefined> {
    return this.#router.run<FoundEntry | undefined>(ONLY, {
      writes: false,
      here: async () => this.here.readLinearizable(key),
      there: (to) => this.#forward.read(to, key, "linearizable"),
    });
  }

  /** If reads are linearizable by default, listings also come from the leader. */
  override list(page: ListOptions): ListPage | Promise<ListPage> {
    if (this.readLevel !== "linearizable") return super.list(page);
    return this.#router.run<ListPage>(ONLY, {
      writes: false,
      here: async () => this.here.list(page),
      there: (to) => this.#forward.list(to, page),
    });
  }

  override counters(): NodeCounters {
    return { ...super.counters(), sentOn: this.#router.sentOn };
  }

  #atLeader<T>(here: () => Promise<T>, there: (to: string) => Promise<Sent<T>>): Promise<T> {
    // `async` turns a synchronous refusal into the rejection that the router expects.
    return this.#router.run(ONLY, { writes: true, here: async () => here(), there });
  }

  #whyNoLeader(): string {
    const readiness = this.readiness();
    return readiness.ready ? "Try again." : readiness.reason;
  }

  /** Uses only a connected leader. One that is merely remembered may be frozen. */
  #route(): Route {
    const { leadership } = this.#node.group.follower;
    return { partition: ONLY, ...(leadership && { primary: leadership.address }) };
  }
}

/** Presents the other members as holders of one partition, with their URLs as IDs. */
function mapOf({ group, settings }: Node): PullMap {
  const addresses = group.record.identity?.members ?? [];
  const others = addresses.filter((address) => address !== settings.address);
  const members = others.map((address) => ({ worker: address, address }));
  const assignments = new Map([[ONLY, { members, learners: [], retained: [] }]]);
  return { cluster: { partitions: 1 }, assignments };
}
