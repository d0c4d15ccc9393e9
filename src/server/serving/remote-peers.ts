/** Stops the start of a node that protected mode would cut off from its peers. */

import { isIP } from "node:net";
import { atMost } from "#base/clock.ts";
import { hostnameOf, isLoopback } from "#base/endpoints/loopback.ts";
import { lookUp } from "#base/net/lookup.ts";
import { systemClock } from "#base/scheduling/system-clock.ts";
import { configuredPeers } from "../config/read-settings.ts";
import { SettingError } from "../config/setting.ts";
import type { Settings } from "../config/settings.ts";
import { isServed, whyOutOfReach } from "../security/protected-mode.ts";

/** How long a start waits for the names of peers. Later answers are checked at each dial. */
const LOOKUPS_MS_MAX = 1_000;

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
