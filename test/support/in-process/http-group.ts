/**
 * A group of real nodes in the test's own process, with real HTTP servers and links. Only the
 * command line is left out.
 */

import { systemRandom } from "#base/random.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import type { Storage } from "#core/contracts/interfaces/storage.ts";
import { createEngine } from "#core/engine/engine.ts";
import { Node } from "#core/replication/node/node.ts";
import { createGroupService } from "#core/routing/group/service.ts";
import { createMemoryStorage } from "#core/storage/memory.ts";
import { createApp } from "#server/http/app.ts";
import type { LinkFaults } from "#server/transport/link-faults.ts";
import { createWebSocketNetwork } from "#server/transport/web-socket-network.ts";
import { waitUntil } from "../runner/wait-until.ts";
import { firstEpochClock } from "../stand-ins/first-epoch-clock.ts";
import { type HttpMember, HttpServer } from "./http-server.ts";
import { settingsOf } from "./node-settings.ts";

export const MAX_VALUE_BYTES = 64 * 1024;

/** The memory limit for request bodies that are being received. */
export const PENDING_BYTES = 1024 * 1024;

export interface HttpNode extends HttpMember, AsyncDisposable {
  readonly id: string;
  readonly port: number;
  readonly node: Node;
}

export interface HttpGroup extends AsyncDisposable {
  readonly leader: HttpNode;
  readonly followers: readonly HttpNode[];
  /** The leader and its followers. */
  readonly nodes: readonly HttpNode[];
  stop(): Promise<void>;
}

export interface HttpGroupOptions {
  readonly followers: number;
  readonly writeQuorum: number;
  readonly replicationTimeoutMs?: number;
  readonly maxMemoryBytes?: number;
  /** Needed for Unix times. Otherwise the wall clock stands still, and the first epoch is 1. */
  readonly hasRealTime?: boolean;
  /** Applies to the messages that a leader sends. */
  readonly faults?: LinkFaults;
}

interface HttpNodeOptions extends Omit<HttpGroupOptions, "followers"> {
  readonly id: string;
  readonly addresses: readonly string[] | undefined;
  readonly storage?: Storage;
}

/** Starts a leader and its followers in memory, without delay; resolves when all are ready. */
export async function startHttpGroup(options: HttpGroupOptions): Promise<HttpGroup> {
  const ids = Array.from({ length: options.followers }, (_, index) => `follower${index + 1}`);
  const followers = ids.map((id) => startHttpNode({ ...options, id, addresses: undefined }));
  const addresses = followers.map((follower) => follower.url);
  const leader = startHttpNode({ ...options, id: "leader", addresses });
  const nodes = [leader, ...followers];
  await Promise.all(nodes.map((node) => waitUntilReady(node)));
  const stop = async () => {
    await Promise.all(nodes.map((node) => node.stop()));
  };
  return { leader, followers, nodes, stop, [Symbol.asyncDispose]: stop };
}

/**
 * Starts one node on a free port, as a follower if it has no addresses. It may not be ready yet.
 */
export function startHttpNode(options: HttpNodeOptions): HttpNode {
  const { id, addresses, writeQuorum, replicationTimeoutMs = 20_000 } = options;
  let node: Node;
  const server = new HttpServer(replicationTimeoutMs, (link) => node.accept(link));
  const { url, port, logger, errors } = server;
  node = new Node({
    createEngine,
    settings: {
      ...settingsOf(id),
      address: url,
      cluster: "kvnode",
      role: addresses === undefined ? "follower" : "leader",
      followers: addresses ?? [],
      writeQuorum,
      replicationTimeoutMs,
    },
    clock: options.hasRealTime ? systemClock : firstEpochClock,
    random: systemRandom,
    network: createWebSocketNetwork(undefined, options.faults),
    storage: options.storage ?? createMemoryStorage(),
    logger,
  });
  const app = createApp({
    service: createGroupService(node),
    logger,
    address: url,
    maxValueBytes: MAX_VALUE_BYTES,
    maxMemoryBytes: options.maxMemoryBytes ?? Number.POSITIVE_INFINITY,
    pendingBytes: PENDING_BYTES,
    connections: server.connections,
    forwardTimeoutMs: replicationTimeoutMs,
    version: "1.0.0",
  });
  server.app = app;
  node.start();
  const stop = async () => {
    node.stop();
    await server.kill();
  };
  return { id, url, port, node, errors, routes: app.routes, stop, [Symbol.asyncDispose]: stop };
}

/** Resolves when the node's /ready succeeds. */
export async function waitUntilReady({ id, url }: Pick<HttpNode, "id" | "url">): Promise<void> {
  await waitUntil(async () => (await fetch(`${url}/ready`)).ok, { what: `${id} to be ready` });
}

/** Checks that the nodes converge, and returns their digest. A read needs `untilReplicated`. */
export async function waitUntilEqual(group: HttpGroup): Promise<string> {
  return await waitUntil(
    async () => {
      const texts = await Promise.all(
        group.nodes.map(async (node) => await (await fetch(`${node.url}/digest`)).text()),
      );
      return texts.every((text) => text === texts[0]) ? texts[0] : undefined;
    },
    { what: "all nodes to be equal" },
  );
}
