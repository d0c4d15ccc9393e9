/** The options of an app, and the dependencies that its features receive. */

import { KvError, withOutcome } from "#base/errors.ts";
import type { Logger } from "#base/logging/log.ts";
import type { RecentEvents } from "#base/logging/recent-events.ts";
import type { Budgets } from "#base/memory/budgets.ts";
import type { ProcessClock } from "#base/scheduling/process-clock.ts";
import type { Scheduler } from "#base/scheduling/scheduler.ts";
import type { ReadStalls, StatusAnswer } from "#core/contracts/api/status.ts";
import type { ControllerService } from "#core/contracts/interfaces/controller-service.ts";
import { FORWARDED_HEADER } from "#core/contracts/interfaces/forward-port.ts";
import type { KeyService, KvService, Writes } from "#core/contracts/interfaces/service.ts";
import type { Excerpt, RedisClient } from "../contracts/activity.ts";
import { databaseService, databaseWrites } from "../contracts/database-service.ts";
import type { Sampler } from "../contracts/top/sampler.ts";
import type { Access } from "../security/access.ts";
import { scopeService, scopeWrites } from "../security/scope.ts";
import type { Token } from "../security/tokens.ts";
import { tokenOf } from "./access/caller.ts";
import type { OpenWatches, SlowRequests } from "./activity.ts";
import type { Connections } from "./connections.ts";
import type { ControllerMetrics } from "./metrics/controller.ts";
import type { Metrics } from "./metrics/metrics.ts";
import { databaseIn } from "./request/query.ts";
import type { ResponseMemory } from "./response/response-memory.ts";

export interface AppOptions<Service, Measures> {
  readonly service: Service;
  readonly logger: Logger;
  /** The maximum size of a value, in bytes. */
  readonly maxValueBytes: number;
  /** The limit on the total bytes of large bodies that are being received. */
  readonly pendingBytes: number;
  /**
   * MAX_MEMORY, which limits the size and the total of large responses. Undefined for no such
   * limit.
   */
  readonly maxMemoryBytes?: number;
  /** Reports memory that a long response no longer needs. */
  readonly madeGarbage?: (bytes: number) => void;
  /** How long another node may take to respond to a forwarded request. */
  readonly forwardTimeoutMs: number;
  /** The executable's version, shown in `/status` and the OpenAPI document. */
  readonly version: string;
  readonly metrics?: Measures;
  /** The connections of the server that runs this app. Undefined if there is no server. */
  readonly connections?: Connections;
  /** Reads the statistics of event loop stalls. Undefined if there is no server. */
  readonly stalls?: ReadStalls;
  readonly redis?: () => StatusAnswer["redis"];
  /** Undefined if access control is off. */
  readonly access?: Access | undefined;
  readonly overTls?: boolean;
}

interface Parts<Service, Measures> extends AppOptions<Service, Measures> {
  readonly bodies: Budgets["bodies"];
  readonly metrics: Measures;
}

/**
 * Responds with `here` if this controller leads, and otherwise with the leader's response. `body`
 * is the request's body, if it has one.
 */
export type AtLeader = (
  request: Request,
  here: () => Response | Promise<Response>,
  body?: string,
) => Response | Promise<Response>;

export interface ControllerHttpParts extends Parts<ControllerService, ControllerMetrics> {
  readonly atLeader: AtLeader;
}

/** What `GET /clients` and `GET /events` report on. Both are undefined if there is no server. */
export interface ActivitySources {
  /** Returns undefined if the node has no Redis port. */
  readonly redisClients?: (limit: number) => Excerpt<RedisClient> | undefined;
  readonly recentEvents?: RecentEvents;
}

/** The dependencies of a group member's or a worker's features. */
export interface HttpParts extends Parts<KvService, Metrics>, ActivitySources {
  readonly clock: ProcessClock;
  readonly scheduler: Scheduler;
  readonly writes: Writes;
  readonly budgets: Budgets;
  readonly responses: ResponseMemory;
  readonly slow: SlowRequests;
  readonly sampler: Sampler;
  readonly watches: OpenWatches;
  /** The address at which other nodes reach this node, if there is one. */
  readonly address?: string;
  /** The dependencies for requests forwarded by another node. Set only if this node forwards. */
  readonly forwarded?: HttpParts;
}

/**
 * Returns the dependencies for a request. A forwarded request gets the local-only service, so it
 * takes at most one hop and can't loop.
 */
export function partsFor(request: Request, parts: HttpParts): HttpParts {
  const { forwarded } = parts;
  return forwarded !== undefined && request.headers.has(FORWARDED_HEADER) ? forwarded : parts;
}

export interface KeyParts extends Pick<HttpParts, "writes" | "connections" | "watches" | "clock"> {
  readonly service: KeyService;
}

/** Caches the restricted services by token and database. Callers without a token share an entry. */
const VIEWS = new WeakMap<Token | HttpParts, KeyParts[]>();

/** Like `partsFor`, but restricted to one database and to the keys that the caller may access. */
export function keysFor(request: Request, parts: HttpParts, database = 0): KeyParts {
  const token = parts.access && tokenOf(request);
  // The hot path. A valid key of database 0 is its own stored name.
  if (token === undefined && database === 0) return partsFor(request, parts);
  return viewOf(token, token ? parts : partsFor(request, parts), database);
}

/**
 * Like `keysFor`, for requests on a prefix. The database comes from `?db=`. A prefix is not
 * validated like a key, so the service is wrapped in `databaseService` even for database 0.
 */
export function rangesFor(request: Request, parts: HttpParts): KeyParts {
  const token = parts.access && tokenOf(request);
  return viewOf(token, token ? parts : partsFor(request, parts), databaseIn(request.url));
}

function viewOf(token: Token | undefined, parts: HttpParts, database: number): KeyParts {
  const views = VIEWS.getOrInsertComputed(token ?? parts, () => []);
  const { service, writes } = parts;
  views[database] ??= {
    ...parts,
    service: databaseService(token ? scopeService(service, token) : service, database),
    writes: databaseWrites(token ? scopeWrites(writes, token) : writes, database),
  };
  return views[database];
}

/**
 * Adds `forwarded` if the node forwards requests. Its writes bypass the metrics, because the node
 * that the client contacted has counted them.
 */
export function withForwarded(parts: HttpParts): HttpParts {
  const here = parts.service.here ?? parts.service.partitioned?.here;
  if (here === undefined) return parts;
  return { ...parts, forwarded: { ...parts, service: here, writes: here } };
}

/** Wraps `service` to count its writes in the metrics. Every HTTP route that writes uses this. */
export function countWrites(service: Writes, metrics: Metrics): Writes {
  return {
    async execute(transaction, timing) {
      const startedAtMs = performance.now();
      try {
        const answer = await service.execute(transaction, timing);
        metrics.writeAcknowledged(performance.now() - startedAtMs, answer.acks);
        return answer;
      } catch (thrown) {
        const error = thrown instanceof KvError ? withOutcome(thrown) : thrown;
        metrics.writeFailed(performance.now() - startedAtMs, error);
        throw error;
      }
    },
  };
}
