/**
 * Appends a marker to the append-only files before a write that they lack is stored. Redis refuses
 * to load a marked file, so it can't lose that write silently. See ../DESIGN.md.
 */

import { accessSync, closeSync, constants } from "node:fs";
import { open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { openFile } from "#base/net/open-files.ts";
import { runInSlices, UNSTOPPABLE } from "#base/scheduling/time-slice.ts";
import { MISSING, removeIfPresent, statIfPresent, tolerating } from "#base/tolerate.ts";
import { withAdvice } from "#core/storage/disk/refused-access.ts";
import { scanCommands } from "../../redis-aof/commands.ts";
import { hasOnlyMarkerAfter, markerAt } from "../../redis-aof/marker.ts";
import { isRdb } from "../../redis-aof/read.ts";
import { readRdb } from "../../redis-files/rdb/read.ts";
import { RedisFileError } from "../../redis-files/records.ts";
import { loadSlice } from "../../serving/load-storage.ts";
import { disk, isDiskFull } from "./disk.ts";
import type { Found } from "./found.ts";

const RESERVE_FILE = "kvnode.reserve";
/** Disk space that is set aside for markers: a block each for the current file and a new save. */
const RESERVE_BYTES = 16 * 1024;

/** The file and offset at which a marker is to be written. */
export interface Place {
  readonly path: string;
  /** The file's temporary name, until a save renames it to `path` on another thread. */
  readonly draft?: string;
  readonly end: number;
}

export class MarkerWriter {
  readonly #reserve: string;
  /** `#complete` has the files with every write, and `#stale` those that still need the marker. */
  #complete: Place[] = [];
  #stale: Place[] = [];

  constructor(dataDirectory: string) {
    this.#reserve = join(dataDirectory, RESERVE_FILE);
  }

  async reserve(): Promise<void> {
    if (statIfPresent(this.#reserve)?.size === RESERVE_BYTES) return;
    await disk.write(this.#reserve, "#".repeat(RESERVE_BYTES));
  }

  watch(place: Place, isStale: boolean): void {
    (isStale ? this.#stale : this.#complete).push(place);
  }

  /** Stops tracking all files but `place`, because a save has replaced them. */
  watchOnly(place: Place): void {
    this.#complete = this.#complete.filter((each) => each === place);
    this.#stale = this.#stale.filter((each) => each === place);
  }

  /**
   * Notes that the files now lack a write. `appendToStale` must succeed before that write is
   * stored.
   */
  outdate(): void {
    if (this.#complete.length > 0) this.#stale = this.#stale.concat(this.#complete.splice(0));
  }

  /** Appends the marker to each file that lacks a write. Throws StorageError. */
  appendToStale(): void {
    while (this.#stale.length > 0) {
      const place = this.#stale[0] as Place;
      const failure = { directory: dirname(place.path), what: `${place.path} can't be written` };
      withAdvice(() => this.#append(place), failure);
      this.#stale.shift();
    }
  }

  #append({ draft, path, end }: Place): void {
    const fd = openIfPresent(draft) ?? openIfPresent(path);
    if (fd === undefined) return;
    try {
      // Other bytes after `end` mean that someone has replaced the file. A marker would damage it.
      if (hasOnlyMarkerAfter(fd, end)) disk.writeSynced(fd, markerAt(end), end);
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      removeIfPresent(this.#reserve);
      disk.writeSynced(fd, markerAt(end), end);
    } finally {
      closeSync(fd);
    }
  }
}

function openIfPresent(path: string | undefined): number | undefined {
  return path === undefined ? undefined : tolerating(MISSING, () => openFile(path, "r+"));
}

/**
 * Finds where the marker belongs: after the last whole command, which ends before `tail.end` if the
 * file is truncated. Resolves to undefined if the files are damaged or end with a base file.
 */
export async function placeIn({ tail }: Found): Promise<Place | undefined> {
  if (tail === undefined || tail.path.endsWith(".base.rdb")) return undefined;
  accessSync(tail.path, constants.W_OK);
  if (tail.hasMarker) return tail;
  await using file = await open(tail.path, "r");
  const { fd } = file;
  const slice = loadSlice(UNSTOPPABLE);
  try {
    const start = isRdb(fd) ? (await runInSlices(readRdb(fd, { isPreamble: true }), slice)).end : 0;
    const { end } = await runInSlices(scanCommands({ fd, start, end: tail.end }), slice);
    return { path: tail.path, end };
  } catch (error) {
    if (error instanceof RedisFileError) return undefined;
    throw error;
  }
}
