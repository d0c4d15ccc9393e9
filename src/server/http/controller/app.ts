/** The HTTP API of a controller. */

import { createBudgets } from "#base/memory/budgets.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { ControllerService } from "#core/contracts/interfaces/controller-service.ts";
import { controllerHealth } from "../admin/health.ts";
import { MEMBERS_ELSEWHERE } from "../admin/members.ts";
import { controllerMetricsRoute } from "../admin/metrics.ts";
import { composeApp } from "../compose-app.ts";
import { createVia, via } from "../forwarding/via.ts";
import { ControllerMetrics } from "../metrics/controller.ts";
import { controllerDirectory, overview } from "../overview/directories.ts";
import { playground } from "../pages/playground.ts";
import { controllerSummary, root } from "../pages/root.ts";
import { ui } from "../pages/ui.ts";
import type { AppOptions } from "../parts.ts";
import { createAtLeader } from "./at-leader.ts";
import { heartbeat } from "./heartbeat.ts";
import { cluster } from "./status.ts";

/** Builds the app without opening a port. Serve it through its `fetch`. */
export function createControllerApp(options: AppOptions<ControllerService, ControllerMetrics>) {
  const { metrics = new ControllerMetrics() } = options;
  const atLeader = createAtLeader(options.service, options.forwardTimeoutMs);
  const { bodies } = createBudgets(options, systemClock);
  const parts = { ...options, metrics, atLeader, bodies };
  const directory = controllerDirectory(parts);
  const routes = [
    root(() => controllerSummary(options.service)),
    ui({ kind: "controller", node: options.service.nodeId, reads: "/via/any", writes: "/via/any" }),
    playground(),
    controllerHealth(parts),
    cluster(parts),
    heartbeat(parts),
    overview(directory),
    via(createVia(directory, options.forwardTimeoutMs, options.connections), "worker"),
    controllerMetricsRoute(parts),
  ].flat();
  return composeApp({
    ...options,
    routes,
    requests: metrics.requests,
    elsewhere: [KEYS_ELSEWHERE, MEMBERS_ELSEWHERE],
    docs: {
      version: options.version,
      description: "The controller of a partitioned cluster. It assigns partitions to workers.",
      tags: TAGS,
      templates: { "/via/*": "/via/{worker}/{path}" },
    },
  });
}

const KEYS_ELSEWHERE = {
  paths: ["/kv", "/kv/*", "/batch", "/settle"],
  message: "A controller stores no keys; send this request to any worker. GET /workers lists them.",
};

const TAGS = [
  { name: "cluster", description: "Inspect and change the placement of partitions." },
  { name: "operation", description: "Health and metrics." },
  { name: "workers", description: "Requests that are proxied to workers." },
];
