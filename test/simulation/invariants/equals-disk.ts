import { type Entry, versionOf } from "#core/entries/formats/entry.ts";
import type { Replica } from "#core/entries/replica.ts";
import type { InspectedDisk } from "../world/inspected-disk.ts";

/** Whether the replica has exactly the entries that were committed for this group. */
export function equalsDisk(replica: Replica, disk: InspectedDisk, group: number): boolean {
  const isStored = (entry: Entry) => isSame(entry, disk.read(entry.key, group));
  return replica.size === disk.sizeOf(group) && replica.all().every(isStored);
}

function isSame(one: Entry, other: Entry | undefined): boolean {
  const fields = ["epoch", "sequence", "value", "type", "expiresAtMs"] as const;
  if (other === undefined || versionOf(one).sequence !== versionOf(other).sequence) return false;
  return fields.every((field) => one[field] === other[field]);
}
