/** Three kvnode nodes in memory, with automatic failover. */
import { connect } from "node:net";
import { AbstractConnector } from "ioredis";
import { Group } from "../cluster/group.ts";
import { freePorts, HOST } from "../cluster/node-process.ts";
import { delayPort, type Store, type StoreOptions } from "./store.ts";

const DISCONNECT_TIMEOUT_MS = 2_000;

export async function startKvnodeStore(options: StoreOptions): Promise<Store> {
  const { timeoutMs, delayMs, logDirectory } = options;
  const ports = freePorts(3);
  // A command at a surviving node then waits for the next leader instead of failing.
  const REPLICATION_TIMEOUT = `${3 * timeoutMs}ms`;
  await using onError = new AsyncDisposableStack();
  const proxies = onError.use(new AsyncDisposableStack());
  const group = await Group.start({
    followers: 2,
    writeQuorum: 1,
    numbered: true,
    logDirectory,
    failoverTimeout: `${timeoutMs}ms`,
    proxyOf: (port) => delayPort(port, delayMs, proxies),
    settingsOf: (slot) => ({ REDIS_PORT: String(ports[slot]), REPLICATION_TIMEOUT }),
  });
  onError.use(group);
  for (const slot of group.running) {
    const isUpgraded = async () => (await group.statusOf(slot))?.upgraded === true;
    await group.until("the group to enable its new features", isUpgraded);
  }
  const stack = onError.move();
  return {
    description:
      `three nodes in memory, WRITE_QUORUM=1, FAILOVER_TIMEOUT=${timeoutMs}ms, ` +
      `REPLICATION_TIMEOUT=${REPLICATION_TIMEOUT}`,
    connection: { Connector: connectorFor(ports) },
    async failOver() {
      const { slot } = await group.findLeader();
      const killedAt = performance.now();
      await group.kill([slot]);
      await group.findLeader();
      await group.run([slot]);
      await group.ready(slot);
      await group.synced();
      return killedAt;
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

/** Each attempt of a connection goes to the next node, as in docs/redis/queues.md. */
function connectorFor(ports: readonly number[]) {
  return class NextNode extends AbstractConnector {
    #attempts = 0;

    constructor() {
      super(DISCONNECT_TIMEOUT_MS);
    }

    override async connect() {
      this.stream = connect(ports[this.#attempts++ % ports.length] ?? 0, HOST);
      return this.stream;
    }
  };
}
