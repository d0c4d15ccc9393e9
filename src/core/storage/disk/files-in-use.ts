/**
 * Finds out whether the files that a storage writes are still the ones that a restart would open.
 * Writes through an open descriptor succeed even after the file was removed; see ../LOST-FILES.md.
 */
import { type BigIntStats, closeSync, fstatSync, readSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { openFile } from "#base/net/open-files.ts";
import { FilesLost } from "../../contracts/interfaces/storage.ts";

/**
 * What another program has done to a file. An `overwritten` file is the same inode as before. An
 * `unchecked` one may have met any of these fates, and counts as lost until a check succeeds.
 */
export type Fate = "removed or moved" | "replaced" | "overwritten" | "unchecked";

/** Reads a part of a file. The result is shorter if the file is. */
export type ReadPart = (position: number, length: number) => Buffer;

/** The errors that show that a path leads to no file. NFS reports a removed one as ESTALE. */
const GONE = /^(ENOENT|ENOTDIR|ELOOP|ESTALE)$/;
/** A copy differs from its original in at least one of these, because no tool can set a ctime. */
const LIKENESS = ["size", "nlink", "mtimeNs", "ctimeNs", "birthtimeNs"] as const;

const GRANT = `give user ${process.getuid?.()} access to it and to the directories above it`;
const REMEDIES: Readonly<Record<string, string>> = {
  EACCES: GRANT,
  EPERM: GRANT,
  EMFILE: "close connections or raise the limit on open files",
  ENFILE: "raise the system's limit on open files",
  ENOMEM: "free some memory",
};

export class FileInUse {
  readonly path: string;
  /** Undefined if the file is not watched. */
  readonly handle: number | undefined;
  /** The result of the last `check`. */
  fate: Fate | undefined;
  /** The error code of the last check that failed. */
  #code = "";
  /** Whether the file still has what its owner has written. */
  hasOwnBytes: (read: ReadPart) => boolean = () => true;

  constructor(path: string, isWatched: boolean) {
    this.path = resolve(path);
    this.handle = isWatched ? openFile(path, "r") : undefined;
  }

  /** Returns undefined if the file is in place. */
  check(): Fate | undefined {
    try {
      if (this.handle !== undefined) this.fate = this.#fateOf(this.handle);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === undefined) throw error;
      this.#code = code;
      this.fate = GONE.test(code) ? "removed or moved" : "unchecked";
    }
    return this.fate;
  }

  /** The result of the last `check`, as an error. */
  get loss(): FilesLost | undefined {
    if (this.fate === "unchecked") return uncheckedFile(this.path, this.#code);
    return this.fate && new FilesLost(`${this.path} was ${this.fate} while it was in use.`);
  }

  #fateOf(handle: number): Fate | undefined {
    const named = statSync(this.path, { bigint: true });
    if (!isSameFile(named, fstatSync(handle, { bigint: true }))) return "replaced";
    const read: ReadPart = (position, length) => {
      const bytes = Buffer.alloc(length);
      return bytes.subarray(0, readSync(handle, bytes, 0, length, position));
    };
    return this.hasOwnBytes(read) ? undefined : "overwritten";
  }
}

export function uncheckedFile(path: string, code: string): FilesLost {
  return new FilesLost(
    `${path} can't be checked (${code}), so it may have been replaced. If it was not, ` +
      `${REMEDIES[code] ?? "check its disk"}, and the node continues by itself.`,
  );
}

export class FilesInUse {
  readonly #files = new Map<string, FileInUse>();
  readonly #isWatching: boolean;

  /** Windows can't remove or replace a database that is open, so nothing is watched there. */
  constructor(isWatching = process.platform !== "win32") {
    this.#isWatching = isWatching;
  }

  /** Watches the file that has this path now, unless the path is already watched. */
  watch(path: string): FileInUse {
    return this.#files.getOrInsertComputed(path, () => new FileInUse(path, this.#isWatching));
  }

  /** A hard-link copy has the same files, so only the directory shows such a restore. */
  watchDirectoryOf(path: string): void {
    this.watch(dirname(path));
  }

  /**
   * Call it before the storage itself removes or replaces the file. A database must be closed by
   * then, because closing any descriptor of that file releases SQLite's lock.
   */
  release(path: string): void {
    const handle = this.#files.get(path)?.handle;
    this.#files.delete(path);
    if (handle !== undefined) closeSync(handle);
  }

  /** Checks every file, which takes a few system calls each, and returns the first loss. */
  check(): FilesLost | undefined {
    for (const file of this.#files.values()) file.check();
    return this.loss;
  }

  /** Throws FilesLost unless every file is in place. Call it before changing a file by its path. */
  verify(): void {
    const loss = this.check();
    if (loss) throw loss;
  }

  /** The result of the last checks. It needs no system call. */
  get loss(): FilesLost | undefined {
    for (const file of this.#files.values()) if (file.fate) return file.loss;
    return undefined;
  }

  close(): void {
    for (const path of this.#files.keys()) this.release(path);
  }
}

/**
 * Both readings must be from the same moment, because overlayfs and FUSE can renumber a file. Some
 * shared folders even give one file two numbers, so the other metadata is compared too.
 */
export function isSameFile(one: BigIntStats, other: BigIntStats): boolean {
  if (one.dev !== other.dev) return false;
  return one.ino === other.ino || LIKENESS.every((field) => one[field] === other[field]);
}
