/** Three kvnode nodes in memory, with automatic failover. */

import { freePorts, HOST } from "../../test/support/processes/free-port.ts";
import { Group } from "../cluster/group.ts";
import { FREEZE_TIMEOUTS, SENTINEL_NAME, type Store, type StoreOptions } from "./store.ts";

/** Clients stay at the last node, which never fails, or use Sentinel mode to follow the leader. */
export async function startKvnodeStore(
  { timeoutMs, logDirectory, proxy }: StoreOptions,
  clients: "survivor" | "sentinel" = "survivor",
): Promise<Store> {
  const ports = freePorts(3);
  const survivor = clients === "survivor" ? ports.length - 1 : undefined;
  await using onError = new AsyncDisposableStack();
  const group = await Group.start({
    followers: 2,
    writeQuorum: 1,
    numbered: true,
    logDirectory,
    proxy,
    failoverTimeout: `${timeoutMs}ms`,
    settingsOf: (slot) => ({ REDIS_PORT: String(ports[slot]) }),
  });
  await onError.use(group).upgraded();
  onError.move();
  return {
    description: `three nodes in memory, WRITE_QUORUM=1, FAILOVER_TIMEOUT=${timeoutMs}ms`,
    endpoint:
      survivor === undefined
        ? { host: HOST, ports, sentinelName: SENTINEL_NAME }
        : { host: HOST, ports: ports.slice(survivor) },
    async prepare() {
      await group.until("a node without clients to lead", async () => {
        if ((await group.findLeader()).slot !== survivor) return true;
        return (await fetch(`${group.addressOf(0)}/admin/promote`, { method: "POST" })).ok;
      });
      await group.synced();
    },
    async failOver(fault) {
      const { slot } = await group.findLeader();
      const at = performance.now();
      if (fault === "kill") {
        await group.kill([slot]);
        await group.findLeader();
        await group.run([slot]);
      } else {
        group.pause(slot);
        await Bun.sleep(FREEZE_TIMEOUTS * timeoutMs);
        await group.findLeader();
        group.resume(slot);
      }
      await group.ready(slot);
      await group.synced();
      return at;
    },
    [Symbol.asyncDispose]: () => group.stop(),
  };
}
