/** The HTTP API of a group member or a worker. */

import { type Budgets, createBudgets } from "#base/memory/budgets.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { DEFAULT_SLOW_MS, SlowLog } from "#core/contracts/requests/slow-log.ts";
import { Sampler } from "../contracts/top/sampler.ts";
import { OpenWatches, SlowRequests } from "./activity.ts";
import { activity } from "./admin/activity.ts";
import { config } from "./admin/config.ts";
import { health } from "./admin/health.ts";
import { MEMBERS_ELSEWHERE, members, promote } from "./admin/members.ts";
import { metricsRoute } from "./admin/metrics.ts";
import { status, workerStatus } from "./admin/status.ts";
import { top } from "./admin/top.ts";
import { writeTrace } from "./admin/write-trace.ts";
import { putAdmin } from "./compat/put-admin.ts";
import { keysPull, pingReplicate } from "./compat/replicate.ts";
import { setGet, statusData } from "./compat/set-get.ts";
import { COMPAT_TAGS } from "./compat/shared.ts";
import { writeRead } from "./compat/write-read.ts";
import { composeApp } from "./compose-app.ts";
import { onlyOwnCluster } from "./forwarding/own-cluster.ts";
import { createVia, via } from "./forwarding/via.ts";
import { backup, hold } from "./kv/backup.ts";
import { contents } from "./kv/contents.ts";
import { deletePrefix, prefixSteps } from "./kv/delete-prefix.ts";
import { functions, type LibraryService } from "./kv/functions.ts";
import { keyHandlers, keysFirst, kv } from "./kv/kv.ts";
import { leaderProxy } from "./kv/leader-proxy.ts";
import { databases, listKeys, usage } from "./kv/list.ts";
import { transactions } from "./kv/transactions.ts";
import { Metrics } from "./metrics/metrics.ts";
import { addStaleWarning } from "./metrics/requests.ts";
import { memberDirectory, overview, workerDirectory } from "./overview/directories.ts";
import { playground } from "./pages/playground.ts";
import { nodeSummary, root } from "./pages/root.ts";
import { ui } from "./pages/ui.ts";
import { type ActivitySources, type AppOptions, countWrites, withForwarded } from "./parts.ts";
import { ResponseMemory } from "./response/response-memory.ts";
import { watch } from "./watch/watch.ts";
import { watchReplicas } from "./watch/watch-replicas.ts";

export interface NodeAppOptions extends AppOptions<KvService, Metrics>, ActivitySources {
  /**
   * Shared with the node's other listeners, as are `sampler` and `budgets`. By default the app
   * creates its own.
   */
  readonly slowLog?: SlowLog;
  readonly sampler?: Sampler;
  readonly budgets?: Budgets;
  /** The node's clock. The default is the process's clock. */
  readonly clock?: ProcessClock;
  /** The address at which other nodes reach this node. */
  readonly address?: string;
  /** Undefined if the node runs no Redis commands. */
  readonly libraries?: LibraryService;
}

/** Builds the app without opening a port. Serve it through its `fetch`. */
export function createApp(options: NodeAppOptions) {
  const { service, logger, pendingBytes, connections, clock = systemClock } = options;
  const slowLog = options.slowLog ?? new SlowLog(DEFAULT_SLOW_MS, clock);
  const sampler = options.sampler ?? new Sampler();
  const budgets = options.budgets ?? createBudgets(options, clock);
  const metrics = options.metrics ?? new Metrics({ pendingBytes });
  const parts = withForwarded({
    ...options,
    metrics,
    clock,
    scheduler: clock.scheduler,
    writes: countWrites(service, metrics),
    sampler,
    slow: new SlowRequests(slowLog, sampler, connections),
    watches: new OpenWatches(connections),
    responses: new ResponseMemory(budgets.replies, options),
    bodies: budgets.bodies,
    budgets,
  });
  const { partitioned } = service;
  const copies = partitioned ?? service.copies;
  const calls = keyHandlers(parts);
  const directory = partitioned ? workerDirectory(parts, partitioned) : memberDirectory(parts);
  const routes = [
    listKeys(parts),
    kv(calls),
    deletePrefix(parts),
    usage(parts),
    databases(parts),
    prefixSteps(parts),
    transactions(parts),
    watch(parts),
    partitioned ? workerStatus(parts, partitioned) : status(parts, statusData(service)),
    overview(directory),
    via(createVia(directory, options.forwardTimeoutMs, connections), "node", !partitioned),
    config(parts),
    writeTrace(parts),
    promote(parts),
    service.members ? members(parts, service.members) : [],
    contents(parts),
    backup(parts),
    options.libraries ? functions(parts, options.libraries) : [],
    health(parts),
    metricsRoute(parts),
    activity(parts),
    top(parts),
    root(() => nodeSummary(service)),
    ui(
      partitioned === undefined
        ? { kind: "member", node: service.nodeId, reads: "", writes: "/via/leader" }
        : { kind: "worker", node: service.nodeId, reads: "", writes: "" },
    ),
    playground(),
    setGet(parts),
    writeRead(parts),
    putAdmin(parts),
    pingReplicate(parts),
    partitioned
      ? [watchReplicas(parts, partitioned), hold(parts, partitioned)]
      : leaderProxy(parts),
    copies ? keysPull(parts, copies) : [],
  ].flat();
  const app = composeApp({
    ...options,
    routes,
    around: (routed) =>
      parts.responses.around(keysFirst(calls, logger, onlyOwnCluster(service, routed))),
    requests: metrics.requests,
    observer: parts.slow,
    elsewhere: partitioned === undefined ? [] : [MEMBERS_ELSEWHERE],
    docs: { ...DOCS, version: options.version },
  });
  return { ...app, fetch: addStaleWarning(service, app.fetch) };
}

const TAGS = [
  { name: "keys", description: "Write, read, delete, list and watch keys." },
  { name: "cluster", description: "Status, settings, members, failover and backups." },
  { name: "operation", description: "Health, metrics, slow requests, clients and events." },
  ...Object.values(COMPAT_TAGS),
];

const DOCS = {
  description: "A replicated key-value store, and a lab for learning replication.",
  tags: TAGS,
  templates: { "/members/*": "/members/{node}", "/via/*": "/via/{node}/{path}" },
};
