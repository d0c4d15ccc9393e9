/** Describes the connected clients, for `GET /clients`. */
import type { Excerpt, RedisClient } from "../api/activity.ts";
import type { Client } from "./client.ts";

/** Lists the `limit` most recently active clients. */
export function listClients(clients: ReadonlySet<Client>, limit: number): Excerpt<RedisClient> {
  const nowMs = performance.now();
  const active = [...clients].sort((one, other) => other.activeAtMs - one.activeAtMs);
  const items = active.slice(0, limit).map((client) => {
    const { id, address, labels, token, command } = client;
    return {
      id,
      address,
      name: labels.name,
      library: `${labels["lib-name"]} ${labels["lib-ver"]}`.trim(),
      tokenName: token?.name ?? "",
      lastCommand: command?.typed ?? "",
      subscriptions: client.subscriber?.count ?? 0,
      ageMs: Math.round(nowMs - client.connectedAtMs),
      idleMs: Math.round(nowMs - client.activeAtMs),
    };
  });
  return { count: clients.size, items };
}
