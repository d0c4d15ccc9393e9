/** The simulation's disks for an in-process group, by node ID. Deleting a disk erases its node. */
import type { DiskUser } from "#playground/simulation/disk.ts";
import { InspectedDisk } from "../../simulation/world/inspected-disk.ts";

/** The test's own process, which never waits for a disk or dies. */
const USER: DiskUser = { alive: true, spend() {}, kill() {} };

/** Its functions are options of a group. */
export class VirtualDisks extends Map<string, InspectedDisk> {
  readonly createStorage = (nodeId: string) => this.of(nodeId).open(USER);
  readonly createFile = (nodeId: string, name: string) => this.of(nodeId).createFile(name);
  readonly savedFiles = (nodeId: string) => [...this.of(nodeId).files.keys()];

  /** A node that has no disk yet gets an empty one. */
  of(nodeId: string): InspectedDisk {
    return this.getOrInsertComputed(nodeId, () => new InspectedDisk());
  }
}
