/** Runs one real worker from its settings until it is told to stop. */

import { systemClock } from "../base/clock.ts";
import { systemRandom } from "../base/random.ts";
import type { ReadSettings } from "../config/read-settings.ts";
import type { WorkerSettings } from "../config/settings.ts";
import { createHttpController } from "../transport/http-controller.ts";
import { createHttpForward } from "../transport/http-forward.ts";
import { Worker } from "../worker/worker.ts";
import { DRAIN_MS, type ServeOptions, servePeerNode } from "./peer-node.ts";
import type { Asked } from "./process.ts";

/** How long a worker that is told to stop waits until others lead what it led. */
const LEAVE_MS = 5_000;
/** Time beyond the time-out for the answer of a primary, which says best what went wrong. */
const FORWARD_MARGIN_MS = 500;

/** How long a worker waits for the answer to a heartbeat: the next one must not come late. */
const HEARTBEAT_ANSWER_MS = { least: 500, most: 2_000 };

/** Throws CommandError where the port, the directory or a setting can't be used. */
export function serveWorker(
  options: Asked<WorkerSettings> &
    Pick<ReadSettings, "given"> &
    Pick<ServeOptions<WorkerSettings>, "onLinkRules">,
): Promise<void> {
  const { asked, given, logger } = options;
  const { nodeId, controller, heartbeatIntervalMs, replicationTimeoutMs } = asked;
  const { least, most } = HEARTBEAT_ANSWER_MS;
  const answerMs = Math.min(most, Math.max(least, 2 * heartbeatIntervalMs));
  return servePeerNode({
    ...options,
    // A call waits for a primary, and then for its answer.
    requestMsMax: 2 * replicationTimeoutMs + FORWARD_MARGIN_MS,
    create: ({ settings, network, storage }) => {
      const worker = new Worker({
        settings: { ...settings, partitionsGiven: given.has("PARTITIONS") },
        ...{ clock: systemClock, random: systemRandom, network, storage, logger },
        controller: createHttpController({ address: controller, timeoutMs: answerMs }),
        forward: createHttpForward({ nodeId, timeoutMs: replicationTimeoutMs + FORWARD_MARGIN_MS }),
      });
      return {
        accept: worker.accept,
        service: worker.service,
        anyKey: worker.service,
        start: () => worker.start(),
        end: async () => {
          await worker.leave(LEAVE_MS);
          await worker.drain(DRAIN_MS);
          worker.stop();
        },
      };
    },
  });
}
