/**
 * A worker that drops a replica must store the new assignment and delete the data in one
 * transaction. If a crash left the data behind, the worker could mistake it for a valid replica
 * when it is assigned the partition again. If it deleted the data first, it would forget its vote.
 */
import { type Assignment, replicasOf } from "#core/contracts/protocol/assignment.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { MAP_GROUP } from "#core/worker/worker-map.ts";
import type { InspectedDisk } from "../../world/inspected-disk.ts";

/** Checks one worker's disk. */
export class DroppedReplicas {
  readonly #worker: string;
  readonly #partitions: number;
  /** The stored assignment of each partition, and whether it includes this worker. */
  readonly #known = new Map<number, { readonly entry: Entry; readonly has: boolean }>();

  constructor(worker: string, partitions: number) {
    this.#worker = worker;
    this.#partitions = partitions;
  }

  /** Returns a partition whose replica was dropped but is still stored, if there is one. */
  find(disk: InspectedDisk): number | undefined {
    for (let partition = 0; partition < this.#partitions; partition++) {
      const entry = disk.read(String(partition), MAP_GROUP);
      if (entry !== undefined && !this.#has(partition, entry)) {
        if (disk.recordOf(partition) !== undefined) {
          return partition;
        }
      }
    }
    return undefined;
  }

  #has(partition: number, entry: Entry): boolean {
    const known = this.#known.get(partition);
    if (known?.entry === entry) {
      return known.has;
    }
    const assignment = JSON.parse(entry.value as string) as Assignment;
    const has = replicasOf(assignment).some(({ worker }) => worker === this.#worker);
    this.#known.set(partition, { entry, has });
    return has;
  }
}
