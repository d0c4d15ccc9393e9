/** Tells whether this process's 127.0.0.1 is a container's own, and not the machine's. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";

/**
 * The network of a container or a pod has only virtual interfaces, whereas a machine has a device,
 * or a bridge for its containers. Markers such as `/.dockerenv` would not do: each runtime has its
 * own, and they also exist with host networking. Other systems than Linux have no such directory.
 */
export function isNetworkIsolated(interfaces = "/sys/class/net"): boolean {
  const isOfMachine = (name: string) =>
    ["device", "bridge"].some((entry) => existsSync(join(interfaces, name, entry)));
  const names = attempt(() => readdirSync(interfaces));
  return names !== undefined && !names.some(isOfMachine);
}
