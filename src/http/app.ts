/** The whole HTTP surface of a node of a group, one feature a part. Serve it with its `fetch`. */

import type { KvService } from "../api/service.ts";
import { backup } from "./backup.ts";
import { BodyBudget } from "./body-budget.ts";
import { composeApp } from "./compose-app.ts";
import { config } from "./config.ts";
import { contents } from "./contents.ts";
import { health } from "./health.ts";
import { hold } from "./hold.ts";
import { keyCalls, keysFirst, kv } from "./kv.ts";
import { labWrite } from "./lab-write.ts";
import { list } from "./list.ts";
import { createMetrics, type Metrics } from "./metrics.ts";
import { metricsRoute } from "./metrics-route.ts";
import { type AppOptions, withSentHere } from "./parts.ts";
import { promote } from "./promote.ts";
import { sayStale } from "./requests.ts";
import { root } from "./root.ts";
import { report000, report000Status } from "./seeds/report-000.ts";
import { report001 } from "./seeds/report-001.ts";
import { report002 } from "./seeds/report-002.ts";
import { report003 } from "./seeds/report-003.ts";
import { report004 } from "./seeds/report-004.ts";
import { status } from "./status.ts";
import { stories } from "./stories.ts";
import { transact } from "./transact.ts";
import { transactions } from "./transactions.ts";
import { ui } from "./ui.ts";
import { viaLeader } from "./via-leader.ts";
import { watch } from "./watch.ts";
import { watchReplicas } from "./watch-copies.ts";
import { workerStatus } from "./worker-status.ts";
import { countWrites } from "./writes.ts";

export interface NodeAppOptions extends AppOptions<KvService, Metrics> {
  /** Where others reach this node. */
  readonly address?: string;
}

/** Composes the app; it does not listen. */
export function createApp(options: NodeAppOptions) {
  const { service, logger, pendingBytes } = options;
  const metrics = options.metrics ?? createMetrics({ pendingBytes });
  const parts = withSentHere({
    ...options,
    metrics,
    writes: countWrites(service, metrics),
    bodies: new BodyBudget(pendingBytes),
  });
  const { partitioned } = service;
  const calls = keyCalls(parts);
  const features = [
    list(parts),
    kv(calls),
    transactions(parts),
    transact(parts),
    watch(parts),
    partitioned === undefined
      ? status(parts, report000Status(service))
      : workerStatus(parts, partitioned),
    config(parts),
    labWrite(parts),
    promote(parts),
    contents(parts),
    backup(parts),
    health(parts),
    metricsRoute(parts),
    root(parts),
    ui(),
    stories(),
    report000(parts),
    report001(parts),
    report002(parts),
    report003(parts),
    ...(partitioned === undefined
      ? [viaLeader(parts), ...(service.copies ? [report004(parts, service.copies)] : [])]
      : [
          watchReplicas(parts, partitioned),
          hold(parts, partitioned),
          report004(parts, partitioned),
        ]),
  ];
  const app = composeApp({
    ...options,
    features,
    around: (routed) => keysFirst(calls, logger, routed),
    requests: metrics,
    docs: {
      version: options.version,
      description: "A replicated key-value store, and a lab for learning replication.",
      tags: TAGS,
    },
  });
  return { ...app, fetch: sayStale(service, app.fetch) };
}

const TAGS = [
  { name: "keys", description: "Write, read, remove and list: the canonical calls." },
  { name: "cluster", description: "What the nodes are and hold, and what can be turned." },
  { name: "operation", description: "Health and metrics." },
  ...["000", "001", "002", "003", "004"].map((report) => ({
    name: `report ${report}`,
    description: `The calls of report ${report}, for clients written for it.`,
  })),
];
