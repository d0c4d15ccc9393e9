/** Finds Redis's files in `dir`, and recognizes them by checksums. */

import { open } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { isPresent, statIfPresent } from "#base/tolerate.ts";
import { findAppendOnly } from "../../redis-aof/find.ts";
import { dataEndOf, hasOnlyMarkerAfter, markerAt } from "../../redis-aof/marker.ts";
import { RedisFileError } from "../../redis-files/records.ts";
import type { FileSettings } from "../file-settings.ts";
import { HEAD_BYTES, type Label, labelIn } from "./label.ts";

export const FORMATS = ["rdb", "aof"] as const;
export type Format = (typeof FORMATS)[number];

const READ_BYTES = 256 * 1024;
/**
 * Matches the end of an RDB file in hex: the byte 0xff and an 8-byte checksum. It rejects a zero
 * checksum, which Redis writes if checksums are off, and the CRLF that ends a command.
 */
const END = /^ff(?!0{16})(?!.{12}0d0a)/;
const END_BYTES = 9;

export interface Found {
  readonly format: Format;
  /** The RDB file, the manifest, or the single append-only file of Redis 6. */
  readonly path: string;
  /** The paths of all files of this format. The manifest, if any, is the last. */
  readonly paths: readonly string[];
  /**
   * The format, and `SIZE:SUM` for each file, separated by spaces. It excludes the marker that
   * kvnode appends to outdated append-only files.
   */
  readonly checksum: string;
  /**
   * The run, sequence number and time of the save. Undefined unless kvnode wrote the first file.
   */
  readonly label: Label | undefined;
  /** The last append-only file. Undefined for an RDB file, and for a damaged or empty manifest. */
  readonly tail: Tail | undefined;
}

/** The append-only file that Redis reads last. */
export interface Tail {
  readonly path: string;
  /** The file's size without the marker that kvnode appends once the file is outdated. */
  readonly end: number;
  readonly hasMarker: boolean;
}

/** The format that Redis would load. */
export function formatOf({ appendOnly }: FileSettings): Format {
  return appendOnly ? "aof" : "rdb";
}

export function manifestOf({ directory, appendDirname, appendFilename }: FileSettings): string {
  return join(directory, appendDirname, `${appendFilename}.manifest`);
}

/** Returns the RDB file, manifest or single append-only file, or undefined if it is missing. */
export function locate(files: FileSettings, format: Format): string | undefined {
  const { directory, dbFilename, appendFilename } = files;
  const exists = (path: string) => statIfPresent(path) !== undefined;
  if (format === "rdb") return [join(directory, dbFilename)].find(exists);
  const manifest = manifestOf(files);
  const single = join(directory, appendFilename);
  if (!exists(manifest)) return [single].find(exists);
  // Redis 7 upgrades a single append-only file by writing a manifest first, and moving the file
  // afterward. If that move has not happened, use the single file.
  return exists(single) && listedIn(manifest) === undefined ? single : manifest;
}

/** The files that a manifest lists. Undefined if it is damaged, or one of the files is missing. */
export function listedIn(manifest: string): readonly string[] | undefined {
  try {
    return isPresent(manifest) ? findAppendOnly(manifest).paths : [];
  } catch (error) {
    if (error instanceof RedisFileError) return undefined;
    throw error;
  }
}

/**
 * Finds the files of a format, and computes their checksum. Files with one of the `own` checksums
 * are recognized even if a crash has left only a part of kvnode's marker at their end.
 */
export async function find(
  files: FileSettings,
  format: Format,
  own: readonly string[] = [],
  path = locate(files, format),
): Promise<Found | undefined> {
  if (path === undefined) return undefined;
  const hasManifest = path === manifestOf(files);
  const parts = hasManifest ? (listedIn(path) ?? []) : [path];
  const paths = hasManifest ? [...parts, path] : parts;
  const label = await labelOf(parts[0] ?? path);
  const withTail = async (tail?: Tail): Promise<Found> => {
    return { format, path, paths, label, tail, checksum: await checksumOf(format, paths, tail) };
  };
  const last = parts.at(-1);
  if (format === "rdb" || last === undefined) return await withTail();
  await using file = await open(last, "r");
  const found = await withTail({ path: last, ...dataEndOf(file.fd) });
  if (own.includes(found.checksum)) return found;
  for (const checksum of own) {
    // Redis 7 adds a manifest to kvnode's single append-only file, even if it then refuses to load
    // that file. The data is unchanged, so the earlier checksum still applies.
    if (parts.length === 1 && found.checksum.startsWith(`${checksum} `)) {
      return { ...found, checksum };
    }
    const end = Number.parseInt(checksum.split(" ")[parts.length] ?? "", 10);
    if (!(end < (found.tail?.end ?? 0) && hasOnlyMarkerAfter(file.fd, end))) continue;
    const torn = await withTail({ path: last, end, hasMarker: true });
    if (torn.checksum === checksum) return torn;
  }
  return found;
}

/** Whether files of these sizes could match `checksum`, which includes each file's size. */
export function mayHaveSizes(checksum: string, sizes: readonly number[]): boolean {
  const [, ...sums] = checksum.split(" ");
  return sums.every((sum, at) => {
    const size = sizes[at] ?? -1;
    const end = Number.parseInt(sum, 10);
    return size >= end && size <= end + markerAt(end).length;
  });
}

export async function checksumOf(format: Format, paths: readonly string[], tail?: Tail) {
  const sums = paths.map((it) => checksumOfFile(it, it === tail?.path ? tail.end : undefined));
  return [format, ...(await Promise.all(sums))].join(" ");
}

/**
 * Returns `SIZE:SUM`. An RDB file ends with its own checksum, so only that end is read, and a large
 * file does not slow a restart.
 */
async function checksumOfFile(path: string, dataBytes: number | undefined): Promise<string> {
  await using file = await open(path, "r");
  const size = dataBytes ?? (await file.stat()).size;
  const buffer = Buffer.alloc(Math.min(size, READ_BYTES));
  const read = async (at: number) => {
    const { bytesRead } = await file.read(buffer, 0, Math.min(buffer.length, size - at), at);
    return buffer.subarray(0, bytesRead);
  };
  const end = size > END_BYTES ? (await read(size - END_BYTES)).toString("hex") : "";
  if (END.test(end)) return `${size}:${end}`;
  let crc = 0;
  for (let at = 0; at < size; at += READ_BYTES) crc = crc32(await read(at), crc);
  return `${size}:${crc}`;
}

async function labelOf(path: string): Promise<Label | undefined> {
  await using file = await open(path, "r");
  const { buffer } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
  return labelIn(buffer);
}
