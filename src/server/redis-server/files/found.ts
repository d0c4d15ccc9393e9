/** Finds Redis's files in `dir`, recognizes them by checksums, and preserves them. */
import { existsSync, statSync } from "node:fs";
import { open } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { crc32 } from "node:zlib";
import type { Logger } from "#base/logging/log.ts";
import { findAppendOnly } from "../../redis-files/aof/find.ts";
import { RedisFileError } from "../../redis-files/records.ts";
import type { FileSettings } from "../file-settings.ts";
import { disk, namesIn, stamped } from "./disk.ts";

export const FORMATS = ["rdb", "aof"] as const;
export type Format = (typeof FORMATS)[number];

const ORIGINALS = "kvnode-originals-";
export const ORIGINALS_DRAFT = "temp-kvnode-originals";
const READ_BYTES = 256 * 1024;
/** An RDB file ends with this byte and eight of its checksum, which Redis may leave at zero. */
const END = /^ff(?!0{16})(?!.{12}0d0a)/;
const END_BYTES = 9;

export interface Found {
  readonly format: Format;
  /** The RDB file, the manifest, or the single append-only file of Redis 6. */
  readonly path: string;
  /** All of its files. A manifest is the last. */
  readonly paths: readonly string[];
  readonly checksum: string;
}

/** The format that Redis would load. */
export function formatOf({ appendOnly }: FileSettings): Format {
  return appendOnly ? "aof" : "rdb";
}

export function manifestOf({ directory, appendDirname, appendFilename }: FileSettings): string {
  return join(directory, appendDirname, `${appendFilename}.manifest`);
}

/** The `path` of the files. An error other than their absence is thrown. */
export function locate(files: FileSettings, format: Format): string | undefined {
  const { directory, dbFilename, appendFilename } = files;
  const exists = (path: string) => statSync(path, { throwIfNoEntry: false }) !== undefined;
  if (format === "rdb") return [join(directory, dbFilename)].find(exists);
  const [manifest, single] = [manifestOf(files), join(directory, appendFilename)];
  if (!exists(manifest)) return [single].find(exists);
  // Redis 7 upgrades a single file by writing a manifest first, and moving the file afterward.
  return exists(single) && listedIn(manifest) === undefined ? single : manifest;
}

/** Undefined if the manifest is damaged, or one of its files is missing. */
export function listedIn(manifest: string): readonly string[] | undefined {
  try {
    return existsSync(manifest) ? findAppendOnly(manifest).paths : [];
  } catch (error) {
    if (error instanceof RedisFileError) return undefined;
    throw error;
  }
}

export async function find(files: FileSettings, format: Format): Promise<Found | undefined> {
  const path = locate(files, format);
  if (path === undefined) return undefined;
  const paths = path === manifestOf(files) ? [...(listedIn(path) ?? []), path] : [path];
  return { format, path, paths, checksum: await checksumOf(format, paths) };
}

export async function checksumOf(format: Format, paths: readonly string[]): Promise<string> {
  return [format, ...(await Promise.all(paths.map(checksumOfFile)))].join(" ");
}

/** An RDB file is read only at its end, so a restart takes no longer for a large one. */
async function checksumOfFile(path: string): Promise<string> {
  await using file = await open(path, "r");
  const { size } = await file.stat();
  const buffer = Buffer.alloc(Math.min(size, READ_BYTES));
  const read = async (at: number) =>
    buffer.subarray(0, (await file.read(buffer, 0, buffer.length, at)).bytesRead);
  const end = size > END_BYTES ? (await read(size - END_BYTES)).toString("hex") : "";
  if (END.test(end)) return `${size}:${end}`;
  let crc = 0;
  for (let at = 0; at < size; at += READ_BYTES) crc = crc32(await read(at), crc);
  return `${size}:${crc}`;
}

export function hasOriginals({ directory }: FileSettings): boolean {
  return namesIn(directory).some((name) => name.startsWith(ORIGINALS));
}

/** Copies the files to a new folder, which Redis could use as its `dir`. */
export async function preserve(files: FileSettings, all: readonly Found[], logger: Logger) {
  if (all.length === 0) return;
  const { directory } = files;
  const draft = join(directory, ORIGINALS_DRAFT);
  const folders = new Set([draft]);
  try {
    await disk.remove(draft);
    for (const path of all.flatMap(({ paths }) => paths)) {
      const copy = join(draft, relative(directory, path));
      folders.add(dirname(copy));
      await disk.makeDirectory(dirname(copy));
      await disk.copy(path, copy);
      await disk.sync(copy);
    }
    for (const folder of folders) await disk.sync(folder);
    const originals = stamped(join(directory, ORIGINALS));
    await disk.rename(draft, originals);
    await disk.sync(directory);
    logger.info("redis.files_preserved", { directory: originals });
  } catch (error) {
    await disk.remove(draft).catch(() => {});
    throw error;
  }
}
