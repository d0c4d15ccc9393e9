/** Decides where the node listens, and keeps its HTTP port from bypassing the Redis password. */

import { resolve } from "node:path";
import { isLoopback, isLoopbackHost } from "#base/endpoints/loopback.ts";
import type { TlsPolicy } from "#base/endpoints/tls-policy.ts";
import { named } from "#base/text/terms.ts";
import { checkSocketPath } from "../../config/paths.ts";
import { isStrict, needsPeerSecret, secretsBeside } from "../../config/security.ts";
import { SettingError } from "../../config/setting.ts";
import type { GroupNodeSettings, RedisPlace, User } from "../../config/settings.ts";
import type { Parsed } from "../../config/values.ts";
import { parseAt, type RedisConfig, type Values } from "./read.ts";
import { tlsFilesOf } from "./tls.ts";
import { protectsNoKeys } from "./users.ts";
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
  const network: Parsed = values["tls-port"] ? tlsFilesOf(values, own, isMember) : {};
  if (port !== undefined) network.REDIS_PORT = port || undefined;
  if (unixsocketperm) network.REDIS_SOCKET_MODE = unixsocketperm;
  if (unixsocket) {
    const check = () => checkSocketPath(resolve(dir, unixsocket));
    network.REDIS_SOCKET = parseAt("unixsocket", "the configuration", check);
  }
  // The HTTP server binds only one address, so prefer one that other nodes can reach.
  const first = bind.find((one) => !one.isOptional && !isLoopbackHost(one.host)) ?? bind[0];
  if (values.bind && own.HOST === undefined) network.HOST = first?.host ?? "127.0.0.1";
  return network;
}

export function bindOf({ bind }: Values, own: Variables, host: string): readonly BindAddress[] {
  return (
    bind ?? (own.HOST === undefined ? EVERYWHERE : [{ written: host, host, isOptional: false }])
  );
}

export function placesOf(values: Values, bind: readonly BindAddress[], port = 0): RedisPlace[] {
  const { "tls-port": tlsPort = 0 } = values;
  if (tlsPort !== 0 && tlsPort === port) {
    throw new SettingError("port and tls-port are the same: set port to 0 to serve only TLS.");
  }
  // As in Redis, a listener on an IPv6 address does not accept IPv4 connections.
  const at = (number: number, setting: string) => ({
    port: number,
    ipv6Only: true,
    setBy: { host: values.bind ? "bind" : named("HOST"), port: setting },
  });
  return bind.flatMap(({ host, isOptional }): RedisPlace[] => [
    ...(port === 0 ? [] : [{ host, isOptional, ...at(port, named("REDIS_PORT")) }]),
    ...(tlsPort === 0
      ? []
      : [{ host, isOptional, ...at(tlsPort, "tls-port"), tls: true } as const]),
  ]);
}

interface Exposure {
  readonly users: readonly User[] | undefined;
  /** The value of `protected-mode`. */
  readonly protects: boolean;
  readonly isMember: boolean;
  readonly tlsPolicy: TlsPolicy;
  /** The Redis ports, and the HTTP port if there is one. */
  readonly ports: readonly Pick<RedisPlace, "host" | "tls">[];
}

export function accessOf(node: GroupNodeSettings, exposure: Exposure) {
  const { protects, isMember, tlsPolicy, ports } = exposure;
  const users = exposure.users && protectsNoKeys(exposure.users) ? undefined : exposure.users;
  const { tokensFile, tls } = node.security;
  if (users !== undefined && tokensFile !== undefined) {
    throw new SettingError(
      `${named("TOKENS_FILE")} is set beside requirepass or users: keep only one kind.`,
    );
  }
  const admitsAll = users?.some(({ name, hashes }) => name === "default" && !hashes) ?? !tokensFile;
  const isProtected = protects && admitsAll;
  const needsCertificate =
    (tls.TLS_CLIENT_CA ?? tlsPolicy.clientAuthorities) && !tlsPolicy.isCertificateOptional;
  const isExposed = (port: Exposure["ports"][number]) =>
    !isLoopbackHost(port.host) && !(port.tls && needsCertificate);
  const hasPassword = (users ?? tokensFile) !== undefined;
  return {
    isProtected,
    hasCredentials: !admitsAll || Boolean(tls.TLS_CERT && needsCertificate),
    isOpen: admitsAll && !protects && ports.some(isExposed),
    peerSecrets: peerSecretsOf(node, { hasPassword, isProtected, isMember }),
  };
}

/**
 * Returns the secrets with which nodes authenticate each other. A password or protected mode would
 * be useless without them, because anyone who poses as a node can read and write everything.
 */
function peerSecretsOf(
  { security: { peerSecrets }, members = [], followers }: GroupNodeSettings,
  {
    hasPassword,
    isProtected,
    isMember,
  }: Record<"hasPassword" | "isProtected" | "isMember", boolean>,
) {
  if (hasPassword) return secretsBeside("a password", peerSecrets, isMember);
  const spansHosts = ![...members, ...followers].every(isLoopback);
  if (isMember && isProtected && spansHosts && !isStrict(peerSecrets)) {
    throw needsPeerSecret("in protected mode");
  }
  return peerSecrets;
}
