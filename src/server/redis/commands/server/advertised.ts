/** Checks that a client can use the Redis addresses that discovery names. */

import { named } from "#base/text/terms.ts";
import type { Endpoint } from "../../discovery/endpoint.ts";
import { fail } from "../../resp/reply.ts";
import type { Client } from "../../session/client.ts";

/** A loopback address, or the path of the Unix socket. */
const ON_THIS_MACHINE = /^(::1$|(::ffff:)?127\.|\/)/i;

/** Throws if the node has only a Unix socket. */
export function ownEndpoint({ server }: Client, mode: "Sentinel" | "Cluster"): Endpoint {
  const { own } = server.discovery;
  return (
    own ?? fail(`${mode} mode needs ${named("REDIS_PORT")}; set it, or connect without ${mode}.`)
  );
}

/** As in Redis Cluster, a client is sent to the kind of port that it uses. */
export function portFor({ controls }: Client, { port, tlsPort = port }: Endpoint): number {
  return Number(controls.usesTls ? tlsPort : port);
}

export function reaches({ ip }: Client, { isLocal }: Endpoint): boolean {
  return !isLocal || ON_THIS_MACHINE.test(ip);
}

export function checkReaches(client: Client, master: Endpoint): void {
  if (reaches(client, master)) return;
  fail(
    `The master's only known address is ${master.host}, which a client at ${client.ip} can't ` +
      `use; set ${named("REDIS_ADDRESS")} on each node to the host:port at which clients reach ` +
      "it.",
  );
}
