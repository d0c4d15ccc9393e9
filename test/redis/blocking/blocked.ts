/** Starts blocking commands on real nodes, and waits until the leader holds them. */

import { numberInInfo } from "../../support/checks/figures.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial } from "../nodes.ts";
import { encode, type Line, type Wire } from "../wire.ts";

export const NIL = "*-1\r\n";

export async function blockedAt(node: GroupNode): Promise<number> {
  using wire = dial(node);
  return numberInInfo(await wire.ask("INFO clients"), "blocked_clients");
}

/** Resolves when the node has this many blocked clients, and the leader knows of them. */
export async function untilBlocked(node: GroupNode, count: number): Promise<void> {
  await waitUntil(async () => (await blockedAt(node)) === count, { what: `${count} blocked` });
  // Whatever the node has sent before is ahead of this on its link to the leader.
  using wire = dial(node);
  await wire.oneByOne(["TTL any", "TTL any"]);
}

/** Opens a connection that is blocked in this command. */
export async function blockAt(node: GroupNode, line: Line): Promise<Wire> {
  const before = await blockedAt(node);
  const wire = dial(node);
  await wire.send(encode(line));
  await untilBlocked(node, before + 1);
  return wire;
}
