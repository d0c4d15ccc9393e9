/** A real controller with a real server and a real store, in the test's own process. */

import { systemRandom } from "#base/random.ts";
import type { ControllerStore } from "#core/contracts/interfaces/controller-store.ts";
import { Controller, type ControllerOptions } from "#core/controller/controller.ts";
import { ControllerView } from "#core/controller/service.ts";
import { createControllerApp } from "#server/http/controller/app.ts";
import { call } from "../http/call.ts";
import { firstEpochClock } from "../stand-ins/first-epoch-clock.ts";
import type { ScriptedWorker } from "../stand-ins/scripted-worker.ts";
import { MAX_VALUE_BYTES, PENDING_BYTES } from "./http-group.ts";
import { type HttpMember, HttpServer } from "./http-server.ts";

export interface HttpController extends HttpMember {
  readonly controller: Controller;
}

/** Short timeouts and a long check interval, so that the test controls when it decides. */
export const CONTROLLER_OPTIONS: ControllerOptions = {
  nodeId: "controller",
  cluster: "kvnode",
  workers: [],
  partitions: undefined,
  replicas: undefined,
  writeQuorum: undefined,
  heartbeatTimeoutMs: 600,
  checkIntervalMs: 50,
  rebalancePartitions: 4,
};

/** Starts it on a free port. The caller closes the store. */
export function startHttpController(
  store: ControllerStore,
  options: Partial<ControllerOptions> & { readonly forwardTimeoutMs?: number } = {},
): HttpController {
  const { forwardTimeoutMs = 1_000, ...changed } = options;
  const server = new HttpServer(2_000);
  const { url, logger, errors } = server;
  const controller = new Controller({
    settings: { ...CONTROLLER_OPTIONS, ...changed },
    clock: firstEpochClock,
    random: systemRandom,
    store,
    logger,
  });
  controller.start();
  const app = createControllerApp({
    service: new ControllerView(controller),
    logger,
    maxValueBytes: MAX_VALUE_BYTES,
    pendingBytes: PENDING_BYTES,
    forwardTimeoutMs,
    version: "1.0.0",
  });
  server.app = app;
  const stop = async () => {
    controller.stop();
    await server.kill();
  };
  return { url, controller, errors, routes: app.routes, stop };
}

/** Sends each worker's heartbeat, and passes on the responses. */
export async function beat(url: string, workers: readonly ScriptedWorker[]) {
  for (const worker of workers) {
    const answer = await call("POST", `${url}/heartbeat`, worker.heartbeat());
    if (answer.status !== 200) throw new Error(`${worker.id}: ${answer.text}`);
    worker.heard(answer.body);
  }
}
