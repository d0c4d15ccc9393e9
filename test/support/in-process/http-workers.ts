/**
 * A partitioned cluster in the test's own process: the real controller, real workers, real HTTP
 * servers and real links between them. Only the executable's command line is left out.
 */

import { systemRandom } from "#base/random.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { ForwardPort } from "#core/contracts/interfaces/forward-port.ts";
import { Callee } from "#core/routing/calls/callee.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { Worker, type WorkerSettings } from "#core/worker/worker.ts";
import { MemoryControllerStore } from "#playground/simulation/memory-controller-store.ts";
import { createApp } from "#server/http/app.ts";
import { createForward } from "#server/serving/forward.ts";
import { createHttpController } from "#server/transport/http-controller.ts";
import { createWebSocketNetwork } from "#server/transport/web-socket-network.ts";
import { type HttpController, startHttpController } from "./http-controller.ts";
import { MAX_VALUE_BYTES, PENDING_BYTES, waitUntilReady } from "./http-group.ts";
import { type HttpMember, HttpServer } from "./http-server.ts";
import { settingsOf } from "./node-settings.ts";

export interface HttpWorker extends HttpMember {
  readonly id: string;
  readonly port: number;
  readonly worker: Worker;
  /** Stops gracefully, like a process that gets SIGTERM. */
  leave(): Promise<void>;
}

const PATIENT_MS = 20_000;

export interface HttpWorkersOptions {
  readonly workers: number;
  readonly partitions?: number;
  readonly replicas?: number;
  readonly writeQuorum?: number;
  /** Short timeouts, for tests that kill a worker. A busy machine can trigger them too. */
  readonly failsFast?: boolean;
  /** Delays the watch events that a worker receives from other workers. */
  readonly watchLateMs?: number;
  /** What `GET /functions` lists. These workers run no Redis commands, and store no libraries. */
  readonly libraries?: ((partition: number) => { name: string; sha: string }[]) | undefined;
}

export interface HttpCluster extends AsyncDisposable {
  readonly controller: HttpController;
  readonly workers: readonly HttpWorker[];
  stop(): Promise<void>;
}

/** Starts w1, w2 … in memory. Resolves when all are ready. */
export async function startHttpWorkers(options: HttpWorkersOptions): Promise<HttpCluster> {
  const { partitions = 8, replicas = 3, writeQuorum = 2 } = options;
  const shape = { partitions, replicas, writeQuorum };
  const controller = startHttpController(new MemoryControllerStore(), {
    ...shape,
    ...(!options.failsFast && { heartbeatTimeoutMs: PATIENT_MS, forwardTimeoutMs: PATIENT_MS }),
    // The first placement waits for this many workers.
    workers: Array.from({ length: options.workers }, (_, index) => `http://expected:${index + 1}`),
  });
  const replicationTimeoutMs = options.failsFast ? 2_000 : PATIENT_MS;
  const workers = Array.from({ length: options.workers }, (_, index) =>
    startHttpWorker({
      nodeId: `w${index + 1}`,
      controller: controller.url,
      replicationTimeoutMs,
      ...shape,
      libraries: options.libraries,
      ...(options.watchLateMs && { watchLateMs: options.watchLateMs }),
    }),
  );
  await Promise.all(workers.map((worker) => waitUntilReady(worker)));
  const stop = async () => {
    await Promise.all(workers.map((worker) => worker.stop()));
    await controller.stop();
  };
  return { controller, workers, stop, [Symbol.asyncDispose]: stop };
}

/** Starts one worker on a free port; it may not be ready yet. */
export function startHttpWorker({
  watchLateMs = 0,
  libraries = () => [],
  ...given
}: Partial<WorkerSettings> &
  Pick<WorkerSettings, "nodeId" | "controller"> &
  Pick<HttpWorkersOptions, "watchLateMs" | "libraries">): HttpWorker {
  let worker: Worker;
  const server = new HttpServer(PATIENT_MS, (link) => worker.node.accept(link));
  const { url, port, logger, errors } = server;
  const settings: WorkerSettings = {
    ...settingsOf(given.nodeId),
    address: url,
    cluster: "kvnode",
    partitions: 8,
    replicas: 3,
    writeQuorum: 2,
    heartbeatIntervalMs: 100,
    replicationTimeoutMs: PATIENT_MS,
    ...given,
  };
  const network = createWebSocketNetwork();
  worker = new Worker({
    settings,
    clock: systemClock,
    random: systemRandom,
    network,
    storage: createMemoryStorage(),
    logger,
    controller: createHttpController(given.controller, 1_000),
    forward: (node) => watchingLate(createForward(node, network), watchLateMs),
  });
  const callee = new Callee({
    node: worker.node,
    service: worker.service.partitioned.here,
    maxValueBytes: MAX_VALUE_BYTES,
    clock: systemClock,
    logger,
  });
  const app = createApp({
    service: worker.service,
    libraries: { list: async (partition) => libraries(partition), change: async () => "ignored" },
    logger,
    address: url,
    maxValueBytes: MAX_VALUE_BYTES,
    pendingBytes: PENDING_BYTES,
    connections: server.connections,
    forwardTimeoutMs: settings.replicationTimeoutMs,
    version: "1.0.0",
  });
  server.app = app;
  worker.start();
  const stop = async () => {
    worker.stop();
    await server.kill();
  };
  const leave = async () => {
    await worker.leave(5_000);
    await worker.drain(1_500);
    worker.stop();
    await callee.stop(500);
    await server.end();
  };
  return { id: given.nodeId, url, port, worker, errors, routes: app.routes, stop, leave };
}

/** Wraps `forward` so that watch events from other workers are delayed, as on a slow link. */
function watchingLate(forward: ForwardPort, lateMs: number): ForwardPort {
  if (lateMs === 0) return forward;
  return {
    ...forward,
    watch(to, options) {
      const watch = forward.watch(to, options);
      const next = async () => {
        const events = await watch.next();
        await Bun.sleep(lateMs);
        return events;
      };
      return { next, close: () => watch.close() };
    },
  };
}

/** The key's primary, a worker with another replica of it, and a worker with none. */
export function placesOf(cluster: HttpCluster, key: string) {
  const [first] = cluster.workers as [HttpWorker];
  const partition = first.worker.service.partitioned.partitionOf(key);
  const primary = cluster.workers.find(
    ({ worker }) => worker.node.groups.get(partition)?.leader !== undefined,
  ) as HttpWorker;
  const has = ({ worker }: HttpWorker) => worker.node.groups.has(partition);
  return {
    partition,
    primary,
    replicas: cluster.workers.filter((one) => one !== primary && has(one)),
    others: cluster.workers.filter((one) => !has(one)),
  };
}
