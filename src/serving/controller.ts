/** Runs a controller process until it is asked to stop. */
import { version } from "../../package.json";
import type { OnLinkRules } from "../api/link-rules.ts";
import { systemClock } from "../base/clock.ts";
import { systemRandom } from "../base/random.ts";
import type { ControllerSettings } from "../config/settings.ts";
import { Controller } from "../controller/controller.ts";
import { ControllerView } from "../controller/service.ts";
import { createControllerApp } from "../http/controller/app.ts";
import { createControllerMetrics } from "../http/controller/metrics.ts";
import { openControllerStore } from "../storage/sqlite-controller.ts";
import { injectFaults } from "./faults.ts";
import { type ServeInput, serveProcess } from "./process.ts";
import { startupStep } from "./start-failure.ts";

/** Throws CommandError if the port, the directory or a setting is unusable. */
export function serveController(
  given: ServeInput<ControllerSettings> & { readonly onLinkRules?: OnLinkRules | undefined },
): Promise<void> {
  const { onLinkRules, ...options } = given;
  const { configured, logger } = options;
  injectFaults(onLinkRules);
  return serveProcess({
    ...options,
    requestMsMax: configured.replicationTimeoutMs,
    start({ connections, security, stalls, closeLast }) {
      const controller = startupStep(() => {
        const store = openControllerStore({
          directory: configured.dataDirectory,
          nodeId: configured.nodeId,
        });
        closeLast(store);
        const given = { settings: configured, store, logger };
        const made = new Controller({ ...given, clock: systemClock, random: systemRandom });
        made.start();
        return made;
      });
      const { fetch } = createControllerApp({
        service: new ControllerView(controller),
        logger,
        maxValueBytes: configured.maxValueBytes,
        pendingBytes: configured.pendingBytes,
        forwardTimeoutMs: configured.replicationTimeoutMs,
        version,
        connections,
        stalls,
        access: security.access,
        overTls: security.certificates.server !== undefined,
        metrics: createControllerMetrics(logger.counts),
      });
      return { fetch, end: () => controller.stop() };
    },
  });
}
