/** Checks the replicas that a node would put into its image if it stopped now. */
import { type Entry, versionOf } from "#core/entries/entry.ts";
import type { Node } from "#core/replication/node.ts";
import type { Disk } from "#playground/simulation/disk.ts";
import type { Rule } from "./violation.ts";

/** The check reads every entry. */
const EVERY_STEPS = 101;

interface World {
  readonly steps: number;
  broken(rule: Rule, message: string): void;
}

export function checkStoredReplicas(world: World, node: Node, disk: Disk | undefined): void {
  if (disk === undefined || world.steps % EVERY_STEPS !== 0) return;
  for (const [group, replica] of node.storedReplicas) {
    const isStored = (entry: Entry) => isSame(entry, disk.read(entry.key, group));
    if (replica.size === disk.sizeOf(group) && replica.all().every(isStored)) continue;
    world.broken("image", `group ${group} of ${node.settings.nodeId} differs from its disk`);
  }
}

function isSame(one: Entry, other: Entry | undefined): boolean {
  const fields = ["epoch", "sequence", "value", "type", "expiresAtMs"] as const;
  if (other === undefined || versionOf(one).sequence !== versionOf(other).sequence) return false;
  return fields.every((field) => one[field] === other[field]);
}
