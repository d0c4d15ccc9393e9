/**
 * `GET /backup` streams a point-in-time backup. `POST /restore` checks that a restore is allowed.
 */

import { refusal } from "#base/errors.ts";
import { PARTIAL_HEADER } from "#core/contracts/api/backup.ts";
import { HELD, HOLD_CALL, HOLD_MS_MAX } from "#core/contracts/api/hold.ts";
import type { PartitionedService } from "#core/contracts/interfaces/service.ts";
import { choice, flag } from "#core/contracts/schema.ts";
import { clientGone } from "../connections.ts";
import { createLeaderFallback } from "../forwarding/leader-fallback.ts";
import { createProxy } from "../forwarding/proxy.ts";
import { answerLike, inQuery, notInExample, type RouteDoc } from "../openapi/openapi.ts";
import type { HttpParts } from "../parts.ts";
import { invalidField, readBody } from "../request/body.ts";
import { parseNodeBody } from "../request/json-body.ts";
import { countOf, flagOf, type Query } from "../request/query.ts";
import { jsonOf, LINES_HEADERS, STREAMED } from "../response/answers.ts";
import { ResponseMemory } from "../response/response-memory.ts";
import { route } from "../route.ts";
import { FOLLOW_IN_QUERY, followingBackup } from "./backup-follow.ts";
import { localBackup, type Source } from "./backup-local.ts";
import { BackupText } from "./backup-text.ts";
import { PARTITION_IN_QUERY } from "./contents.ts";
import { databasesInUse, FIRST_KEY } from "./list.ts";

/**
 * The memory to reserve for a backup. Under heavy writes, each of its pages holds tens of thousands
 * of entries.
 */
const BACKUP_BYTES = 6 * 1024 * 1024;

export function backup(parts: HttpParts) {
  const { service, connections, responses, forwardTimeoutMs } = parts;
  const proxy = createProxy(forwardTimeoutMs);
  const orAtLeader = createLeaderFallback(service, proxy);
  const backups = new ResponseMemory(parts.budgets.backups, parts);
  const follow = followingBackup(parts, orAtLeader);

  function respond(request: Request, source: Source, stale: boolean): Response {
    const { watch: moment, isPartial: partial } = source;
    const headers = new Headers(LINES_HEADERS);
    if (partial) headers.set(PARTIAL_HEADER, "true");
    if (request.method === "HEAD" || request.signal.aborted) {
      moment.close();
      return new Response(null, { headers });
    }
    request.signal.addEventListener("abort", () => moment.close());
    parts.scheduler.pacer.discountRequest();
    // During an outage, the backup runs without pauses, because the requests that it could delay
    // are retries that fail anyway.
    const isRescue = stale && !service.readiness().ready;
    const slice = isRescue ? parts.scheduler.slice(clientGone(request)) : undefined;
    const text = new BackupText(source, parts, slice);
    const caveats = { ...(stale && { stale }), ...(partial && { partial }) };
    return new Response(text.stream(caveats), { headers });
  }

  /**
   * An operator backs up such a member before emptying it, so no other node's data may take the
   * place of its own.
   */
  function mayHoldOnlyCopy(): boolean {
    // A node of a second group has a leader, and a warning. A ready node's warning is about to end.
    const isWarned = service.warning !== undefined && !service.readiness().ready;
    return isWarned || !service.isCoveredByLeader();
  }

  async function save(request: Request, query: Query): Promise<Response> {
    const following = follow(request, query);
    if (following !== undefined) return following;
    const { isLocal, mayBeStale, partition } = readQuery(query);
    // A single partition is fetched by another worker, and must not wait behind this worker's
    // backups.
    if (partition === undefined) await backups.reserve(request, BACKUP_BYTES);
    await responses.reserve(request, STREAMED);
    connections?.disableTimeout(request);
    if (isLocal || (mayBeStale && mayHoldOnlyCopy())) {
      return respond(request, await localBackup({ service, request, proxy, partition }), true);
    }
    // Fail now if a partition has no primary. Once the response has started, it could only stall.
    if (service.partitioned !== undefined) await service.list(FIRST_KEY);
    return orAtLeader(request, async () => respond(request, await service.streamBackup(), false));
  }

  async function checkEmpty(request: Request): Promise<Response> {
    connections?.disableTimeout(request);
    const check = async () => {
      // Only a confirmed leader knows that there are no keys: a follower may lag.
      const leading = service.here ?? service;
      await leading.readLinearizable("restore");
      const inUse = await databasesInUse(leading, parts.scheduler.pacer.slice(clientGone(request)));
      if (inUse.length === 0) return jsonOf({ empty: true });
      throw refusal(
        "not_empty",
        "The store already contains keys; restore the backup into an empty group or cluster.",
      );
    };
    // With manual failover, a follower rejects this like a write, which sends the client to the
    // leader.
    return service.here === undefined ? check() : orAtLeader(request, check);
  }

  const ofRole = service.partitioned ? PARTITION_IN_QUERY : STALE_IN_QUERY;
  const parameters = [notInExample(LEVEL_IN_QUERY), notInExample(ofRole), ...FOLLOW_IN_QUERY];
  return [
    route("GET /backup", { ...BACKUP_DOC, parameters }, save),
    route("POST /restore", RESTORE_DOC, checkEmpty),
  ];
}

function readQuery(query: Query) {
  const level = query.get("level") ?? "linearizable";
  if (level !== "local" && level !== "linearizable") {
    throw invalidField("level", "The level must be local or linearizable.");
  }
  const partition = countOf(query, "partition");
  if (partition !== undefined && level !== "local") {
    throw invalidField("partition", "A backup of one partition needs level=local.");
  }
  return { isLocal: level === "local", mayBeStale: flagOf(query, "stale"), partition };
}

const LEVEL_IN_QUERY = inQuery(
  "level",
  choice(
    ["linearizable", "local"],
    "`local` needs no leader: it reads this node's replica, which may lack recent writes. A " +
      "worker fetches the partitions that it lacks from other workers, unless `partition` " +
      "selects one.",
  ),
);

const STALE_IN_QUERY = inQuery(
  "stale",
  flag(
    false,
    "Read this node's replica, as with `level=local`, unless the node leads, or follows a " +
      "leader that has all of its data.",
  ),
);

const BACKUP_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Download a backup",
  description:
    "Streams a point-in-time copy of all databases while writes continue. The format is JSON " +
    "lines, and the last line has a checksum of the others. `kvnode backup` saves it to a " +
    "file, and `kvnode restore` loads it. A follower forwards the request to its leader.",
  answer: {
    description: "The backup.",
    contentType: "application/x-ndjson",
    example: '{"kvnode":"backup","format":4,"made":"2026-01-31T12:00:00.000Z"}\n',
  },
  errors: ["not_leader", "recovering", "storage_failed"],
};

const RESTORE_DOC: RouteDoc = {
  tag: "cluster",
  summary: "Check that a backup can be restored",
  description:
    "Succeeds only if the store has no keys. `kvnode restore` calls this before it writes the " +
    "keys.",
  answer: answerLike("The store has no keys.", { empty: true }, ["empty"]),
  errors: ["not_empty", "not_leader", "recovering", "storage_failed"],
};

/** `POST /hold`: workers pause each other's writes, so that a backup is consistent. */
export function hold(parts: HttpParts, partitioned: PartitionedService) {
  return route("POST /hold", HOLD_DOC, async (request) => {
    return jsonOf(await partitioned.hold(parseNodeBody(await readBody(request, parts), HOLD_CALL)));
  });
}

const HOLD_DOC: RouteDoc = {
  tag: "internal",
  summary: "Pause writes briefly",
  description:
    "Internal: workers use this to take a consistent backup. New writes wait, and the " +
    "response is sent when the writes in progress have finished. Writes resume " +
    `automatically after ${HOLD_MS_MAX} ms.`,
  body: { schema: HOLD_CALL },
  answer: { description: "The partitions that this worker leads.", schema: HELD },
};
