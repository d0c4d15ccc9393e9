/** The HTTP API of a group member or a worker, composed of one plugin per feature. */

import type { KvService } from "../api/service.ts";
import { DEFAULT_SLOW_MS, SlowLog } from "../api/slow-log.ts";
import { systemClock } from "../base/clock.ts";
import { clients } from "./activity/clients.ts";
import { events } from "./activity/events.ts";
import { OpenWatches } from "./activity/open-watches.ts";
import { SlowRequests } from "./activity/slow-requests.ts";
import { slowlog } from "./activity/slowlog.ts";
import { config } from "./admin/config.ts";
import { health } from "./admin/health.ts";
import { hold } from "./admin/hold.ts";
import { MEMBERS_ELSEWHERE, members } from "./admin/members.ts";
import { promote } from "./admin/promote.ts";
import { root } from "./admin/root.ts";
import { status } from "./admin/status.ts";
import { workerStatus } from "./admin/worker-status.ts";
import { keysPull } from "./compat/keys-pull.ts";
import { pingReplicate } from "./compat/ping-replicate.ts";
import { putAdmin } from "./compat/put-admin.ts";
import { setGet, statusData } from "./compat/set-get.ts";
import { COMPAT_TAGS } from "./compat/tags.ts";
import { writeRead } from "./compat/write-read.ts";
import { leaderProxy } from "./forwarding/leader-proxy.ts";
import { createVia, via } from "./forwarding/via.ts";
import { backup } from "./kv/backup.ts";
import { contents } from "./kv/contents.ts";
import { databases } from "./kv/databases.ts";
import { deletePrefix } from "./kv/delete-prefix.ts";
import { keyHandlers, keysFirst, kv } from "./kv/kv.ts";
import { list } from "./kv/list.ts";
import { prefixSteps } from "./kv/prefix-steps.ts";
import { transactions } from "./kv/transactions.ts";
import { usage } from "./kv/usage.ts";
import { countWrites } from "./kv/writes.ts";
import { transact } from "./legacy/transact.ts";
import { createMetrics, type Metrics } from "./metrics/metrics.ts";
import { metricsRoute } from "./metrics/metrics-route.ts";
import { addStaleWarning } from "./metrics/requests.ts";
import { memberDirectory, workerDirectory } from "./overview/directories.ts";
import { overview } from "./overview/overview.ts";
import { stories } from "./pages/stories.ts";
import { ui } from "./pages/ui.ts";
import { writeTrace } from "./pages/write-trace.ts";
import { type ActivitySources, type AppOptions, withForwarded } from "./parts.ts";
import { BodyBudget } from "./request/body-budget.ts";
import { composeApp } from "./server/compose-app.ts";
import { watch } from "./watch/watch.ts";
import { watchReplicas } from "./watch/watch-replicas.ts";

export interface NodeAppOptions extends AppOptions<KvService, Metrics>, ActivitySources {
  /** Shared with the other listeners. By default the app has its own. */
  readonly slowLog?: SlowLog;
  /** The address at which other nodes reach this node. */
  readonly address?: string;
}

/** Builds the app without opening a port. Serve it through its `fetch`. */
export function createApp(options: NodeAppOptions) {
  const { service, logger, pendingBytes, connections } = options;
  const slowLog = options.slowLog ?? new SlowLog(DEFAULT_SLOW_MS, systemClock);
  const metrics = options.metrics ?? createMetrics({ pendingBytes });
  const parts = withForwarded({
    ...options,
    metrics,
    writes: countWrites(service, metrics),
    slow: new SlowRequests(slowLog, connections),
    watches: new OpenWatches(connections),
    bodies: new BodyBudget(pendingBytes),
  });
  const { partitioned } = service;
  const calls = keyHandlers(parts);
  const directory = partitioned ? workerDirectory(parts, partitioned) : memberDirectory(parts);
  const features = [
    list(parts),
    kv(calls),
    ...[deletePrefix(parts), usage(parts), databases(parts), prefixSteps(parts)],
    transactions(parts),
    transact(parts),
    watch(parts),
    partitioned === undefined
      ? status(parts, statusData(service))
      : workerStatus(parts, partitioned),
    overview(directory.look),
    via(createVia(directory, options.forwardTimeoutMs, options.connections), "node"),
    config(parts),
    writeTrace(parts),
    promote(parts),
    ...(service.members ? [members(parts, service.members)] : []),
    contents(parts),
    backup(parts),
    health(parts),
    metricsRoute(parts),
    slowlog(parts),
    clients(parts),
    events(parts),
    root(parts),
    ui(
      partitioned === undefined
        ? { kind: "member", node: service.nodeId, reads: "", writes: "/via/leader" }
        : { kind: "worker", node: service.nodeId, reads: "", writes: "" },
    ),
    stories(),
    setGet(parts),
    writeRead(parts),
    putAdmin(parts),
    pingReplicate(parts),
    ...(partitioned === undefined
      ? [leaderProxy(parts), ...(service.copies ? [keysPull(parts, service.copies)] : [])]
      : [
          watchReplicas(parts, partitioned),
          hold(parts, partitioned),
          keysPull(parts, partitioned),
        ]),
  ];
  const app = composeApp({
    ...options,
    features,
    around: (routed) => keysFirst(calls, logger, routed),
    requests: metrics,
    observer: parts.slow,
    elsewhere: partitioned === undefined ? [] : [MEMBERS_ELSEWHERE],
    docs: {
      version: options.version,
      description: "A replicated key-value store, and a lab for learning replication.",
      tags: TAGS,
      templates: { "/members/*": "/members/{node}", "/via/*": "/via/{node}/{path}" },
    },
  });
  return { ...app, fetch: addStaleWarning(service, app.fetch) };
}

const TAGS = [
  { name: "keys", description: "Write, read, delete, list and watch keys." },
  { name: "cluster", description: "Status, settings, members, failover and backups." },
  { name: "operation", description: "Health, metrics, slow requests, clients and events." },
  ...Object.values(COMPAT_TAGS),
];
