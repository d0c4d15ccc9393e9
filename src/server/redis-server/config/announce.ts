/** The `cluster-announce-*` directives. As in Redis, they take effect only in cluster mode. */

import { hostnameOf } from "#base/endpoints/loopback.ts";
import { parseRedisAddress } from "../../config/address.ts";
import { NotAllowed } from "../../config/setting.ts";
import type { Announced, GroupNodeSettings, RedisPlace } from "../../config/settings.ts";
import { parseAt } from "./read.ts";
import { choice, integer } from "./values.ts";

/** There is no cluster bus, so its port and the node's name in its log are left out. */
export const ANNOUNCING =
  /^cluster-(announce-(?!bus-port|human-nodename)|preferred-endpoint-type$)/;

const TYPE = "cluster-preferred-endpoint-type";
const PORT = integer(0, 65_535);
const ENDPOINT_TYPE = choice("ip", "hostname", "unknown-endpoint");

/** Removes the directives that take effect from `given`, and parses them. Throws SettingError. */
export function takeAnnounced(
  given: Map<string, string>,
  node: Pick<GroupNodeSettings, "redisDiscovery" | "redisAddress">,
  places: readonly RedisPlace[],
): Announced | undefined {
  if (node.redisDiscovery !== "cluster" || node.redisAddress !== undefined) return undefined;
  function read<T>(name: string, parse: (values: readonly string[]) => T): T | undefined {
    const value = given.get(name);
    return value ? parseAt(name, "the configuration", () => parse([value])) : undefined;
  }
  const hostIn = (name: string) => read(`cluster-announce-${name}`, parseHost);
  // Valkey has directives for what only clients are told.
  const portIn = (name: string) =>
    read(`cluster-announce-client-${name}`, PORT) || read(`cluster-announce-${name}`, PORT);
  const ip = hostIn("client-ipv4") ?? hostIn("client-ipv6") ?? hostIn("ip");
  const hostname = hostIn("hostname");
  const type = read(TYPE, ENDPOINT_TYPE);
  const [plain, tls] = [undefined, true].map((kind) => places.find((it) => it.tls === kind)?.port);
  const port = portIn("port") || plain;
  const tlsPort = tls && (portIn("tls-port") || (plain === undefined && port) || tls);
  for (const name of given.keys()) {
    const isHonored = name === TYPE ? type !== "unknown-endpoint" : ANNOUNCING.test(name);
    if (isHonored) given.delete(name);
  }
  const host = type === "hostname" ? (hostname ?? ip) : ip;
  const ports = plain === undefined ? { port: tlsPort, tlsPort: undefined } : { port, tlsPort };
  return { host, ip, hostname, ...ports };
}

function parseHost([text = ""]: readonly string[]): string {
  try {
    return hostnameOf(
      `http://${parseRedisAddress(text.includes(":") ? `[${text}]:1` : `${text}:1`)}`,
    );
  } catch (error) {
    if (!(error instanceof NotAllowed)) throw error;
    throw new NotAllowed("expected the host at which clients reach this node, without a port");
  }
}
