/**
 * Real file systems on drives that lose power together.
 *
 * Each drive is a loop device, and their images are files on one more file system, the rack. A loop
 * device writes to the page cache of its image, and turns a flush into a sync of the image. That
 * page cache is therefore the drive's write cache, and shutting the rack down drops it.
 *
 * The rack is on a private volume. The kernel unmounts everything and detaches the loop devices
 * when the last process leaves that volume's namespace.
 */
import { dlopen, ptr } from "bun:ffi";
import * as fs from "node:fs";
import { basename, join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { DATA_FOLDER } from "#base/process/data-names.ts";
import type { Random } from "#base/random.ts";
import { blockFilesIn } from "#core/storage/database/data-directory.ts";
import { chance, pick } from "../../simulation/draw.ts";
import { PrivateVolume } from "../../support/faults/private-volume.ts";
import { has, hasLinux, succeeds } from "../../support/runner/needs.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";

export type FileSystem = "ext4" | "xfs" | "btrfs";

export interface DriveOptions {
  readonly fileSystem: FileSystem;
  readonly count: number;
  readonly mountOptions?: string;
}

/** With many `KEYS`, a smaller drive would count as short, and its node would write only rows. */
const DRIVE_BYTES = (process.env.KEYS ? 2_048 : 512) * 2 ** 20;
const RACK_BYTES = 4 * DRIVE_BYTES;

const XFS_IOC_GOINGDOWN = 0x8004587d;
const WITHOUT_LOG_FLUSH = new Uint32Array([2]);
const SYNC_FILE_RANGE = { write: 2, waitAfter: 4 };

const openLibc = () =>
  dlopen("libc.so.6", {
    ioctl: { args: ["i32", "u64", "ptr"], returns: "i32" },
    sync_file_range: { args: ["i32", "i64", "i64", "u32"], returns: "i32" },
  });

export function hasDrives(fileSystem: FileSystem): boolean {
  return (
    hasLinux("loop devices") &&
    has("root", succeeds("unshare", "--mount", "true")) &&
    has("loop", succeeds("losetup", "--find")) &&
    ["setpriv", "mkfs.xfs", `mkfs.${fileSystem}`].every((program) => has(program))
  );
}

export class Drives implements Disposable {
  /** An initially empty directory on each drive, as the commands of `enter` see it. */
  readonly directories: readonly string[];
  readonly #volume: PrivateVolume;
  readonly #names: readonly string[];
  readonly #mountOptions: string;
  readonly #libc = openLibc();

  private constructor(volume: PrivateVolume, { count, mountOptions = "defaults" }: DriveOptions) {
    this.#volume = volume;
    this.#names = Array.from({ length: count }, (_, index) => `drive${index}`);
    this.#mountOptions = mountOptions;
    this.directories = this.#names.map((name) => join(volume.path, name, "data"));
  }

  static async create(options: DriveOptions): Promise<Drives> {
    const drives = new Drives(await PrivateVolume.mount({ bytes: RACK_BYTES }), options);
    try {
      drives.#format("rack.image", RACK_BYTES, "xfs");
      drives.#run("mount --mkdir -o loop rack.image rack");
      for (const name of drives.#names) {
        drives.#format(`rack/${name}`, DRIVE_BYTES, options.fileSystem);
        drives.#run(`mount --mkdir -o loop rack/${name} ${name} && mkdir ${name}/data`);
      }
      await drives.restorePower();
      return drives;
    } catch (error) {
      drives[Symbol.dispose]();
      throw error;
    }
  }

  /** Wraps a command so that it sees the drives. It dies with the test, and so releases them. */
  enter(command: readonly string[]): string[] {
    return this.#volume.enter(["setpriv", "--pdeathsig", "KILL", ...command]);
  }

  /** The names of the block files on each drive. */
  blockFiles(): string[][] {
    return this.#names.map((name) => {
      const data = join(this.#outside(name), "data");
      return [data, join(data, DATA_FOLDER)].flatMap(blockFilesIn).map((path) => basename(path));
    });
  }

  /** Makes random pages of the unsynced files durable, as the kernel may at any time. */
  writeBackSome(random: Random): void {
    const { sync_file_range } = this.#libc.symbols;
    const step = pick(random, [4096, 65_536]);
    for (const name of this.#names) {
      const root = this.#outside(name);
      // The server renames and removes files meanwhile.
      const paths = attempt(() => fs.readdirSync(root, { recursive: true, encoding: "utf8" }));
      for (const path of paths?.filter((it) => it.startsWith("data/")) ?? []) {
        const file = attempt(() => fs.openSync(join(root, path), "r"));
        if (file === undefined) continue;
        const { size } = fs.fstatSync(file);
        for (let at = 0; at < size; at += step) {
          if (chance(random, 0.5)) sync_file_range(file, at, step, SYNC_FILE_RANGE.write);
        }
        sync_file_range(file, 0, 0, SYNC_FILE_RANGE.waitAfter);
        fs.closeSync(file);
      }
      // Another program's sync commits the journal, and flushes the drive. The drive may be full.
      attempt(() => fs.writeFileSync(join(root, "neighbor"), "x", { flush: true }));
    }
  }

  /** From now on, no drive stores anything, and every sync fails. */
  cutPower(): void {
    // The call would shut down any ext4 or XFS. If the rack is not mounted, it fails on the tmpfs.
    const rack = fs.openSync(this.#outside("rack"), "r");
    const result = this.#libc.symbols.ioctl(rack, XFS_IOC_GOINGDOWN, ptr(WITHOUT_LOG_FLUSH));
    fs.closeSync(rack);
    if (result !== 0) throw new Error("Cannot shut down the file system of the drives' images.");
  }

  /** Mounts everything again, which replays the journals. No process may be using the drives. */
  async restorePower(): Promise<void> {
    this.#run(`umount ${this.#names.join(" ")}`);
    // A loop device keeps its image open while udev examines it.
    await waitUntil(() => this.#run("umount rack"), { what: "the loop devices to detach" });
    this.#run("mount -o loop rack.image rack");
    for (const name of this.#names) {
      this.#run(`mount -o loop,${this.#mountOptions} rack/${name} ${name}`);
    }
  }

  /** Leaves this much of each drive free, for good. */
  shrinkTo(freeBytes: number): void {
    for (const name of this.#names) {
      const length = this.#freeBytes(name) - freeBytes;
      this.#run(`fallocate -l ${length} ${name}/ballast && sync ${name}/ballast`);
    }
  }

  /** Another program takes all free space. */
  fill(): void {
    for (const name of this.#names) {
      // Both commands may fail for lack of room. The first only saves time and memory.
      const allocate = `fallocate -l ${Math.floor(0.9 * this.#freeBytes(name))} ${name}/filler`;
      this.#run(`${allocate}; cat /dev/zero >> ${name}/filler; true`);
    }
  }

  /** Undoes `fill`. It syncs the drives, so it belongs between a cut and the next start. */
  empty(): void {
    for (const name of this.#names) this.#run(`rm -f ${name}/filler && sync -f ${name}`);
  }

  [Symbol.dispose](): void {
    this.#volume[Symbol.dispose]();
    this.#libc.close();
  }

  #format(image: string, bytes: number, fileSystem: FileSystem): void {
    // For so small a drive, ext4 would choose unusual blocks of 1 KiB.
    const flags = fileSystem === "ext4" ? "-b 4096" : "";
    this.#run(`truncate -s ${bytes} ${image} && mkfs.${fileSystem} -q ${flags} ${image}`);
  }

  #freeBytes(name: string): number {
    const { bavail, bsize } = fs.statfsSync(this.#outside(name));
    return bavail * bsize;
  }

  #outside(name: string): string {
    return join(this.#volume.outsidePath, name);
  }

  #run(script: string): true {
    const shell = ["sh", "-c", `cd "$0" || exit; ${script}`, this.#volume.path];
    const { success, stderr } = Bun.spawnSync(this.enter(shell));
    if (!success) throw new Error(`${script}: ${stderr}`);
    return true;
  }
}
