/**
 * The *image*: a dump of a node's in-memory replicas, which a clean stop leaves beside the database
 * to speed up the next start; see DESIGN.md. The directory must be locked and the database closed.
 * Nothing is synced, because an image counts only if it is whole and has the hash of the database
 * and its block files.
 */

import { closeSync, openSync, readSync } from "node:fs";
import { dirname } from "node:path";
import { modeLike } from "#base/files/private.ts";
import { named } from "#base/text/terms.ts";
import { isPresent } from "#base/tolerate.ts";
import { Replica } from "../../entries/replica.ts";
import { blockFilesIn, imagePathOf, logPathsOf, removeImage } from "../database/data-directory.ts";
import { walBytes } from "../database/wal.ts";
import { ampleBytesIn } from "../disk/volume.ts";
import { FRAME_BYTES, FrameReader, FrameWriter, NoImage } from "./image-stream.ts";

export interface Image {
  /** The replicas in the image, by group. Any other group is loaded from its rows. */
  readonly replicas: Map<number, Replica>;
  /** How many starts in a row have ended before the rows were verified. */
  readonly unverifiedStarts: number;
}

export interface ImageContext {
  readonly databasePath: string;
  readonly build: number;
  readonly maxMemoryBytes: number;
}

/** Returns the file's size. Throws NoImage or a system error, and then leaves no file. */
export function writeImage(image: Image, context: ImageContext, isLate: () => boolean): number {
  const { databasePath, build, maxMemoryBytes } = context;
  const bytes = image.replicas.values().reduce((sum, replica) => sum + replica.imageBytes, 0);
  // The image is only a cache, so it must leave as much space free as it takes.
  if (ampleBytesIn(dirname(databasePath)) < 2 * bytes) {
    throw new NoImage("The disk has too little free space.");
  }
  const checkTime = () => {
    if (isLate()) throw new NoImage("Writing the image would delay the stop for too long.");
  };
  const hashing = hashDatabase(databasePath);
  let hash = hashing.next();
  for (; !hash.done; hash = hashing.next()) if (isLate()) hashing.return(0);
  checkTime();
  const handle = openSync(imagePathOf(databasePath), "w", modeLike(databasePath));
  try {
    const to = new FrameWriter(handle, checkTime);
    to.numbers(build, maxMemoryBytes, hash.value, image.unverifiedStarts, image.replicas.size);
    for (const [group, replica] of image.replicas) {
      to.numbers(group);
      replica.save(to);
    }
    to.endFrame();
    return to.writtenBytes;
  } catch (error) {
    removeImage(databasePath);
    throw error;
  } finally {
    closeSync(handle);
  }
}

/** Throws NoImage or a system error if the rows must be loaded instead. */
export function* readImage(context: ImageContext): Generator<undefined, Image> {
  const { databasePath, build, maxMemoryBytes } = context;
  if (!isPresent(imagePathOf(databasePath))) throw new NoImage("The last stop left no image.");
  const handle = openSync(imagePathOf(databasePath), "r");
  try {
    const from = new FrameReader(handle);
    if (from.number() !== build) throw new NoImage("Another build of kvnode wrote the image.");
    // If the memory limit is lower than when the image was written, load the rows instead. They may
    // need less memory than the image, which includes the store's garbage.
    if (from.number() > maxMemoryBytes) {
      throw new NoImage(`${named("MAX_MEMORY")} is smaller than before.`);
    }
    if (from.number() !== (yield* hashDatabase(databasePath))) {
      throw new NoImage("The database is not the one that the image was written for.");
    }
    const image = { unverifiedStarts: from.integer(), replicas: new Map<number, Replica>() };
    for (let left = from.integer(); left > 0; left--) {
      const replica = new Replica();
      image.replicas.set(from.integer(), replica);
      yield* replica.restore(from);
    }
    return image;
  } finally {
    closeSync(handle);
  }
}

/** Reads the whole files, because neither their sizes nor their times would reveal damage. */
function* hashDatabase(path: string): Generator<undefined, number> {
  if (walBytes(path) > 0 || [`${path}-journal`, ...logPathsOf(path)].some(isPresent)) {
    throw new NoImage("The database was not closed cleanly.");
  }
  let hash = 0n;
  for (const file of [path, ...blockFilesIn(dirname(path)).sort()])
    hash = yield* hashFile(file, hash);
  return Number(hash);
}

function* hashFile(path: string, seed: bigint): Generator<undefined, bigint> {
  const handle = openSync(path, "r");
  try {
    const chunk = Buffer.alloc(FRAME_BYTES);
    for (let hash = seed; ; yield) {
      const length = readSync(handle, chunk, 0, chunk.length, null);
      if (length === 0) return hash;
      hash = Bun.hash.wyhash(chunk.subarray(0, length), hash);
    }
  } finally {
    closeSync(handle);
  }
}
