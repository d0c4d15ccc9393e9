/** A partitioned cluster of real processes with disks: a controller and four workers. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { systemRandom } from "#base/random.ts";
import { partitionOf } from "#core/contracts/protocol/placement.ts";
import type { Answered } from "../linearizability/recorder.ts";
import { call } from "../support/http/call.ts";
import { untilBody } from "../support/http/until-answer.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { Ledger } from "./torture/ledger.ts";
import { Load } from "./torture/load.ts";
import { Acknowledgers } from "./torture/partitioned/acknowledgers.ts";
import { AnyWorker } from "./torture/partitioned/any-worker.ts";
import { check } from "./torture/partitioned/checks.ts";
import { ClusterNodes, type ClusterStatus } from "./torture/partitioned/cluster-nodes.ts";
import { misplaced } from "./torture/partitioned/placement.ts";
import type { Fixture } from "./torture/partitioned/round-context.ts";
import { ClusterTally } from "./torture/partitioned/tally.ts";
import type { RestartableNode } from "./torture/restartable-node.ts";

const PARTITIONS = 8;
const REPLICAS = 3;
const WAIT_MS = 30_000;

/** The write outcomes that clients received, across all tests. */
const ledger = new Ledger();
let nodes: ClusterNodes;
afterAll(() => nodes.end());
const newDirectory = temporaryDirectories(FAST_ROOT);

beforeAll(async () => {
  const shape = { partitions: PARTITIONS, replicas: REPLICAS, writeQuorum: 2 };
  // A successor that needs longer than HEARTBEAT_TIMEOUT counts as failed, which may fail writes.
  const timers = { heartbeatTimeout: "4s", env: { REPLICATION_TIMEOUT: "5s" } };
  const settings = { ...shape, ...timers, ballast: false, durable: true };
  nodes = new ClusterNodes({ directory: newDirectory(), settings });
  for (const node of [nodes.controller, ...nodes.regular]) node.start();
  await placed();
});

/** Waits until all replicas are placed, and returns the controller's status. */
async function placed(workers: readonly RestartableNode[] = nodes.regular): Promise<ClusterStatus> {
  const expected = { up: workers.map(({ id }) => id), replicas: REPLICAS, partitions: PARTITIONS };
  const probe = async () => {
    const status = await statusNow();
    const problem = misplaced(status, expected);
    if (problem !== undefined) throw new Error(problem);
    return status;
  };
  return waitUntil(probe, { what: "the replicas to be placed", timeoutMs: WAIT_MS });
}

async function statusNow(): Promise<ClusterStatus> {
  const status = await nodes.status();
  if (status === undefined) throw new Error("the controller does not respond");
  return status;
}

/** Clients that send requests to every worker but one, and record the responses. */
class Traffic {
  readonly load: Load;
  readonly answers: Answered[] = [];
  readonly #fixture: Fixture;
  readonly #faults: string[] = [];

  constructor(label: string, spared: RestartableNode | undefined) {
    const acknowledgers = new Acknowledgers(PARTITIONS);
    const common = { ledger, tally: new ClusterTally(), random: systemRandom };
    const present = new Set(nodes.regular);
    const route = new AnyWorker({
      random: systemRandom,
      workers: () => [...present].filter((worker) => worker !== spared),
      answered: (answered) => {
        this.answers.push(answered);
        const fault = acknowledgers.note(answered);
        if (fault !== undefined) this.#faults.push(fault);
      },
    });
    this.load = new Load({ label, route, ...common, keys: 24, timeoutMs: 6_000 });
    const generations = new Map<number, number>();
    this.#fixture = { ...common, nodes, fillable: undefined, acknowledgers, present, generations };
  }

  /** Returns a message for each failed request. */
  failures(among: (partition: number) => boolean = () => true): string[] {
    return this.answers
      .filter(({ operation }) => operation.outcome !== "ok")
      .filter(({ operation }) => among(partitionOf(operation.key, PARTITIONS)))
      .map(
        ({ operation, status, body }) => `${operation.kind} ${operation.key}: ${status} ${body}`,
      );
  }

  /** Returns the longest time without an acknowledged write to these partitions. */
  longestPauseMs(partitions: readonly number[]): number {
    const atMs = this.answers
      .filter(({ operation: { kind, outcome } }) => kind !== "read" && outcome === "ok")
      .filter(({ operation }) => partitions.includes(partitionOf(operation.key, PARTITIONS)))
      .map(({ operation }) => operation.returnedAtMs ?? 0);
    return Math.max(...atMs.slice(1).map((at, index) => at - (atMs[index] ?? at)));
  }

  /** Stops the clients and returns the violations in the workers' data and the read history. */
  async end(): Promise<readonly string[]> {
    const history = await this.load.stop();
    const wrong = await check({ fixture: this.#fixture, history, keys: this.load.keys });
    return [...wrong, ...this.#faults, ...this.load.faults, ...nodes.logs.faults];
  }
}

describe("a controller and four workers", () => {
  test("store a write sent to one worker and return it from any other", async () => {
    const keys = Array.from({ length: 32 }, (_, index) => `path/${index}`);
    for (const [index, key] of keys.entries()) {
      const { url } = nodes.regular[index % 4] as RestartableNode;
      const { status, body } = await call("PUT", `${url}/kv/${key}`, { value: index });
      const { body: map } = await call("GET", `${nodes.controller.url}/map?key=${key}`);
      expect([status, body.required]).toEqual([200, 1]);
      expect(nodes.worker(body.node)?.url).toBe(map.primary);
    }
    for (const { url } of nodes.regular) {
      for (const [index, key] of keys.entries()) {
        expect((await call("GET", `${url}/kv/${key}`)).body).toMatchObject({ key, value: index });
      }
      const { items, next } = (await call("GET", `${url}/kv?prefix=path/&limit=1000`)).body;
      expect(next).toBeNull();
      expect(items.map(({ key }: { key: string }) => key)).toEqual([...keys].sort());
    }
    const [first, second] = nodes.regular as [RestartableNode, RestartableNode];
    for (const key of keys) {
      expect((await call("DELETE", `${first.url}/kv/${key}`)).body.existed).toBe(true);
      expect((await call("GET", `${second.url}/kv/${key}`)).status).toBe(404);
    }
  });

  test("lose no acknowledged write when a primary dies; other partitions continue", async () => {
    const { partitions } = await statusNow();
    const victim = nodes.worker(partitions[0]?.primary ?? "") as RestartableNode;
    const itsOwn = partitions
      .filter(({ primary }) => primary === victim.id)
      .map(({ partition }) => partition);
    const traffic = new Traffic("killed", victim);
    await traffic.load.writeAllKeys(WAIT_MS);
    await victim.kill();
    await traffic.load.writeAllKeys(WAIT_MS);
    const pauseMs = traffic.longestPauseMs(itsOwn);
    process.stderr.write(`without writes after a kill -9: ${pauseMs.toFixed(0)} ms\n`);
    await placed(nodes.regular.filter((worker) => worker !== victim));
    expect(traffic.failures((partition) => !itsOwn.includes(partition))).toEqual([]);

    // The worker restarts, catches up and gets its partitions back. Requests wait but do not fail.
    traffic.answers.splice(0);
    victim.start();
    const back = await placed();
    expect(back.partitions[0]?.primary).toBe(victim.id);
    await traffic.load.writeAllKeys(WAIT_MS);
    expect(traffic.failures()).toEqual([]);
    expect(await traffic.end()).toEqual([]);
  });

  test("keep working without their controller, which resumes from its stored state", async () => {
    const decided = ({ partitions }: ClusterStatus) =>
      partitions.map(({ partition, generation, primary, members }) => {
        return { partition, generation, primary, members: members.map(({ id }) => id) };
      });
    const before = decided(await placed());
    const traffic = new Traffic("alone", undefined);
    await traffic.load.writeAllKeys(WAIT_MS);
    await nodes.controller.kill();
    await traffic.load.writeAllKeys(WAIT_MS);
    const { url } = nodes.regular[0] as RestartableNode;
    await untilBody(`${url}/status`, ({ controllerState }) => controllerState === "lost");
    expect((await call("GET", `${url}/ready`)).status).toBe(200);
    await traffic.load.writeAllKeys(WAIT_MS);
    nodes.controller.start();
    const after = await placed();
    expect(decided(after)).toEqual(before);
    expect(traffic.failures()).toEqual([]);
    expect(await traffic.end()).toEqual([]);
  });

  test("fail no request when a worker shuts down or rejoins", async () => {
    const leaver = nodes.regular[1] as RestartableNode;
    const traffic = new Traffic("stopping", leaver);
    await traffic.load.writeAllKeys(WAIT_MS);
    await leaver.stop();
    await placed(nodes.regular.filter((worker) => worker !== leaver));
    leaver.start();
    await placed();
    await traffic.load.writeAllKeys(WAIT_MS);
    expect(traffic.failures()).toEqual([]);
    expect(await traffic.end()).toEqual([]);
  });
});
