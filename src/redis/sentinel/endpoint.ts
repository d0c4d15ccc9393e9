/** The address at which Redis clients reach a node. */
import { hostnameOf, isLoopback } from "../../base/loopback.ts";

export interface Endpoint {
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: string;
  /** It is derived from a loopback ADDRESS, so it is useless to clients on other machines. */
  readonly isLocal: boolean;
}

interface Advertised {
  readonly address: string;
  readonly redisPort: number | undefined;
  readonly redisAddress: string | undefined;
}

/** Undefined for a node without a Redis port. */
export function endpointOf({ address, redisPort, redisAddress }: Advertised): Endpoint | undefined {
  if (redisPort === undefined) return undefined;
  if (redisAddress === undefined) {
    return { host: hostnameOf(address), port: String(redisPort), isLocal: isLoopback(address) };
  }
  const port = redisAddress.slice(redisAddress.lastIndexOf(":") + 1);
  return { host: hostnameOf(`http://${redisAddress}`), port, isLocal: false };
}

/** The form that Sentinel's events use. */
export function textOf({ host, port }: Endpoint): string {
  return `${host} ${port}`;
}
