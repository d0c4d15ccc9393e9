/** The files `kvnode.snapshot-NAME` in a data directory. */

import { closeSync, constants, readSync } from "node:fs";
import { join } from "node:path";
import { own, syncDirectory, syncFile } from "#base/files/drive.ts";
import { modeLike } from "#base/files/private.ts";
import { openFile } from "#base/net/open-files.ts";
import { DATABASE_FILE } from "#base/process/data-names.ts";
import { hasCode, MISSING } from "#base/tolerate.ts";
import type { Directory, FilesLost, StorageError } from "../../contracts/interfaces/storage.ts";
import { BLOCK_FILE_PREFIX, blockFilesIn, discard } from "../database/data-directory.ts";
import { damageError, despiteFailingDisk, toStorageError } from "../disk/disk-error.ts";
import { withAdvice } from "../disk/refused-access.ts";
import { mismatchUnlessTorn } from "../disk/torn-flag.ts";
import { ampleBytesIn } from "../disk/volume.ts";
import { GrowingDiskFile } from "./growing-file.ts";

export function blockFilePathOf(directory: string, name: string): string {
  return join(directory, BLOCK_FILE_PREFIX + name);
}

/** The running storage that uses the directory. */
interface Owner {
  /** While it reports a loss, no file is changed: the directory may be another one. */
  findLoss(): FilesLost | undefined;
  /** Takes the disk errors of the methods that must not throw. */
  readonly failures: { note(error: unknown): void };
}

export function blockDirectory(directory: string, owner?: Owner): Directory {
  const databasePath = join(directory, DATABASE_FILE);
  const pathOf = (name: string) => blockFilePathOf(directory, name);
  /** The files that could not be removed during a loss. The next removal includes them. */
  const unwanted = new Set<string>();

  function fail(error: unknown): void {
    if (owner === undefined) throw toStorageError(error, databasePath);
    owner.failures.note(error);
  }

  function damaged(name: string): StorageError {
    return damageError("corrupt", `${pathOf(name)} holds data and is damaged`);
  }

  /**
   * The error for a missing or short file. A file is synced before the database names it, so a
   * crash can't cause this, but a copy from an earlier time can.
   */
  function lacking(name: string, how: "missing" | "incomplete"): StorageError {
    return mismatchUnlessTorn(directory, `${pathOf(name)} holds data and is ${how}`);
  }

  function withFile(name: string, flags: number, use: (handle: number) => void): void {
    try {
      const handle = openFile(pathOf(name), flags, modeLike(databasePath));
      try {
        use(handle);
      } finally {
        closeSync(handle);
      }
    } catch (error) {
      const isMissing = hasCode(error, MISSING);
      throw isMissing ? lacking(name, "missing") : toStorageError(error, pathOf(name));
    }
  }

  return {
    damaged,
    list() {
      const what = `${directory} can't be read`;
      const paths = withAdvice(() => blockFilesIn(directory), { directory, what });
      return paths.map((path) => path.slice(pathOf("").length));
    },
    remove(name) {
      unwanted.add(name);
      if (owner?.findLoss()) return;
      for (const each of unwanted) {
        unwanted.delete(each);
        despiteFailingDisk(() => discard(pathOf(each)), fail);
      }
    },
    spareBytes: () => despiteFailingDisk(() => ampleBytesIn(directory), fail) ?? 0,
    write(name, { position, parts, synced }) {
      const loss = owner?.findLoss();
      if (loss) throw loss;
      // The retry of a commit uses the same names.
      unwanted.delete(name);
      withFile(name, constants.O_RDWR | (position === 0 ? constants.O_CREAT : 0), (handle) => {
        let at = position;
        for (const part of parts) {
          own.write(handle, part, at);
          at += part.length;
        }
        if (synced) syncFile(handle);
        if (synced && position === 0) syncDirectory(directory);
      });
    },
    create(name) {
      const loss = owner?.findLoss();
      if (loss) throw loss;
      return new GrowingDiskFile(pathOf(name), databasePath);
    },
    read(name, position, length) {
      const bytes = Buffer.allocUnsafeSlow(length);
      withFile(name, constants.O_RDONLY, (handle) => {
        const found = readSync(handle, bytes, 0, length, position);
        if (found < length) throw lacking(name, "incomplete");
      });
      return bytes;
    },
  };
}
