/** Runs a worker process until it is asked to stop. */

import { ControllerList } from "#core/worker/controller-list.ts";
import { Worker } from "#core/worker/worker.ts";
import type { ReadSettings } from "../config/read-settings.ts";
import type { WorkerSettings } from "../config/settings.ts";
import { createHttpController } from "../transport/http-controller.ts";
import { createForward } from "./forward.ts";
import { DRAIN_MS, servePeerNode } from "./peer-node.ts";
import type { ServeInput } from "./process.ts";

/** How long a stopping worker waits for others to become primaries of its partitions. */
const LEAVE_MS = 5_000;

/**
 * The bounds of the timeout for a heartbeat's response. It must not delay the next heartbeat for
 * long.
 */
const HEARTBEAT_ANSWER_MS = { least: 500, most: 2_000 };

/** Throws CommandError if the port, the directory or a setting is unusable. */
export function serveWorker(
  options: ServeInput<WorkerSettings> & Pick<ReadSettings, "given">,
): Promise<void> {
  const { configured, given } = options;
  const { controllers, heartbeatIntervalMs } = configured;
  const { least, most } = HEARTBEAT_ANSWER_MS;
  const answerMs = Math.min(most, Math.max(least, 2 * heartbeatIntervalMs));
  return servePeerNode({
    ...options,
    create: ({ settings, ...parts }) => {
      const controller = new ControllerList({
        controllers: controllers.map((address) => createHttpController(address, answerMs)),
        clock: parts.clock,
        intervalMs: heartbeatIntervalMs,
        presence: { id: settings.nodeId, address: settings.address },
        onNewLeader: () => worker.heartbeats.sendNow(),
      });
      const worker: Worker = new Worker({
        ...parts,
        settings: {
          ...settings,
          controller: controller.address,
          partitionsGiven: given.has("PARTITIONS"),
        },
        controller,
        forward: (node) => createForward(node, parts.network),
      });
      return {
        node: worker.node,
        directory: worker.directory,
        controllers,
        here: worker.service.partitioned.here,
        service: worker.service,
        anyKey: worker.service,
        prepare: async () => worker.service.watchOutages(),
        start: () => {
          controller.start();
          worker.start();
        },
        end: async () => {
          await worker.leave(LEAVE_MS);
          await worker.drain(DRAIN_MS);
          worker.node.journal.storeLastTurn();
          controller.stop();
          worker.stop();
        },
      };
    },
  });
}
