/**
 * Estimates the disk space that the records of a load will take once they are stored as entries.
 */
import { hasIds, hasPositions } from "#base/keyspace/collection-types.ts";
import { isShort } from "#core/entries/collections/member-chunks.ts";
import { NAME_HASH_LENGTH, PREFIX_LENGTH } from "#core/entries/collections/member-entry.ts";
import { ID_LENGTH } from "#core/entries/collections/metadata.ts";
import { isPacked, packedTimeBytes, SHARING_BYTES } from "./load-sizes.ts";
import { contentBytes, memberBytes } from "./parts.ts";
import type { MembersRecord, StringRecord } from "./records.ts";

/** What an entry takes besides its key and value: in a block file, a row, and the index. */
const OVERHEAD = { file: 30, row: 24, index: 12, expiry: 8, metadata: ID_LENGTH + 16 };
/** The sizes by which SQLite divides a row among pages; see "B-tree Pages" in its file format. */
const PAGE = { bytes: 4_096, cells: 4_088, overflow: 4_092, localMax: 4_061, localMin: 489 };
/** How full the pages of the index are, when the keys are written in order. */
const INDEX_FILL = 0.85;
/** The average size of a chunk of a list or stream. */
const CHUNK_BYTES = 1_000;

export class DiskSizes {
  /**
   * The size of the block file, which holds the loaded data until all database rows are written.
   */
  fileBytes = 0;
  /** The size of the database. */
  rowBytes = 0;
  /** The size of an uncompressed RDB file with the same data. */
  plainBytes = 0;

  add(record: StringRecord | MembersRecord): void {
    const expiry = record.expiresAtMs === undefined ? 0 : OVERHEAD.expiry;
    const bytes = contentBytes(record);
    const valueBytes = bytes - record.key.length;
    // The constants allow for the length prefix of each string.
    this.plainBytes +=
      bytes + expiry + 4 + (record.kind === "string" ? 0 : 3 * record.members.length);
    if (record.kind === "string") this.#addEntry(record.key.length, expiry + valueBytes);
    else if (isPacked(record)) {
      const sharingBytes = sharingBytesOf(record) * record.members.length;
      const packedBytes = valueBytes + sharingBytes + packedTimeBytes(record);
      this.#addEntry(record.key.length, expiry + OVERHEAD.metadata + packedBytes);
    } else {
      if (record.isLast) this.#addEntry(record.key.length, expiry + OVERHEAD.metadata);
      this.#addMembers(record);
    }
  }

  #addMembers(record: MembersRecord): void {
    const hasChunks = sharingBytesOf(record) === SHARING_BYTES.chunked;
    let chunkedBytes = 0;
    for (const member of record.members) {
      const { name, value, expiresAtMs } = member;
      const expiry = expiresAtMs === undefined ? 0 : OVERHEAD.expiry;
      if (hasChunks && isShort(value)) chunkedBytes += SHARING_BYTES.chunked + memberBytes(member);
      else this.#addEntry(PREFIX_LENGTH + NAME_HASH_LENGTH + name.length, expiry + value.length);
    }
    this.#addEntry(PREFIX_LENGTH + SHARING_BYTES.chunked, CHUNK_BYTES, chunkedBytes / CHUNK_BYTES);
  }

  #addEntry(keyBytes: number, valueBytes: number, count = 1): void {
    const indexBytes = (OVERHEAD.index + keyBytes) / INDEX_FILL;
    this.fileBytes += count * (OVERHEAD.file + keyBytes + valueBytes);
    this.rowBytes += count * (indexBytes + pageBytesOf(OVERHEAD.row + keyBytes + valueBytes));
  }
}

function sharingBytesOf({ type }: MembersRecord): number {
  return hasIds(type) || hasPositions(type) ? SHARING_BYTES.chunked : SHARING_BYTES.packed;
}

/** The page space that a row takes among rows of its size. A 2,100-byte row takes a whole page. */
function pageBytesOf(rowBytes: number): number {
  let localBytes = rowBytes;
  if (rowBytes > PAGE.localMax) {
    localBytes = PAGE.localMin + ((rowBytes - PAGE.localMin) % PAGE.overflow);
    if (localBytes > PAGE.localMax) localBytes = PAGE.localMin;
  }
  const overflowPages = Math.ceil((rowBytes - localBytes) / PAGE.overflow);
  return PAGE.bytes * (overflowPages + 1 / Math.floor(PAGE.cells / localBytes));
}
