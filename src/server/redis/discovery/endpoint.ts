/** The address at which Redis clients reach a node. */

import { createHash } from "node:crypto";
import { mixBits, sha256Prefix } from "#base/encoding/hash.ts";
import { hostnameOf, isLoopback } from "#base/endpoints/loopback.ts";
import { maxOf } from "#base/structures/arrays.ts";
import type { Announced } from "../../config/settings.ts";

export interface Endpoint {
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: string;
  /** Whether the host comes from a loopback ADDRESS, and so is useless on other machines. */
  readonly isLocal: boolean;
  /** The announced names. Cluster clients also learn the one that is not `host`. */
  readonly ip?: string | undefined;
  readonly hostname?: string | undefined;
  /** The port for cluster clients that use TLS, if it is not `port`. */
  readonly tlsPort?: string | undefined;
}

interface Advertised {
  readonly address: string;
  readonly redisPort: number | undefined;
  readonly redisAddress: string | undefined;
  readonly redisAnnounced?: Announced | undefined;
}

/** Undefined for a node without a Redis port. */
export function endpointOf(settings: Advertised): Endpoint | undefined {
  const { address, redisPort, redisAddress, redisAnnounced } = settings;
  if (redisPort === undefined) return undefined;
  if (redisAddress === undefined) {
    const { host, port = redisPort, tlsPort, ...names } = redisAnnounced ?? {};
    const isLocal = host === undefined && isLoopback(address);
    const ports = { port: String(port), tlsPort: tlsPort?.toString() };
    return { host: host ?? hostnameOf(address), isLocal, ...ports, ...names };
  }
  const port = redisAddress.slice(redisAddress.lastIndexOf(":") + 1);
  return { host: hostnameOf(`http://${redisAddress}`), port, isLocal: false };
}

/** Formats an endpoint as in Sentinel's events. */
export function textOf({ host, port }: Endpoint): string {
  return `${host} ${port}`;
}

/** The ID by which clients know the node at this endpoint. Every node derives the same one. */
export function idOf(endpoint: Endpoint): string {
  return createHash("sha1").update(textOf(endpoint)).digest("hex");
}

/**
 * Chooses an endpoint for a client's IP address by rendezvous hashing, so that the order of the
 * endpoints does not matter, and a node that comes or goes moves only its own clients. All releases
 * must make the same choice.
 */
export function chooserOf(endpoints: readonly Endpoint[]): (ip: string) => Endpoint | undefined {
  const seeds = endpoints.map((endpoint) => sha256Prefix(textOf(endpoint)));
  return (ip) => {
    const hash = sha256Prefix(ip);
    const scores = seeds.map((seed) => mixBits(seed ^ hash));
    return endpoints[scores.indexOf(maxOf(scores))];
  };
}
