/** The format of a block file; see src/core/replication/follower/BULK.md. */
import { crc32 } from "node:zlib";
import { type Directory, StorageError } from "../../contracts/interfaces/storage.ts";
import type { BlockFile } from "../../contracts/protocol/group-record.ts";
import type { Entry } from "../../entries/formats/entry.ts";
import { entriesIn } from "../../entries/formats/entry-block.ts";

const HEADER_BYTES = 8;
/** Blocks are padded to this size, so that an append never rewrites a sector that is synced. */
const SECTOR_BYTES = 512;

const paddedLength = (blockBytes: number) =>
  SECTOR_BYTES * Math.ceil((HEADER_BYTES + blockBytes) / SECTOR_BYTES);

/** The position of each file's last block, whose header has the checksum of the whole file. */
const lastBlocks = new WeakMap<BlockFile, number>();

export function emptyFile(group: number, number: number): BlockFile {
  return { group, name: `${number}`, bytes: 0, checksum: 0 };
}

/** Returns the bytes that append these blocks to a file, and the file that results. */
export function withBlocks(file: BlockFile, blocks: readonly Uint8Array[]) {
  let { bytes, checksum } = file;
  let lastBlock = bytes;
  const parts = blocks.flatMap((block) => {
    lastBlock = bytes;
    const header = Buffer.alloc(HEADER_BYTES);
    checksum = crc32(block, checksum);
    header.writeUInt32LE(block.length, header.writeUInt32LE(checksum));
    const length = paddedLength(block.length);
    bytes += length;
    return [header, block, new Uint8Array(length - HEADER_BYTES - block.length)];
  });
  const longer: BlockFile = { ...file, bytes, checksum };
  lastBlocks.set(longer, lastBlock);
  return { parts, longer };
}

/** Verifies and yields the entries of a file. */
export function* readBlockFile(file: BlockFile, directory: Directory): Generator<Entry> {
  for (const block of readBlocks(file, directory)) yield* entriesIn(block);
}

/** Verifies and yields the blocks of a file. Each step opens the file anew. */
export function* readBlocks(file: BlockFile, directory: Directory): Generator<Uint8Array> {
  const { name, bytes, checksum: last } = file;
  let checksum = 0;
  let lastBlock = 0;
  for (let at = 0; at < bytes;) {
    const header = Buffer.from(directory.read(name, at, HEADER_BYTES));
    const length = header.readUInt32LE(4);
    if (at + paddedLength(length) > bytes) throw directory.damaged(name);
    const block = directory.read(name, at + HEADER_BYTES, length);
    checksum = crc32(block, checksum);
    if (checksum !== header.readUInt32LE(0)) throw directory.damaged(name);
    yield block;
    lastBlock = at;
    at += paddedLength(length);
  }
  if (checksum !== last) throw directory.damaged(name);
  lastBlocks.set(file, lastBlock);
}

/**
 * Throws if one of these files is missing or truncated. Call it before removing unused files,
 * because the operator may need an unused file to repair such damage.
 */
export function checkLengths(files: readonly BlockFile[], directory: Directory): void {
  for (const { name, bytes } of files) directory.read(name, bytes - 1, 1);
}

/**
 * Whether a restart would miss or refuse this file. A faithful copy is as good as the original,
 * because these files are opened for each access. Throws StorageError if the file can't be read.
 */
export function isLost(file: BlockFile, directory: Directory): boolean {
  const position = lastBlocks.get(file);
  try {
    checkLengths([file], directory);
    if (position === undefined) return false;
    const header = Buffer.from(directory.read(file.name, position, HEADER_BYTES));
    return header.readUInt32LE(0) !== file.checksum;
  } catch (error) {
    if (error instanceof StorageError && error.damage !== undefined) return true;
    throw error;
  }
}
