/** Checks the replicas that count as stored, and what a start would load in their place. */
import type { Node } from "#core/replication/node/node.ts";
import { DiskWithFiles } from "../bulk/disk-with-files.ts";
import type { InspectedDisk } from "../world/inspected-disk.ts";
import { equalsDisk } from "./equals-disk.ts";
import type { Rule } from "./violation.ts";

/** The check reads every entry. */
const EVERY_STEPS = 101;

interface World {
  readonly steps: number;
  broken(rule: Rule, message: string): void;
}

export function checkStoredReplicas(
  world: World,
  node: Node,
  disk: InspectedDisk | undefined,
): void {
  if (disk === undefined || world.steps % EVERY_STEPS !== 0) return;
  const { nodeId } = node.settings;
  for (const [group, { isStored, replica }] of node.groups) {
    if (!isStored || equalsDisk(replica, disk, group)) continue;
    world.broken("image", `group ${group} of ${nodeId} differs from its disk`);
  }
  const problem = disk instanceof DiskWithFiles && disk.findProblem();
  if (problem) world.broken("file", `${nodeId}: ${problem}`);
}
