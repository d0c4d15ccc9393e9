/**
 * WARM_UP: the runtime compiles code when it has run for a while, and until then a node is several
 * times slower. So before a node opens its port, it runs a group of its own in this process, on
 * free ports of 127.0.0.1, and writes to it. Nothing of that group is kept or counted.
 */

import { version } from "../../../package.json";
import { systemClock as clock } from "../../base/clock.ts";
import { type Logger, silentLogger as logger } from "../../base/log.ts";
import { systemRandom as random } from "../../base/random.ts";
import { stopSignals } from "../../base/stop-signals.ts";
import { readSettings, withListeningPort } from "../../config/read-settings.ts";
import type { GroupNodeSettings } from "../../config/settings.ts";
import { createApp } from "../../http/app.ts";
import { Connections } from "../../http/connections.ts";
import { createMetrics } from "../../http/metrics.ts";
import { listen } from "../../http/server.ts";
import { RedisListener } from "../../redis/listener.ts";
import { Node } from "../../replication/node.ts";
import { Certificates } from "../../security/certificates.ts";
import { createMemoryStorage } from "../../storage/memory.ts";
import { createHttpForward } from "../../transport/http-forward.ts";
import { createPeerSockets, createWebSocketNetwork } from "../../transport/web-socket-network.ts";
import { AnyNodeService } from "../../worker/any-node.ts";
import { HTTP_CALLS, load, REDIS_CALLS } from "./load.ts";

/** Each round has a new group: code that has seen one alone is compiled for that one. */
const ROUNDS = 3;

/**
 * False where the process was told to stop meanwhile. To be called before it has a dialler of its
 * own: that group has neither TLS nor a secret.
 */
export async function warmUp(forMs: number, redis: boolean, log: Logger): Promise<boolean> {
  const told = new AbortController();
  for (const signal of stopSignals()) process.once(signal, () => told.abort());
  log.info("node.warming", { forMs });
  let writes = 0;
  for (let round = 0; round < ROUNDS && !told.signal.aborted; round++) {
    const signal = AbortSignal.any([told.signal, AbortSignal.timeout(Math.ceil(forMs / ROUNDS))]);
    await using stack = new AsyncDisposableStack();
    const followers = [1, 2].map((number) =>
      start(stack, { ROLE: "follower", NODE_ID: `f${number}` }),
    );
    const FOLLOWERS = followers.map(({ address }) => address).join();
    const { port, redisPort, service } = start(stack, { FOLLOWERS, WRITE_QUORUM: "1" });
    await Promise.all([
      load(port, HTTP_CALLS, signal),
      redis && load(redisPort, REDIS_CALLS, signal),
    ]);
    writes += service.status().watermark;
  }
  log.info("node.warmed", { writes });
  return !told.signal.aborted;
}

function start(stack: AsyncDisposableStack, own: Readonly<Record<string, string>>) {
  const env = { HOST: "127.0.0.1", PORT: "0", ...own };
  const asked = readSettings({ env }).settings as GroupNodeSettings;
  const { nodeId, replicationTimeoutMs: timeoutMs } = asked;
  const connections = new Connections({ connectionsMax: asked.maxConnections, logger });
  const peers = createPeerSockets((link) => node.accept(link));
  const fetch = (request: Request): Response | Promise<Response> => app.fetch(request);
  const server = listen({ ...asked, requestMsMax: timeoutMs, connections, peers, fetch });
  const settings = withListeningPort(asked, server.port);
  const [network, storage] = [createWebSocketNetwork(), createMemoryStorage()];
  const node: Node = new Node({ settings, network, storage, clock, random, logger });
  const forward = createHttpForward({ nodeId, timeoutMs });
  const service = new AnyNodeService(node, { forward, clock });
  const metrics = createMetrics();
  const parts = { ...settings, service, logger, version, access: undefined };
  const app = createApp({ ...parts, metrics, connections, forwardTimeoutMs: timeoutMs });
  const certificates = new Certificates({}, logger);
  const redis = new RedisListener({
    ...parts,
    port: 0,
    certificates,
    meter: metrics,
    durable: false,
    received() {},
  });
  node.start();
  stack.defer(async () => {
    node.stop();
    forward.close();
    redis.close();
    connections.stop();
    await server.stop(true);
  });
  return { ...settings, service, redisPort: redis.port };
}
