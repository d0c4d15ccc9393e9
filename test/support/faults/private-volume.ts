/**
 * A small real volume for the processes of one test: a tmpfs in a mount namespace of its own. It
 * needs no root where user namespaces are allowed, and it vanishes with the processes that use it.
 */
import { appendFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Subprocess } from "bun";
import { has, hasLinux, succeeds } from "../runner/needs.ts";

export interface VolumeLimits {
  readonly bytes: number;
  /** How many files and directories it holds. By default, they never run out. */
  readonly inodes?: number;
}

const IS_ROOT = process.getuid?.() === 0;
const UNSHARE = ["unshare", "--mount", ...(IS_ROOT ? [] : ["--map-root-user"])];
const NSENTER = ["nsenter", "--mount", ...(IS_ROOT ? [] : ["--user", "--preserve-credentials"])];
/** Keeps the namespace until its input ends, which also happens if the test's process is killed. */
const HOLD = 'mount -t tmpfs -o "$1" volume "$2" && cd "$2" && echo mounted && exec cat';

/** The directory of the other program that fills the volume. */
const OTHER = "other-program";

export function hasPrivateVolumes(): boolean {
  if (!hasLinux("mount namespaces")) return false;
  return has("root", succeeds(...UNSHARE, "mount", "-t", "tmpfs", "volume", tmpdir()));
}

export class PrivateVolume implements Disposable {
  /** An empty directory on the volume, as the commands of `enter` see it. */
  readonly path: string;
  /** The same directory, as all other processes see it. SQLite cannot open a file by this path. */
  readonly outsidePath: string;
  readonly #holder: Subprocess;
  readonly #mountPoint: string;
  readonly #other: string;

  private constructor(holder: Subprocess, mountPoint: string) {
    const root = `/proc/${holder.pid}/root`;
    this.#holder = holder;
    this.#mountPoint = mountPoint;
    this.#other = join(root, mountPoint, OTHER);
    this.path = join(mountPoint, "data");
    this.outsidePath = join(root, this.path);
    mkdirSync(this.outsidePath);
    mkdirSync(this.#other);
  }

  static async mount(limits: VolumeLimits): Promise<PrivateVolume> {
    const mountPoint = mkdtempSync(join(tmpdir(), "kvnode-volume-"));
    const command = [...UNSHARE, "sh", "-c", HOLD, "sh", optionsOf(limits), mountPoint];
    const holder = Bun.spawn(command, { stdin: "pipe", stdout: "pipe", stderr: "pipe" });
    const { done } = await holder.stdout.getReader().read();
    if (!done) return new PrivateVolume(holder, mountPoint);
    rmSync(mountPoint, { recursive: true });
    throw new Error(`Cannot mount a volume: ${await holder.stderr.text()}`);
  }

  /** Wraps a command so that it sees the volume, and starts there. It keeps its process ID. */
  enter(command: readonly string[]): string[] {
    return [...NSENTER, `--target=${this.#holder.pid}`, "--wd", ...command];
  }

  get freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.outsidePath);
    return bavail * bsize;
  }

  get usedBytes(): number {
    const { blocks, bfree, bsize } = statfsSync(this.outsidePath);
    return (blocks - bfree) * bsize;
  }

  /** Another program takes all free space, except this much. */
  fill(leftBytes = 0): void {
    const chunk = Buffer.alloc(1024 ** 2);
    untilFull(() => {
      const excess = this.freeBytes - leftBytes;
      if (excess > 0) appendFileSync(join(this.#other, "log"), chunk.subarray(0, excess));
      return excess > 0;
    });
  }

  /** Another program takes all free inodes. The volume must have a limit on them. */
  fillInodes(): void {
    untilFull(() => {
      mkdtempSync(join(this.#other, "inode-"));
      return true;
    });
  }

  /** Removes all that `fill` and `fillInodes` have written. */
  empty(): void {
    for (const name of readdirSync(this.#other)) {
      rmSync(join(this.#other, name), { recursive: true });
    }
  }

  /** The new limits must hold what the volume has. */
  resize(limits: VolumeLimits): void {
    // With the options that mtab shows, a user namespace would be refused its own `uid`.
    const remount = ["mount", "--options-mode=ignore", "-o", `remount,${optionsOf(limits)}`];
    const { success, stderr } = Bun.spawnSync(this.enter([...remount, this.#mountPoint]));
    if (!success) throw new Error(`Cannot resize the volume: ${stderr}`);
  }

  [Symbol.dispose](): void {
    this.#holder.kill("SIGKILL");
    rmSync(this.#mountPoint, { recursive: true });
  }
}

function optionsOf({ bytes, inodes }: VolumeLimits): string {
  return `size=${Math.ceil(bytes)}${inodes === undefined ? "" : `,nr_inodes=${inodes}`}`;
}

/** Repeats the write while it returns true and has room. */
function untilFull(write: () => boolean): void {
  try {
    while (write());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
  }
}
