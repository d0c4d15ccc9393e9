/**
 * Seven weeks with the default settings, in one process. The clock skips the hours in which nothing
 * happens, so the nodes' clocks really pass 2³¹ and 2³² ms. Each skip also breaks all links and
 * may cause an election. One node is stopped for hours each day; the others never restart, so
 * whatever they leak adds up.
 */

import { heapStats } from "bun:jsc";
import { expect, test } from "bun:test";
import { sum } from "simple-statistics";
import { KvError } from "#base/errors.ts";
import { runAtOnce } from "#base/scheduling/time-slice.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import type { TransactionAnswer } from "#core/contracts/requests/transaction.ts";
import type { Node } from "#core/replication/node/node.ts";
import { KeptStorages } from "../support/in-process/kept-storages.ts";
import { MemoryCluster } from "../support/in-process/memory-cluster.ts";
import { MemoryPartitioned } from "../support/in-process/memory-partitioned.ts";
import type { VirtualWorld } from "../support/in-process/virtual-world.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const DAYS = 52;
const DEFAULTS = { tombstoneMaxAgeMs: HOUR_MS };
/** The heap is compared between this day and the last one. */
const WARM_DAY = 20;
/** Sessions of each kind, and increments, per day. */
const DAILY = 10;
/** Queues are compacted in batches, so the count varies. One object for each request exceeds it. */
const OBJECTS_ADDED_MAX = 1_500;
/** The count varies by about 120 with the nodes' roles. This is eight more for each day. */
const CONTAINERS_ADDED_MAX = 250;
const CONTAINERS = ["Array", "Map", "Set", "Function", "Promise", "Uint8Array"];

interface Member {
  readonly running: boolean;
  readonly service: Pick<KvService, "execute" | "readiness">;
  start(): void;
  stop(): void;
}

class Weeks {
  readonly #world: VirtualWorld;
  readonly #members: readonly Member[];
  readonly #nodes: () => readonly Node[];
  #requests = 0;

  constructor(world: VirtualWorld, members: readonly Member[], nodes: () => readonly Node[]) {
    this.#world = world;
    this.#members = members;
    this.#nodes = nodes;
  }

  async run(): Promise<void> {
    await this.#all([{ do: "put", key: "license", value: "1", ttlMs: 100 * DAY_MS }]);
    let warm = { objects: 0, containers: 0, bytes: 0 };
    for (let day = 1; day <= DAYS; day++) {
      await this.#day(day);
      if (day === WARM_DAY) warm = this.#sizes();
    }
    const last = this.#sizes();
    expect(last.bytes).toBeLessThan(1.1 * warm.bytes);
    expect(last.objects - warm.objects).toBeLessThan(OBJECTS_ADDED_MAX);
    expect(last.containers - warm.containers).toBeLessThan(CONTAINERS_ADDED_MAX);
    const [license] = await this.#all([{ do: "get", key: "license" }]);
    // Followers count time a thousandth slower, and a skip gives no leader a chance to correct it.
    expect((license?.results[0]?.ttlMs ?? 0) / DAY_MS).toBeWithin(
      100 - DAYS - 0.5,
      100 - DAYS + 0.5,
    );
  }

  async #day(day: number): Promise<void> {
    const each = (make: (key: string) => Operation, kind: string, of: number) =>
      this.#all(Array.from({ length: DAILY }, (_, at) => make(`${kind}/${1_000 + of}/${at}`)));
    const existing = async (kind: string, of: number) => {
      const answers = await each((key) => ({ do: "get", key }), kind, of);
      return answers.filter(({ results }) => results[0]?.value !== undefined).length;
    };
    const away = this.#members.at(-1) as Member;
    await each((key) => ({ do: "put", key, value: "1", ttlMs: 26 * HOUR_MS }), "expires", day);
    await each((key) => ({ do: "put", key, value: "1" }), "logs-out", day);
    expect(await existing("expires", day - 1)).toBe(day === 1 ? 0 : DAILY);
    expect(await existing("logs-out", day - 1)).toBe(day === 1 ? 0 : DAILY);

    away.stop();
    await each((key) => ({ do: "delete", key }), "logs-out", day - 1);
    await this.#pass(3 * HOUR_MS);
    const counts = await each(() => ({ do: "add", key: "counter", by: 1 }), "", day);
    expect(Math.max(...counts.map(({ results }) => Number(results[0]?.value)))).toBe(day * DAILY);
    // The records of those requests expire, their tombstones are dated, and then they are purged.
    for (let step = 0; step < 3; step++) await this.#pass(2 * HOUR_MS);
    // Only the records of the last two probes remain.
    expect(Math.max(...this.#replicas().map(({ tombstones }) => tombstones))).toBeLessThan(3);

    away.start();
    await this.#world.untilHolds(() => this.#agree());
    // A node reads the group clock that it has received at its next tick.
    await this.#world.clock.advance(1_000);
    expect(await existing("expires", day - 1)).toBe(0);
    expect(await existing("logs-out", day - 1)).toBe(0);
    await this.#pass(day * DAY_MS - this.#world.clock.nowMs());
  }

  /** Skips this time, and then lets the nodes recover and delete what has expired. */
  async #pass(ms: number): Promise<void> {
    this.#world.clock.skip(ms);
    await this.#all([{ do: "put", key: "probe", value: "1" }]);
    await this.#world.clock.advance(3_000);
  }

  #all(operations: readonly Operation[]): Promise<TransactionAnswer[]> {
    return this.#world.outcome(Promise.all(operations.map((each) => this.#execute(each))));
  }

  /** Tries the nodes in turn, with one idempotency key, until one of them acknowledges. */
  async #execute(operation: Operation): Promise<TransactionAnswer> {
    const number = this.#requests++;
    const once = { idempotencyKey: `request-${1_000_000 + number}`, fingerprint: "" };
    for (let attempt = number; ; attempt++) {
      const member = this.#members[attempt % this.#members.length] as Member;
      if (!member.running) continue;
      try {
        return await member.service.execute({ conditions: [], operations: [operation], once });
      } catch (error) {
        if (!(error instanceof KvError)) throw error;
        await new Promise<void>((resolve) => this.#world.clock.after(100, resolve));
      }
    }
  }

  #replicas() {
    return this.#nodes().flatMap(({ groups }) =>
      [...groups.values()].map(({ replica }) => replica),
    );
  }

  #agree(): boolean {
    if (!this.#members.every(({ service }) => service.readiness().ready)) return false;
    const digests = this.#nodes().map(({ groups }) =>
      [...groups]
        .map(([group, { replica }]) => `${group} ${runAtOnce(replica.digesting()).toHex()}`)
        .sort(),
    );
    return new Set(digests.map(String)).size === 1;
  }

  /** The objects on the heap, and the bytes in the replicas, which are not objects. */
  #sizes() {
    Bun.gc(true);
    const counts = heapStats().objectTypeCounts;
    const replicas = this.#replicas();
    // Each replica keeps its last 10,000 deletes for watchers, more than this test makes.
    const kept = sum(
      replicas.map((replica) => replica.removals.keys.between(0, Number.POSITIVE_INFINITY).length),
    );
    return {
      objects: (counts.Object ?? 0) - kept,
      containers: sum(CONTAINERS.map((kind) => counts[kind] ?? 0)),
      bytes: sum(replicas.map(({ bytes }) => bytes)),
    };
  }
}

const makeDirectory = temporaryDirectories(FAST_ROOT);

test("a group in memory stays correct and flat for seven weeks", async () => {
  const group = new MemoryCluster({ followers: 2, writeQuorum: 1, failoverMs: 2_000, ...DEFAULTS });
  await group.start();
  const members = [group.leader, ...group.followers];
  const nodes = () => members.filter(({ running }) => running).map(({ node }) => node);
  await new Weeks(group, members, nodes).run();
});

test("a partitioned cluster on disk stays correct and flat for seven weeks", async () => {
  const kept = new KeptStorages(makeDirectory());
  using _ = { [Symbol.dispose]: () => kept.closeAll() };
  const shape = { workers: 3, partitions: 2, createStorage: kept.create };
  const cluster = new MemoryPartitioned({ ...shape, ...DEFAULTS });
  await cluster.start();
  const { workers } = cluster;
  const nodes = () => workers.filter(({ running }) => running).map(({ worker }) => worker.node);
  await new Weeks(cluster, workers, nodes).run();
});
