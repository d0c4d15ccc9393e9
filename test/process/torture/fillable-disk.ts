/** A small file system for one node, which can be filled and freed instantly. */
import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { mountSmallDisk, type SmallDisk } from "../../support/faults/small-disk.ts";

const DISK_KIB = 48 * 1024;
const FILLER = "filler";

export class FillableDisk {
  readonly #disk: SmallDisk;
  readonly #filler: string;

  private constructor(disk: SmallDisk) {
    this.#disk = disk;
    this.#filler = join(disk.path, FILLER);
  }

  static mount(): FillableDisk | undefined {
    const disk = mountSmallDisk(DISK_KIB);
    return typeof disk === "string" ? undefined : new FillableDisk(disk);
  }

  /** Whether this machine can mount one. If not, it tells `onSkipped` why. */
  static isPossible(onSkipped: (what: string) => void): boolean {
    const probe = mountSmallDisk(DISK_KIB);
    if (typeof probe !== "string") probe.unmount();
    else onSkipped(`full disks: cannot mount a small file system (${probe})`);
    return typeof probe !== "string";
  }

  /** The data directory for the node. */
  get directory(): string {
    return join(this.#disk.path, "data");
  }

  /** Uses up all free space. */
  fill(): void {
    const file = openSync(this.#filler, "w");
    try {
      for (let size = 64 * 1024; size >= 1; size = Math.floor(size / 2)) {
        writeUntilFull(file, new Uint8Array(size));
      }
    } finally {
      closeSync(file);
    }
  }

  free(): void {
    rmSync(this.#filler, { force: true });
  }

  unmount(): void {
    this.#disk.unmount();
  }
}

function writeUntilFull(file: number, bytes: Uint8Array): void {
  try {
    while (writeSync(file, bytes) === bytes.byteLength);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
  }
}
