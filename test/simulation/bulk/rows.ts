/** The rows of a simulated disk, with the keys that were removed from its block files. */
import {
  FILES_GROUP,
  type GroupChange,
  removalOf,
  type Storage,
} from "#core/contracts/interfaces/storage.ts";
import type { DiskUser } from "#playground/simulation/disk.ts";
import { InspectedDisk } from "../world/inspected-disk.ts";

export class SimulatedRows extends InspectedDisk {
  /** For each group that has a file. */
  #removed = new Map<number, Set<string>>();

  override copy(): SimulatedRows {
    const copy = new SimulatedRows();
    super.copy(copy);
    copy.#removed = structuredClone(this.#removed);
    return copy;
  }

  override open(user: DiskUser): Storage {
    const storage = super.open(user);
    const load = () =>
      Array.from(storage.load(), (stored) => {
        return { ...stored, removed: Array.from(this.#removed.get(stored.group) ?? [], removalOf) };
      });
    return { ...storage, load };
  }

  /** Drops the group's rows and removed keys, which a new file replaces. */
  clear(group: number): void {
    this.groups.get(group)?.current.clear();
    this.#removed.get(group)?.clear();
  }

  override keep(changes: readonly GroupChange[]): void {
    super.keep(changes);
    for (const { group, adopt, forgotten = [], record } of changes) {
      if (adopt) this.#removed.get(group)?.clear();
      for (const key of forgotten) this.#removed.get(group)?.add(key);
      if (group !== FILES_GROUP) continue;
      const groups = record?.files?.map((file) => file.group) ?? [];
      this.#removed = new Map(groups.map((it) => [it, this.#removed.get(it) ?? new Set()]));
    }
  }
}
