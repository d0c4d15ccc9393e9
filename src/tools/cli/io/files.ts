/** Replaces files atomically, so that no reader sees a partial one, and explains write errors. */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { succeeds } from "#base/attempt.ts";
import { syncDirectory, syncFile } from "#base/files/drive.ts";
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { codeOfSignal, stopSignals } from "#base/process/stop-signals.ts";

/**
 * The most characters of the target's name to use in the temporary name. This keeps the name within
 * the 255 bytes that file systems allow.
 */
const NAME_UNITS_MAX = 64;

/**
 * A temporary file that replaces its target atomically, or leaves no trace. Write to `fd`, call
 * `commit` on success, and always call `close`.
 */
export class DraftFile {
  readonly fd: number;
  readonly #target: string;
  readonly #path: string;
  readonly #signals = stopSignals();

  /**
   * `target` must not be a symbolic link. A new file gets `mode`. An existing one keeps its owner,
   * and the bits of its mode that are in `keptBits`.
   */
  constructor(target: string, mode: number, keptBits = 0o777) {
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
    if (before !== undefined) copyPermissions(this.fd, before, keptBits);
  }

  /** Puts the file in place; when this returns, it survives a power cut. */
  commit(): void {
    syncFile(this.fd);
    fs.renameSync(this.#path, this.#target);
    const directory = dirname(this.#target);
    // A write-only directory can't be opened, and so can't be synced.
    if (succeeds(() => fs.accessSync(directory, fs.constants.R_OK))) syncDirectory(directory);
  }

  /** Closes the file, and removes it unless it was committed. */
  close(): void {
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
    // Raise the signal again: a shell aborts its script only if the command died of the signal.
    process.kill(process.pid, signal);
    // As a container's first process (PID 1), we survive that signal, so exit explicitly.
    process.exit(codeOfSignal(signal));
  };

  #stopListening(): void {
    process.off("exit", this.#remove);
    for (const signal of this.#signals) process.off(signal, this.#interrupt);
  }
}

/** Copies as much as the user and file system allow. On failure, the file is more restricted. */
function copyPermissions(fd: number, { uid, gid, mode }: fs.Stats, keptBits: number): void {
  const hasGroup =
    succeeds(() => fs.fchownSync(fd, uid, gid)) || succeeds(() => fs.fchownSync(fd, -1, gid));
  // If the group could not be copied, give the new group only the access that both the old group
  // and all other users had.
  const kept = hasGroup ? mode & 0o777 : mode & (0o707 | ((mode & 0o007) << 3));
  succeeds(() => fs.fchmodSync(fd, kept & keptBits));
}

/** Resolves symbolic links, even if the final file does not exist yet. */
export function resolveLinks(path: string): string {
  // This throws if the links form a loop.
  if (fs.statSync(path, { throwIfNoEntry: false })) return fs.realpathSync(path);
  if (!fs.lstatSync(path, { throwIfNoEntry: false })) return path;
  return resolveLinks(resolve(fs.realpathSync(dirname(path)), fs.readlinkSync(path)));
}

/**
 * An existing file keeps its mode, its owner and the symbolic links to it. A new one gets `mode`.
 */
export function replaceFile(path: string, text: string | Buffer, mode: number): void {
  const target = resolveLinks(path);
  const before = fs.statSync(target, { throwIfNoEntry: false });
  if (before?.isFile() === false) {
    throw new UsageError(`${path} is not a regular file: choose another path.`);
  }
  const draft = new DraftFile(target, mode);
  try {
    // Keep the owner, or a node that runs as the old owner could no longer read the file.
    if (before !== undefined) fs.fchownSync(draft.fd, before.uid, before.gid);
    fs.writeFileSync(draft.fd, text);
    draft.commit();
  } finally {
    draft.close();
  }
}

/** Converts a file system error to a CommandError, and returns other errors unchanged. */
export function explainFileError(error: unknown, path: string): unknown {
  const { code = "", syscall } = error as NodeJS.ErrnoException;
  if (syscall === undefined) return error;
  const isDiskFull = /^(ENOSPC|EDQUOT|EFBIG)$/.test(code);
  if (isDiskFull) return new UsageError(writeError(path, error).message);
  return new UsageError(
    `Can't access ${path} (${code}): check the path, and run this command as the owner of ` +
      "the file and its directory.",
  );
}

const DENIED = "permission denied; check the permissions of the file and its directory";

const REASONS: Readonly<Record<string, string>> = {
  ENOSPC: "the disk is full; free some space or write elsewhere",
  EDQUOT: "the disk quota is used up; free some space or write elsewhere",
  EFBIG: "the file size limit was reached; raise it or write elsewhere",
  EPIPE: "the reader closed the pipe early, so its copy is incomplete",
  EACCES: DENIED,
  EPERM: DENIED,
  EROFS: "the file system is read-only; write elsewhere",
  ENOENT: "the directory does not exist; create it first",
  ENOTDIR: "part of the path is not a directory; check the path",
  EISDIR: "it is a directory; name a file",
  ELOOP: "its symbolic links form a loop; check the path",
  ENAMETOOLONG: "the name is too long; use a shorter one",
  EBUSY: "it is a mount point and can't be replaced; mount its directory instead",
};

/** The error that ends a command which could not write to `target`. */
export function writeError(target: string, error: unknown): CommandError {
  const { code = "", message } = error as NodeJS.ErrnoException;
  return new CommandError(`Can't write to ${target}: ${REASONS[code] ?? message}.`);
}
