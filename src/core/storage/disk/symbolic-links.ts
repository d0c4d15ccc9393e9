/** Refuses the symbolic links that a data directory can't have, and names them. */
import { lstatSync, readlinkSync, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { type Codes, tolerating } from "#base/tolerate.ts";
import { StorageError } from "../../contracts/interfaces/storage.ts";

const LEADS_NOWHERE: Codes = ["ENOENT", "ENOTDIR", "ELOOP"];

/** Undefined unless the path is a symbolic link. */
function targetOf(path: string): string | undefined {
  const isLink = tolerating(LEADS_NOWHERE, () => lstatSync(path))?.isSymbolicLink();
  return isLink ? resolve(dirname(path), readlinkSync(path)) : undefined;
}

/** A link whose volume is not mounted would otherwise pass for a file that never existed. */
export function refuseBrokenLink(path: string): void {
  const target = targetOf(path);
  if (target === undefined || tolerating(LEADS_NOWHERE, () => statSync(path))) return;
  throw new StorageError(
    `${path} is a symbolic link to ${target}, which does not exist; mount its volume, or ` +
      "correct the link.",
  );
}

/**
 * SQLite keeps a WAL beside the target of a linked database, and does not follow a link to a WAL.
 * A rewrite would also replace the link, and the node measures the room of only one disk.
 */
export function refuseLinkedDatabase(path: string): void {
  for (const file of [path, `${path}-wal`]) {
    const target = targetOf(file);
    if (target === undefined) continue;
    const wal = `${target}-wal`;
    const hasWal = tolerating(LEADS_NOWHERE, () => statSync(wal))?.size;
    throw new StorageError(
      `${file} is a symbolic link to ${target}, but a node's database must be in its directory; ` +
        `put that file in the link's place${hasWal ? `, and move ${wal} to ${file}-wal` : ""}. ` +
        `To use another volume, move all of ${dirname(path)} there, and link to that directory.`,
    );
  }
}
