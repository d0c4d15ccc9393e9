/**
 * Checks that no acknowledged write leaves its last copy through an act or the advice of kvnode.
 * A copy is a row on a machine's volume, a line in a file of lost writes, or a key in a backup.
 * The careless operator's snapshots do not count, which makes the check stricter.
 */

import type { InspectedDisk } from "../world/inspected-disk.ts";
import type { Member } from "../world/member.ts";
import type { World } from "../world/world.ts";

export class LastCopies {
  readonly #world: World;
  /** By key, the process that has acknowledged its write. */
  readonly #acknowledged = new Map<string, string>();
  /** The keys that must have a copy. */
  #expected = new Set<string>();
  readonly #backedUp = new Set<string>();

  constructor(world: World) {
    this.#world = world;
  }

  get count(): number {
    return this.#acknowledged.size;
  }

  acknowledged(key: string, by: string): void {
    this.#world.trace.log(`${by} acknowledges ${key}`);
    this.#acknowledged.set(key, by);
    this.#expected.add(key);
  }

  /** The acknowledged writes that this machine's volume shows as committed. */
  committedAt({ disk }: Member): string[] {
    return [...this.#acknowledged.keys()].filter((key) => disk && isCommitted(key, disk));
  }

  /** Does what `kvnode backup --stale` does, and copies the files of lost writes too. */
  backUp({ process, disk }: Member): void {
    for (const entry of process?.node.group.reads.rescue()?.entries ?? []) {
      if (entry?.value !== undefined) this.#backedUp.add(entry.key);
    }
    for (const key of this.#acknowledged.keys()) {
      if (disk !== undefined && isInFile(key, disk)) this.#backedUp.add(key);
    }
  }

  /**
   * Lets the careless operator replace the machine's volume, and excuses exactly what that deletes.
   * That may also be the only record of a commit. To the remaining nodes, such a write is one that
   * was never acknowledged, and a node that only lags may drop it.
   */
  excuse(machine: Member, replace: () => void): void {
    this.check();
    const { disk: deleted } = machine;
    replace();
    const isKept = (key: string) =>
      this.#expected.has(key) && deleted?.read(key) === undefined
        ? this.#hasCopy(key)
        : this.#hasCopy(key, true);
    this.#expected = new Set(this.#acknowledged.keys().filter(isKept));
  }

  check(): void {
    const key = this.#expected.values().find((one) => !this.#hasCopy(one));
    if (key === undefined) return;
    const by = this.#acknowledged.get(key);
    this.#world.broken("only", `no copy is left of ${key}, which ${by} has acknowledged`);
  }

  #hasCopy(key: string, asCommitted = false): boolean {
    const holds = ({ disk }: Member) => {
      if (disk === undefined) return false;
      const isRow = asCommitted ? isCommitted(key, disk) : disk.read(key) !== undefined;
      return isRow || isInFile(key, disk);
    };
    return this.#backedUp.has(key) || this.#world.machines.some(holds);
  }
}

function isCommitted(key: string, disk: InspectedDisk): boolean {
  const entry = disk.read(key);
  return entry !== undefined && entry.sequence <= disk.commitWatermark;
}

function isInFile(key: string, { files }: InspectedDisk): boolean {
  return files.values().some((text) => text.includes(`"${key}"`));
}
