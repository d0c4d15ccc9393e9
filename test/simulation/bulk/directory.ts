/** The block files and images of a simulated disk. A power failure undoes unsynced changes. */
import {
  type Directory,
  type GrowingFile,
  StorageError,
} from "#core/contracts/interfaces/storage.ts";
import type { DiskConditions, DiskUser } from "#playground/simulation/disk.ts";
import { ProcessKilled } from "#playground/simulation/process-gate.ts";

const damaged = (name: string) => new StorageError(`the file ${name} is missing or damaged`);

/** Calls `end` when a sync on another thread has ended, unless the process dies first. */
export type Later = (end: (succeeds: boolean) => void) => void;

export class SimulatedDirectory {
  /** By name. No buffer is ever changed, so copies can share them. */
  #cached = new Map<string, Buffer>();
  #synced = new Map<string, Buffer>();
  #writesWhileFull = 0;

  get names(): string[] {
    return [...this.#cached.keys()];
  }

  get bytes(): number {
    return this.#cached.values().reduce((sum, { length }) => sum + length, 0);
  }

  copy(): SimulatedDirectory {
    const copy = new SimulatedDirectory();
    copy.#cached = new Map(this.#cached);
    copy.#synced = new Map(this.#cached);
    return copy;
  }

  /** Removed files return too, unless the directory was synced since. */
  losePower(): void {
    this.#cached = new Map(this.#synced);
  }

  /** `later` runs the syncs of growing files, which never end without it. */
  open(conditions: DiskConditions, user: Pick<DiskUser, "alive">, later?: Later): Directory {
    const directory: Directory = {
      damaged,
      list: () => this.names,
      spareBytes: () => (conditions.full ? 0 : Number.POSITIVE_INFINITY),
      remove: (name) => void (user.alive && this.#cached.delete(name)),
      read: (name, position, length) => {
        const bytes = this.#cached.get(name)?.subarray(position, position + length);
        if (bytes?.length !== length) throw damaged(name);
        return Buffer.from(bytes);
      },
      write: (name, { position, parts, synced }) => {
        if (!user.alive) throw new ProcessKilled();
        const bytes = Buffer.concat(parts);
        // The other writes still fit, so that it is their commit that fails.
        const isTorn = conditions.full && this.#writesWhileFull++ % 2 === 0;
        const file = this.#write(name, position, bytes.subarray(0, isTorn ? 20 : undefined));
        if (isTorn) throw new StorageError("the disk is full.");
        if (synced) this.#synced.set(name, file);
        if (synced && position === 0) this.#syncRemovals();
      },
      create: (name) => this.#growing(name, directory, later),
    };
    return directory;
  }

  #growing(name: string, directory: Directory, later: Later | undefined): GrowingFile {
    let position = 0;
    let isClosed = false;
    return {
      append: (parts) => {
        directory.write(name, { position, parts: [...parts], synced: false });
        for (const { length } of parts) position += length;
      },
      finish: (done) =>
        later?.((succeeds) => {
          const isDurable = succeeds && !isClosed;
          if (isDurable) this.#synced.set(name, this.#cached.get(name) as Buffer);
          if (isDurable) this.#syncRemovals();
          done(isDurable);
        }),
      close: () => (isClosed = true),
    };
  }

  #write(name: string, position: number, bytes: Buffer): Buffer {
    const old = this.#cached.get(name) ?? Buffer.alloc(0);
    if (position > old.length) throw damaged(name);
    const rest = old.subarray(position + bytes.length);
    const file = Buffer.concat([old.subarray(0, position), bytes, rest]);
    this.#cached.set(name, file);
    return file;
  }

  #syncRemovals(): void {
    this.#synced = new Map(this.#synced.entries().filter(([name]) => this.#cached.has(name)));
  }
}
