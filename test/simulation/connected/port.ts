/** The real Redis port and Sentinel discovery of a simulated process, on simulated sockets. */
import type { SocketHandler } from "bun";
import { silentLogger } from "#base/logging/log.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { SlowLog } from "#core/contracts/requests/slow-log.ts";
import type { Node } from "#core/replication/node/node.ts";
import type { PeerDirectory } from "#core/routing/peers/directory.ts";
import { Mesh } from "#core/routing/peers/mesh.ts";
import type { Process } from "#playground/simulation/machine.ts";
import { readSettings } from "#server/config/read-settings.ts";
import type { GroupNodeSettings } from "#server/config/settings.ts";
import { RedisListener } from "#server/redis/connection/listener.ts";
import type { Certificates } from "#server/security/certificates.ts";
import { createCommands, watchGroup } from "#server/serving/commands.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";

const ENV = { DATA_DIR: "none", HOST: "0.0.0.0", REDIS_PORT: "6379", MAX_MEMORY: "1GiB" };
export const DEFAULTS = readSettings({ env: ENV }).settings as GroupNodeSettings;
const NO_TLS = { server: undefined, onRenewal() {} } as unknown as Certificates;

/** What a member of a group or a worker serves its Redis clients with. */
export interface Served {
  readonly node: Node;
  readonly service: KvService;
  readonly directory: PeerDirectory;
}

export interface Port extends Served {
  readonly process: Process;
  /** What the runtime would call for each event of a socket. */
  readonly handler: SocketHandler<unknown>;
}

export function openPort(world: SimulatedWorld, process: Process, served: Served): Port {
  const { name } = process;
  const { clock } = served.node;
  const error = (event: string, fields?: object) =>
    world.unexpectedError(name, `${event} ${JSON.stringify(fields)}`);
  const role = served.service.partitioned ? { role: "worker" } : {};
  const { maxMemoryBytes = DEFAULTS.maxMemoryBytes, ...own } = served.node.settings;
  const settings = { ...DEFAULTS, ...own, maxMemoryBytes, ...role } as GroupNodeSettings;
  const parts = {
    ...served,
    settings,
    clock,
    logger: { ...silentLogger, error },
    stalls: () => ({ count: 0, totalMs: 0, longestMs: 0 }),
    version: "simulated",
    durable: world.parameters.durable,
  };
  const peers = new Mesh({ ...parts, network: world.network.endpoint(process) });
  const { server } = createCommands({ ...parts, peers });
  let handler: unknown;
  const listen = (options: { socket: unknown }) => {
    handler = options.socket;
    return { port: server.port };
  };
  new RedisListener({
    ...settings,
    ...parts,
    ...server,
    slowLog: new SlowLog(Number.POSITIVE_INFINITY, clock),
    meter: { writeAcknowledged() {}, writeFailed() {} },
    madeGarbage() {},
    access: undefined,
    certificates: NO_TLS,
    listen: listen as unknown as typeof Bun.listen,
  });
  watchGroup(served.node, server);
  served.service.watchOutages?.();
  return { ...served, process, handler: handler as Port["handler"] };
}
