/**
 * Decides how large the commit log and SQLite's WAL may grow, from the size of the database, the
 * memory limit and the disk's free space; see ../SPACE.md.
 */
import { dirname } from "node:path";
import { type DiskUse, ROW_SPACE } from "../../contracts/interfaces/disk-space.ts";
import type { Tables } from "../database/tables.ts";
import type { Transactions } from "../database/transactions.ts";
import { walBytes } from "../database/wal.ts";
import { freeBytesIn } from "../disk/volume.ts";
import { BACKGROUND_SCALE } from "./checkpoint-steps.ts";

/** A span (one file's part of the log) is half the size of the database, within these limits. */
const SPAN_BYTES_MIN = 8 * 1024 * 1024;
const SPAN_BYTES_MAX = 32 * 1024 * 1024;
/**
 * Urgent commits, those of a member that is catching up, do no checkpoint work until their span has
 * this size.
 */
const URGENT_SPAN_BYTES = 256 * 1024 * 1024;
/**
 * The share of the memory limit that one span of the log may use. Two spans are in memory at a
 * time. A group member's share is smaller than a single node's, because a member also needs memory
 * for its links.
 */
const SPAN_MEMORY_SHARE = { single: 1 / 32, member: 1 / 64 };
/** The shares of the free disk space that one span and the WAL may take. */
const DISK_SHARE = { span: 1 / 16, wal: 1 / 8 };
/** A span and the WAL are sized for at least this much space, so that commits make progress. */
const DISK_BYTES_MIN = 1024 * 1024;

/** The maximum size of a span in a process with this memory limit. */
export function spanBytesFor(maxMemoryBytes = Number.POSITIVE_INFINITY, isSingle = false): number {
  const share = SPAN_MEMORY_SHARE[isSingle ? "single" : "member"];
  return Math.min(URGENT_SPAN_BYTES, Math.floor(share * maxMemoryBytes));
}

interface LogUse {
  /** The size of the log's files. */
  readonly fileBytes: number;
  /** The size of the records that are not checkpointed yet. */
  readonly loggedBytes: number;
  /** The size of a record that is about to be appended, or 0. */
  readonly recordBytes: number;
}

const NO_LOG: LogUse = { fileBytes: 0, loggedBytes: 0, recordBytes: 0 };

export class LogSizing {
  /** The upper limit of `spanBytesMax` and `urgentBytesMax`. 0 disables the log. */
  readonly spanBytesLimit: number;
  /** Takes the place of `spanBytesLimit` while spans go into block files. */
  readonly #fileSpanBytesLimit: number;
  readonly #databasePath: string;
  /** The size of a span on a disk with enough space. */
  #usualSpanBytes = SPAN_BYTES_MIN;
  /** The disk space that is left for the log and the WAL, as of the last `measure`. */
  #diskBytes = Number.POSITIVE_INFINITY;

  constructor(databasePath: string, spanBytesLimit = SPAN_BYTES_MAX, fileSpanBytesLimit = 0) {
    this.#fileSpanBytesLimit = fileSpanBytesLimit;
    this.spanBytesLimit = spanBytesLimit;
    this.#databasePath = databasePath;
  }

  /** The size at which a span of the log is full. */
  get spanBytesMax(): number {
    return Math.min(this.#usualSpanBytes, DISK_SHARE.span * this.#diskBytes);
  }

  /** The span size up to which a member that is catching up may put off the checkpoint. */
  get urgentBytesMax(): number {
    return Math.min(this.spanBytesLimit, DISK_SHARE.span * this.#diskBytes);
  }

  /** Whether the disk has too little free space for a span of the usual size. */
  get isDiskShort(): boolean {
    return DISK_SHARE.span * this.#diskBytes < Math.max(SPAN_BYTES_MIN, this.#usualSpanBytes);
  }

  /** Shrinks checkpoint steps when disk space is short, as each row may add several WAL pages. */
  get stepScale(): number {
    return this.isDiskShort ? BACKGROUND_SCALE : 1;
  }

  /**
   * Sets the span size for a database, or for block files, of this size. A larger span makes
   * checkpoints cheaper, because more rows share a page or are overwritten first. A smaller span
   * makes crash recovery and shutdown faster.
   */
  sizeSpan(databaseBytes: number, fileBytes?: number): void {
    const bytes = Math.max(SPAN_BYTES_MIN, (fileBytes ?? databaseBytes) / 2);
    const forRows = Math.min(bytes, this.spanBytesLimit);
    // A checkpoint into files costs the same for any span, so it gains more from a larger one.
    const forFiles = Math.min(2 * forRows, this.#fileSpanBytesLimit);
    this.#usualSpanBytes = Math.min(fileBytes === undefined ? forRows : forFiles, SPAN_BYTES_MAX);
  }

  /** Reads the use of the disk, and fits the limits of the log and the WAL to the space left. */
  measure(tables: Tables, { fileBytes, loggedBytes, recordBytes } = NO_LOG): DiskUse {
    const { bytes, freeBytes: freePageBytes, transactions } = tables;
    const freeBytes = freeBytesIn(dirname(this.#databasePath));
    const logFileBytes = fileBytes + walBytes(this.#databasePath);
    const uncheckpointedBytes = ROW_SPACE * loggedBytes;
    const growthBytes = Math.max(0, uncheckpointedBytes + ROW_SPACE * recordBytes - freePageBytes);
    const leftBytes = freeBytes + logFileBytes - recordBytes - growthBytes;
    this.#diskBytes = Math.max(DISK_BYTES_MIN, leftBytes);
    transactions.walBytesMax = DISK_SHARE.wal * this.#diskBytes;
    return {
      freeBytes,
      logFileBytes,
      dataBytes: bytes - freePageBytes,
      freePageBytes,
      uncheckpointedBytes,
    };
  }

  /** Whether the log's two files, of this total size, exceed twice their share of the disk. */
  isLogTooLarge(fileBytes: number): boolean {
    return fileBytes > 4 * DISK_SHARE.span * this.#diskBytes;
  }

  /** Whether the WAL's file exceeds twice its share of the disk. */
  isWalTooLarge({ walBytesMax }: Transactions): boolean {
    return walBytes(this.#databasePath) > 2 * walBytesMax;
  }
}
