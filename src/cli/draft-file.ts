/** A temporary file that replaces its target atomically, or leaves no trace. */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { constants } from "node:os";
import { basename, dirname, join } from "node:path";
import { stopSignals } from "../base/stop-signals.ts";

/** Keeps the temporary name within the 255 bytes that file systems allow. */
const NAME_UNITS_MAX = 64;

/** Write to `fd`, call `commit` on success, and always call `discard`. */
export class DraftFile {
  readonly fd: number;
  readonly #target: string;
  readonly #path: string;
  readonly #signals = stopSignals();

  /**
   * `target` must not be a symbolic link. An existing file keeps its mode and owner; a new one gets
   * `mode`.
   */
  constructor(target: string, mode: number) {
    const before = fs.statSync(target, { throwIfNoEntry: false });
    const name = basename(target).slice(0, NAME_UNITS_MAX).toWellFormed();
    this.#target = target;
    // Hidden, so that a pattern for finished files never matches it.
    this.#path = join(dirname(target), `.${name}.${randomBytes(6).toString("hex")}.part`);
    process.on("exit", this.#remove);
    for (const signal of this.#signals) process.on(signal, this.#interrupt);
    try {
      // Private until it has the target's owner and group.
      this.fd = fs.openSync(this.#path, "wx", before === undefined ? mode : before.mode & 0o600);
    } catch (error) {
      this.#stopListening();
      throw error;
    }
    if (before !== undefined) copyPermissions(this.fd, before);
  }

  /** Puts the file in place; when this returns, it survives a power cut. */
  commit(): void {
    fs.fsyncSync(this.fd);
    fs.renameSync(this.#path, this.#target);
    syncDirectory(dirname(this.#target));
  }

  /** Closes the file, and removes it unless it was committed. */
  discard(): void {
    this.#remove();
    this.#stopListening();
    fs.closeSync(this.fd);
  }

  readonly #remove = (): void => {
    succeeds(() => fs.unlinkSync(this.#path));
  };

  readonly #interrupt = (signal: NodeJS.Signals): void => {
    this.#remove();
    this.#stopListening();
    // A shell stops a script only if the command died of the signal.
    process.kill(process.pid, signal);
    // The first process of a container ignores signals that it has no handler for.
    process.exit(128 + constants.signals[signal]);
  };

  #stopListening(): void {
    process.off("exit", this.#remove);
    for (const signal of this.#signals) process.off(signal, this.#interrupt);
  }
}

/** Syncs a descriptor, unless it is of a kind that has nothing to sync, such as a pipe. */
export function syncIfPossible(fd: number): void {
  try {
    fs.fsyncSync(fd);
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (!/^(EINVAL|ENOTSUP|EBADF|EPERM|EISDIR)$/.test(code)) throw error;
  }
}

function syncDirectory(path: string): void {
  // A drop box can be written but not opened.
  if (!succeeds(() => fs.accessSync(path, fs.constants.R_OK))) return;
  const fd = fs.openSync(path, "r");
  try {
    syncIfPossible(fd);
  } finally {
    fs.closeSync(fd);
  }
}

/** Copies as much as the user and file system allow. On failure, the file is more restricted. */
function copyPermissions(fd: number, { uid, gid, mode }: fs.Stats): void {
  const hasGroup =
    succeeds(() => fs.fchownSync(fd, uid, gid)) || succeeds(() => fs.fchownSync(fd, -1, gid));
  // If the group differs, it gets no more access than all other users had.
  const kept = hasGroup ? mode & 0o777 : mode & (0o707 | ((mode & 0o007) << 3));
  succeeds(() => fs.fchmodSync(fd, kept));
}

function succeeds(action: () => void): boolean {
  try {
    action();
    return true;
  } catch {
    return false;
  }
}
