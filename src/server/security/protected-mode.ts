/** Protected mode, in which a node without credentials serves only its own machine. */

import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import { attempt } from "#base/attempt.ts";
import { atMost } from "#base/clock.ts";
import {
  hostnameOf,
  isLoopback,
  isLoopbackHost,
  withoutMapping,
} from "#base/endpoints/loopback.ts";
import type { Logger } from "#base/logging/log.ts";
import { headerIn } from "#base/net/http-connection.ts";
import { lookUp } from "#base/net/lookup.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { named } from "#base/text/terms.ts";
import { configuredPeers } from "../config/read-settings.ts";
import { SettingError } from "../config/setting.ts";
import type { ProtectedMode, Settings } from "../config/settings.ts";

/** Marks a refusal for a node that dials, which reads only the head of a response. */
export const PROTECTED_HEADER = "x-kvnode-protected";

/** How long the list of interfaces is reused, because reading it takes several system calls. */
const INTERFACES_MS = 1_000;
/** How long a start waits for the names of peers. Later answers are checked at each dial. */
const LOOKUPS_MS_MAX = 1_000;

function remedies(): string {
  return (
    `set ${named("REQUIREPASS")} or ${named("TOKENS_FILE")} (and ${named("PEER_SECRET")} if it ` +
    `has peers), or ${named("HOST")}=0.0.0.0 if its network is trusted`
  );
}

/** What another machine is told. Redis's own words stay, because clients match them. */
export function refusalIn(mode: ProtectedMode): string {
  return mode === "kvnode"
    ? `This node is running in protected mode, and serves only its own machine: ${remedies()}.`
    : "Redis is running in protected mode because protected mode is enabled and no password is " +
        "set for the default user. Only clients on its own host may connect. Start it with " +
        "requirepass, or with protected-mode no if its network is trusted.";
}

export function logDenial(logger: Logger, from: string): void {
  const reason = "In protected mode, this node serves only its own machine.";
  logger.warn("access.denied", { from: withoutMapping(from), reason });
}

/** Explains the response of a node in protected mode. Undefined for any other response. */
export function whyDenied(head: string): string | undefined {
  const mode = headerIn(head, PROTECTED_HEADER);
  if (mode === undefined) return undefined;
  const remedy = mode === "redis" ? "set KVNODE_PEER_SECRET, or protected-mode no" : remedies();
  return `it serves only its own machine (protected mode): on that node, ${remedy}`;
}

/** Whether a client at this IP address is served. */
export function isServed(mode: ProtectedMode, ip: string): boolean {
  return isLoopbackHost(ip) || (mode === "kvnode" && interfaceAddresses().includes(bare(ip)));
}

function bare(ip: string): string {
  return withoutMapping(ip).replace(/%.*/, "");
}

let interfaces = { addresses: [] as string[], readAtMs: Number.NEGATIVE_INFINITY };

/** The IP addresses of this machine. Empty in a sandbox that forbids listing them. */
export function interfaceAddresses(): readonly string[] {
  const nowMs = performance.now();
  if (nowMs - interfaces.readAtMs > INTERFACES_MS) {
    const all = Object.values(attempt(networkInterfaces) ?? {}).flatMap((each = []) => each);
    interfaces = { addresses: all.map(({ address }) => address), readAtMs: nowMs };
  }
  return interfaces.addresses;
}

/** Says why a node in protected mode can't work with the peer at this URL. */
export function whyOutOfReach(peer: string): string {
  return (
    `${new URL(peer).host} is on another machine, but this node serves only its own ` +
    `(protected mode): ${remedies()}`
  );
}

/**
 * Throws SettingError if the node is in protected mode, and its settings name a peer that is known
 * to be on another machine. A name that has no address yet may still turn out to be local.
 */
export async function refuseRemotePeers(settings: Settings): Promise<void> {
  if (settings.protectedMode === undefined) return;
  const members = ("members" in settings && settings.members) || [];
  const peers = [...new Set([...configuredPeers(settings), ...members])];
  const remote = new Set<string>();
  const lookups = peers
    .filter((peer) => !isLoopback(peer) && peer !== settings.address)
    .map(async (peer) => {
      const host = hostnameOf(peer);
      // A URL has a mapped IPv4 address in hexadecimal, so only the dial can judge it.
      if (host.startsWith("::ffff:")) return;
      const ips = isIP(host) === 0 ? await lookUp(host) : [host];
      if (!ips.some((ip) => isServed("kvnode", ip))) remote.add(peer);
    });
  await atMost(systemClock, LOOKUPS_MS_MAX, Promise.allSettled(lookups));
  const first = peers.find((peer) => remote.has(peer));
  if (first !== undefined) throw new SettingError(`The peer ${whyOutOfReach(first)}.`);
}
