/** Serves a node that has links to others and keys of its own: of one group, or a worker. */

import { version } from "../../package.json";
import type { OnLinkRules } from "../api/link-rules.ts";
import type { KvService } from "../api/service.ts";
import type { Storage } from "../api/storage.ts";
import { sharpenSleeps, systemClock } from "../base/clock.ts";
import {
  MESSAGE_GARBAGE_BYTES,
  REQUEST_GARBAGE_BYTES,
  YoungGarbage,
} from "../base/young-garbage.ts";
import { withListeningPort } from "../config/read-settings.ts";
import type { GroupNodeSettings, WorkerSettings } from "../config/settings.ts";
import { createApp } from "../http/app.ts";
import { createMetrics } from "../http/metrics/metrics.ts";
import { measureStorage } from "../http/metrics/storage-metrics.ts";
import { RedisListener } from "../redis/listener.ts";
import type { AcceptLink, Network } from "../replication/links/network.ts";
import { createMemoryStorage } from "../storage/memory.ts";
import { openSqliteStorage } from "../storage/sqlite.ts";
import {
  createPeerSockets,
  createWebSocketNetwork,
  type LinkMeter,
} from "../transport/web-socket-network.ts";
import { faultsBy } from "./faults.ts";
import { type Asked, serveProcess } from "./process.ts";
import { orRefuse } from "./start-failure.ts";

/** A node that is told to stop finishes what is under way within this time. */
export const DRAIN_MS = 1_500;

/** What runs behind the port. */
export interface Served {
  readonly accept: AcceptLink;
  readonly service: KvService;
  /** For the Redis port: it sends calls on to the leader also where `service` refuses them. */
  readonly anyKey: KvService;
  start(): void;
  /** It was told to stop: finishes what is under way. */
  end(): Promise<void>;
}

export interface ServeOptions<S> extends Asked<S> {
  /** The longest that a request may take. */
  readonly requestMsMax: number;
  /** Faults of its links, where they are tried out. */
  readonly onLinkRules?: OnLinkRules | undefined;
  create(parts: {
    readonly settings: S;
    readonly network: Network;
    readonly storage: Storage;
  }): Served;
}

/** Until it is told to stop. Throws CommandError where port, directory or setting can't be used. */
export async function servePeerNode<S extends GroupNodeSettings | WorkerSettings>(
  options: ServeOptions<S>,
): Promise<void> {
  const { asked, described, logger, owner, requestMsMax, create, onLinkRules } = options;
  sharpenSleeps();
  const { redisPort } = asked;
  let served: Served;
  const metrics = createMetrics({ ...asked, events: logger.counts });
  const garbage = new YoungGarbage(systemClock);
  const meter = collecting(garbage, metrics.links);
  const faults = faultsBy(onLinkRules);
  const peers = createPeerSockets((link) => served.accept(link), meter, faults);
  return serveProcess({
    ...{ asked, described, logger, owner, requestMsMax },
    peers,
    start({ port, connections, security, closeLast }) {
      const storage = orRefuse(() => openStorage(asked));
      closeLast(storage);
      const settings = withListeningPort(asked, port);
      const measured = measureStorage(storage, metrics.storage);
      const network = createWebSocketNetwork(meter, faults);
      served = orRefuse(() => create({ settings, network, storage: measured }));
      const app = createApp({
        service: served.service,
        logger,
        address: settings.address,
        maxValueBytes: settings.maxValueBytes,
        pendingBytes: settings.pendingBytes,
        metrics,
        connections,
        access: security.access,
        overTls: security.certificates.server !== undefined,
        forwardTimeoutMs: settings.replicationTimeoutMs,
        version,
      });
      const openRedis = (port: number) =>
        new RedisListener({
          ...{ ...settings, ...security, port, logger, version },
          ...{ service: served.anyKey, meter: metrics, durable: asked.dataDirectory !== undefined },
          received: (bytes) => garbage.made(MESSAGE_GARBAGE_BYTES + bytes),
        });
      const redis = redisPort === undefined ? undefined : orRefuse(() => openRedis(redisPort));
      if (redis !== undefined) {
        closeLast(redis);
        metrics.addRedis(() => redis.counts());
      }
      served.start();
      owner?.started({ service: served.anyKey, port, redisPort: redis?.port });
      return {
        fetch(request) {
          garbage.made(REQUEST_GARBAGE_BYTES);
          return app.fetch(request);
        },
        async end() {
          await Promise.all([redis?.drain(), served.end()]);
        },
      };
    },
  });
}

/** A meter that tells `garbage` of each message: sent or received, it is soon garbage. */
function collecting(garbage: YoungGarbage, meter: LinkMeter): LinkMeter {
  return {
    sent(bytes) {
      garbage.made(MESSAGE_GARBAGE_BYTES + bytes);
      meter.sent(bytes);
    },
    received(bytes) {
      garbage.made(MESSAGE_GARBAGE_BYTES + bytes);
      meter.received(bytes);
    },
  };
}

/** In memory unless a directory is named. */
function openStorage({
  dataDirectory: directory,
  nodeId,
}: Pick<GroupNodeSettings, "dataDirectory" | "nodeId">): Storage {
  return directory === undefined ? createMemoryStorage() : openSqliteStorage({ directory, nodeId });
}
