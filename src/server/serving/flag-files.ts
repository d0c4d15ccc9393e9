/**
 * The empty flag files in which `kvnode redis-server` records the state of a data directory. For
 * example, one of them says that the RDB file contains every write. Any other kind of node that
 * uses the directory must remove them.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { syncDirectory } from "#base/files/drive.ts";
import { isPresent } from "#base/tolerate.ts";
import { withAdvice } from "#core/storage/disk/refused-access.ts";

export const FLAG_FILES = {
  loading: "kvnode.loading",
  nosave: "kvnode.nosave",
  rdb: "kvnode.in-rdb",
  aof: "kvnode.in-aof",
};

/**
 * Removes the flag files. Call it before any write that would make them wrong. Throws
 * StorageError.
 */
export function removeFlagFiles(directory: string, isSynced = true): void {
  const remove = () => {
    const paths = Object.values(FLAG_FILES).map((name) => join(directory, name));
    const found = paths.filter(isPresent);
    for (const path of found) rmSync(path);
    if (found.length > 0 || !isSynced) syncDirectory(directory);
  };
  withAdvice(remove, { directory, what: `A file in ${directory} can't be removed` });
}
