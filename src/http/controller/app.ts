/** The whole HTTP surface of a controller, one feature a part. Serve it with its `fetch`. */

import type { ControllerService } from "../../api/controller-service.ts";
import { controllerHealth } from "../admin/health.ts";
import { controllerRoot } from "../admin/root.ts";
import { controllerMetricsRoute } from "../metrics/metrics-route.ts";
import { stories } from "../pages/stories.ts";
import { ui } from "../pages/ui.ts";
import type { AppOptions } from "../parts.ts";
import { BodyBudget } from "../request/body-budget.ts";
import { composeApp } from "../server/compose-app.ts";
import { drain } from "./drain.ts";
import { heartbeat } from "./heartbeat.ts";
import { map } from "./map.ts";
import { type ControllerMetrics, createControllerMetrics } from "./metrics.ts";
import { status } from "./status.ts";
import { VIA_TEMPLATE, via } from "./worker-proxy.ts";
import { workers } from "./workers.ts";

/** Composes the app; it does not listen. */
export function createControllerApp(options: AppOptions<ControllerService, ControllerMetrics>) {
  const { metrics = createControllerMetrics() } = options;
  const parts = { ...options, metrics, bodies: new BodyBudget(options.pendingBytes) };
  const features = [
    controllerRoot(parts),
    ui(),
    stories(),
    controllerHealth(parts),
    map(parts),
    workers(parts),
    heartbeat(parts),
    status(parts),
    drain(parts),
    via(parts),
    controllerMetricsRoute(parts),
  ];
  return composeApp({
    ...options,
    features,
    requests: metrics,
    elsewhere: KEYS_ELSEWHERE,
    docs: {
      version: options.version,
      description: "The controller of a partitioned cluster: who keeps which keys.",
      tags: TAGS,
      templates: { "/via/*": VIA_TEMPLATE },
    },
  });
}

const KEYS_ELSEWHERE = {
  paths: ["/kv", "/kv/*", "/batch", "/settle"],
  message: "A controller keeps no keys: ask any of its workers; GET /workers lists them.",
};

const TAGS = [
  { name: "cluster", description: "Who keeps which keys, and what can be changed about it." },
  { name: "operation", description: "Health and metrics." },
  { name: "workers", description: "What the workers call, and calls that are passed on to them." },
];
