/** Protected mode, in which a node without credentials serves only its own machine. */

import { networkInterfaces } from "node:os";
import { attempt } from "#base/attempt.ts";
import { isLoopbackHost, type ProtectedMode, withoutMapping } from "#base/endpoints/loopback.ts";
import type { Logger } from "#base/logging/log.ts";
import { remedies } from "#base/net/protection.ts";

/** How long the list of interfaces is reused, because reading it takes several system calls. */
const INTERFACES_MS = 1_000;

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
