/** Where the node listens, and what keeps its HTTP port from offering more than the password. */

import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { isLoopback, isLoopbackHost } from "#base/loopback.ts";
import { checkSocketPath } from "../../config/paths.ts";
import { SettingError } from "../../config/setting.ts";
import type { GroupNodeSettings, RedisPlace } from "../../config/settings.ts";
import type { Parsed } from "../../config/table.ts";
import { parseAt, type RedisConfig, type Values } from "./read.ts";
import { type BindAddress, parseBind } from "./values.ts";
import type { Variables } from "./variables.ts";

export const DEFAULT_PORT = 6379;
const EVERYWHERE = parseBind(["*", "-::*"]);

export function networkOf(
  values: RedisConfig["values"],
  own: Variables,
  isMember: boolean,
): Parsed {
  const { port, bind = [], unixsocket, unixsocketperm, dir } = values;
  const network: Parsed = values["tls-port"] ? tlsOf(values, isMember) : {};
  if (port !== undefined) network.REDIS_PORT = port || undefined;
  if (unixsocketperm) network.REDIS_SOCKET_MODE = unixsocketperm;
  if (unixsocket) {
    const check = () => checkSocketPath(resolve(dir, unixsocket));
    network.REDIS_SOCKET = parseAt("unixsocket", "the configuration", check);
  }
  // HTTP has only one address, so it gets one that other nodes can reach.
  const first = bind.find((one) => !one.isOptional && !isLoopbackHost(one.host)) ?? bind[0];
  if (values.bind && own.HOST === undefined) network.HOST = first?.host ?? "127.0.0.1";
  return network;
}

function tlsOf(values: RedisConfig["values"], isMember: boolean): Parsed {
  const path = (name: `tls-${"cert" | "key" | "ca-cert"}-file`, otherwise = "") => {
    if (values[name]) return resolve(values.dir, values[name]);
    throw new SettingError(`tls-port needs ${name}: set it to a PEM file${otherwise}.`);
  };
  const tls: Parsed = { TLS_CERT: path("tls-cert-file"), TLS_KEY: path("tls-key-file") };
  if ((values["tls-auth-clients"] ?? "yes") === "yes") {
    tls.TLS_CLIENT_CA = path("tls-ca-cert-file", ", or set tls-auth-clients to no");
  }
  if (isMember && values["tls-ca-cert-file"]) tls.TLS_CA = path("tls-ca-cert-file");
  return tls;
}

export function bindOf({ bind }: Values, own: Variables, host: string): readonly BindAddress[] {
  return bind ?? (own.HOST === undefined ? EVERYWHERE : [{ host, isOptional: false }]);
}

export function placesOf(values: Values, bind: readonly BindAddress[], port = 0): RedisPlace[] {
  const { "tls-port": tlsPort = 0, "tls-protocols": allowsTls12 = true } = values;
  if (tlsPort !== 0 && tlsPort === port) {
    throw new SettingError("port and tls-port are the same: set port to 0 to serve only TLS.");
  }
  const tls = allowsTls12 ? "1.2" : "1.3";
  return bind.flatMap((address): RedisPlace[] => [
    ...(port === 0 ? [] : [{ ...address, port }]),
    ...(tlsPort === 0 ? [] : [{ ...address, port: tlsPort, tls } as const]),
  ]);
}

interface Exposure {
  readonly hasPassword: boolean;
  readonly isProtected: boolean;
  readonly isMember: boolean;
}

/** Anyone who may pose as a node can read and write everything. */
export function peerSecretsOf(settings: GroupNodeSettings, exposure: Exposure) {
  const { peerSecrets } = settings.security;
  const { hasPassword, isProtected, isMember } = exposure;
  if (peerSecrets !== undefined && !peerSecrets.includes("")) return peerSecrets;
  const spansHosts = ![...(settings.members ?? []), ...settings.followers].every(isLoopback);
  if (isMember && (hasPassword || (isProtected && spansHosts))) {
    throw new SettingError(
      `A member ${hasPassword ? "with a password" : "in protected mode"} must be able to tell ` +
        "other nodes from clients: set the same KVNODE_PEER_SECRET, without a trailing comma, on " +
        "all of them.",
    );
  }
  return hasPassword ? [randomBytes(32).toString("hex")] : peerSecrets;
}
