/** The backup copies of Redis's files that kvnode keeps. Restarts never make duplicates. */

import { dirname, join, relative } from "node:path";
import { makePrivate } from "#base/files/private.ts";
import type { Logger } from "#base/logging/log.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { roundBytes } from "#base/text/bytes.ts";
import { hasCode, tolerate, UNREADABLE, UNREMOVABLE, UNSUPPORTED } from "#base/tolerate.ts";
import { throwIfBug } from "#core/storage/disk/disk-error.ts";
import type { FileSettings } from "../file-settings.ts";
import { disk, isDiskFull, namesIn, stamped } from "./disk.ts";
import { type Found, find } from "./found.ts";
import { sizeOf } from "./load-port.ts";
import { ampleRoomFor, roomBeside } from "./room.ts";

export const COPY_DRAFT = "temp-kvnode-originals";
const ORIGINALS = "kvnode-originals-";
const LAST_SAVE = "kvnode-last-save";

class NoRoomToCopy extends CommandError {}

export function originalsIn({ directory }: FileSettings): string[] {
  return namesIn(directory).flatMap((it) => (it.startsWith(ORIGINALS) ? join(directory, it) : []));
}

export function isCopyFolder(name: string): boolean {
  return name.startsWith(ORIGINALS) || name === LAST_SAVE;
}

/** Resolves to the `kvnode-originals-…` folder that has a copy of all these files, if any. */
export async function copyOf(files: FileSettings, all: readonly Found[]) {
  for (const folder of originalsIn(files)) if (await holds(folder, files, all)) return folder;
  return undefined;
}

/** Copies the files to a new backup folder. Resolves to false if no new copy was needed. */
export async function preserve(
  files: FileSettings,
  all: readonly Found[],
  logger: Logger,
  suffix = "",
) {
  if (all.length === 0 || (await copyOf(files, all)) !== undefined) return false;
  const directory = stamped(join(files.directory, ORIGINALS)) + suffix;
  await copyTo(directory, files, all);
  logger.info("redis.files_preserved", { directory });
  return true;
}

/**
 * Copies the last save to `kvnode-last-save`, and resolves to that folder. The copy is optional, so
 * it is left out if space is short, or if the volume refuses it.
 */
export async function keepLastSave(files: FileSettings, save: Found): Promise<string | undefined> {
  try {
    return await copyLastSave(files, save);
  } catch (error) {
    const isRefused = hasCode(error, [...UNREMOVABLE, ...UNSUPPORTED, "EFBIG"]);
    if (!isRefused && !(error instanceof NoRoomToCopy)) throw error;
    return undefined;
  }
}

async function copyLastSave(files: FileSettings, save: Found): Promise<string | undefined> {
  const folder = join(files.directory, LAST_SAVE);
  if (await holds(folder, files, [save])) return folder;
  await disk.remove(folder);
  if (roomBeside(files) < ampleRoomFor(bytesOf([save]))) return undefined;
  await copyTo(folder, files, [save]);
  return folder;
}

export function bytesOf(all: readonly Found[]): number {
  return sizeOf(all.flatMap(({ paths }) => paths));
}

async function holds(directory: string, files: FileSettings, all: readonly Found[]) {
  for (const { format, checksum } of all) {
    const copy = await find({ ...files, directory }, format).catch(tolerate(UNREADABLE));
    if (copy?.checksum !== checksum) return false;
  }
  return true;
}

/**
 * Copies the files to `folder`. The copy omits the marker that keeps Redis from loading outdated
 * append-only files, so Redis can use the folder as its `dir`.
 */
async function copyTo(folder: string, { directory }: FileSettings, all: readonly Found[]) {
  const draft = join(directory, COPY_DRAFT);
  const folders = new Set([draft]);
  try {
    await disk.remove(draft);
    await disk.makeDirectory(draft);
    makePrivate(draft);
    for (const { paths, tail } of all) {
      for (const path of paths) {
        const copy = join(draft, relative(directory, path));
        folders.add(dirname(copy));
        await disk.makeDirectory(dirname(copy));
        await disk.copy(path, copy);
        if (path === tail?.path && tail.hasMarker) await disk.truncate(copy, tail.end);
        await disk.sync(copy);
      }
    }
    for (const each of folders) await disk.sync(each);
    await disk.rename(draft, folder);
    await disk.sync(directory);
  } catch (error) {
    await disk.remove(draft).catch(throwIfBug);
    if (!isDiskFull(error)) throw error;
    throw new NoRoomToCopy(
      `kvnode can't keep a copy of Redis's files in ${directory}, because the disk is full or ` +
        `out of inodes; the copy needs ${roundBytes(bytesOf(all))} besides kvnode's own files.`,
      EXIT.temporary,
    );
  }
}
