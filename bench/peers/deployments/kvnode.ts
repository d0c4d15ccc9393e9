/** Our own group: one leader and five followers, in memory or on disk, without simulated delay. */
import { Group } from "../../cluster/group.ts";
import { freePorts, HOST, nodeCommand } from "../../cluster/node-process.ts";
import { BenchError } from "../../runner/bench-error.ts";
import { type Deployment, type Place, REPLICAS, type Target } from "./deployment.ts";

/** Resolves when every follower is synced and every node says that it is ready. */
export async function startKvnode(
  { storage, protocol }: { storage: "memory" | "disk"; protocol: "HTTP" | "RESP" },
  { directory, logDirectory, quorum, settings }: Place,
): Promise<Deployment> {
  const redisPorts = protocol === "RESP" ? freePorts(REPLICAS + 1) : undefined;
  const group = await Group.start({
    ...{ followers: REPLICAS, writeQuorum: quorum, logDirectory },
    dataDirectory: storage === "disk" ? directory : undefined,
    settingsOf: (slot) => ({
      ...settings,
      ...(redisPorts && { REDIS_PORT: String(redisPorts[slot]) }),
    }),
  });
  try {
    await Promise.all(group.running.map((slot) => group.ready(slot)));
  } catch (error) {
    await group.stop();
    throw error;
  }
  const targetOf = (slot: number): Target => ({
    host: HOST,
    port: redisPorts?.[slot] ?? Number(new URL(group.addressOf(slot)).port),
  });
  const leader = targetOf(0);
  const all = group.running.map(targetOf);
  let held = quorum;
  return {
    description:
      `kvnode (${nodeCommand().name}), ${storage === "disk" ? "on disk" : "in memory"}, ` +
      `1 leader, ${REPLICAS} followers, asked over ${protocol}`,
    processIds: () => group.processIds,
    targets: async () => ({ leader, all }),
    async setQuorum(wanted) {
      if (wanted === held) return;
      const response = await fetch(`${group.leader}/config`, {
        method: "PATCH",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify({ writeQuorum: wanted }),
      });
      if (!response.ok) {
        throw new BenchError(`kvnode does not take quorum ${wanted}: ${await response.text()}`);
      }
      held = wanted;
    },
    check: () => group.check(),
    stop: () => group.stop(),
  };
}
