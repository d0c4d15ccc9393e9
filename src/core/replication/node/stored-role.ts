/**
 * Keeps a worker off the data of a group's node, and the reverse. A group and partition 0 are
 * stored under the same number, so either node would discard the other's data as an outdated
 * replica. Only a controller gives out replica numbers above 0.
 */

import { named } from "#base/text/terms.ts";
import { StorageError, type StoredGroup } from "../../contracts/interfaces/storage.ts";
import type { NodeSettings } from "../options.ts";

/** Throws StorageError if all the stored data belongs to the other kind of node. */
export function checkStoredRole(stored: Iterable<StoredGroup>, role: NodeSettings["role"]): void {
  const records = Array.from(stored, ({ record }) => record);
  const hasPartitions = records.some(({ copy }) => copy > 0);
  const hasGroup = records.some(({ copy, identity }) => copy === 0 && identity !== undefined);
  if (hasPartitions === hasGroup || hasPartitions === (role === "worker")) return;
  const [owner, how] = hasPartitions
    ? ["a worker of a partitioned cluster", "with"]
    : ["a single node or a member of a group", "without"];
  throw new StorageError(
    `The data directory belongs to ${owner}; start this node ${how} ${named("CONTROLLER")} to ` +
      `use that data, or give it another ${named("DATA_DIR")}.`,
  );
}
