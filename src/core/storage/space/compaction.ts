/**
 * Returns disk space to the system in short steps between commits: it empties and truncates the log
 * and the WAL of a quiet node, deletes the rows of replaced or abandoned snapshots (dropped
 * *sides*), and rewrites an oversized database.
 */
import { statSync } from "node:fs";
import { dirname } from "node:path";
import { reserveFor } from "../../contracts/interfaces/disk-space.ts";
import type { Compacting, StorageError } from "../../contracts/interfaces/storage.ts";
import type { Sides } from "../database/sides.ts";
import type { Tables } from "../database/tables.ts";
import { walBytes } from "../database/wal.ts";
import type { Deferral } from "../disk/deferral.ts";
import { DiskFull } from "../disk/disk-error.ts";
import { freeBytesIn, trustedFreeBytesIn } from "../disk/volume.ts";
import type { LoggedCommits } from "../log/logged-commits.ts";
import { Rewrite } from "./rewrite.ts";

const MIB = 1024 * 1024;

/** The sizes below which nothing is worth doing. Tests lower them. */
export interface CompactionLimits {
  /** A quiet node truncates its log files (counted together) or its WAL above this size. */
  readonly keptBytes: number;
  /** A rewrite must be expected to free this much. */
  readonly gainBytes: number;
}

const LIMITS: CompactionLimits = { keptBytes: MIB, gainBytes: 2 * MIB };
/** A node is quiet if it has logged less than this since the last pass. */
const QUIET_BYTES = 64 * 1024;
/**
 * A node is calm after this many quiet passes in a row. It then leaves block files for rows,
 * which is too much work for each short pause of the load.
 */
const CALM_PASSES = 15;
/** A file is rewritten at this multiple of its expected size, which bounds the extra writes. */
const OVERSIZED = 2;
/**
 * Replaces OVERSIZED for space that is certainly wasted: free pages, and the rows of replaced or
 * abandoned snapshots.
 */
const OVERSIZED_BY_WASTE = 1.5;
/** How many passes go without a rewrite after one has failed. */
const PASSES_AFTER_FAILURE = 600;
/**
 * How many rows of a replaced or abandoned snapshot one step deletes. The number is low because
 * each row may be on a different page.
 */
const SWEPT_AT_ONCE = 24;

export interface CompactionParts {
  readonly path: string;
  readonly logged: LoggedCommits;
  readonly deferral: Deferral;
  readonly limits?: CompactionLimits | undefined;
  /** The current connection. It must be fetched again after each step. */
  connected(): { readonly tables: Tables; readonly sides: Sides };
  /** Replaces the database with the finished new file. */
  replaceFile(): void;
}

export class Compaction {
  readonly #parts: CompactionParts;
  readonly #limits: CompactionLimits;
  /** The size of a packed file per live byte. It depends on the lengths of keys and values. */
  #bytesPerLiveByte = 1;
  #appendedBytes = 0;
  #passesToSkip = 0;
  #quietPasses = 0;

  constructor(parts: CompactionParts) {
    this.#parts = parts;
    this.#limits = parts.limits ?? LIMITS;
  }

  *pass(liveBytes: number | undefined): Compacting {
    const { logged, connected, path } = this.#parts;
    const { keptBytes } = this.#limits;
    const isQuiet = logged.appendedBytes - this.#appendedBytes < QUIET_BYTES;
    this.#appendedBytes = logged.appendedBytes;
    this.#passesToSkip -= 1;
    const mustRewrite = this.#passesToSkip <= 0 && this.#rewrittenBytes(liveBytes) !== undefined;
    this.#quietPasses = isQuiet ? this.#quietPasses + 1 : 0;
    const isCalm = this.#quietPasses >= CALM_PASSES;
    if (isCalm) logged.isSustained = false;
    const { usesFiles } = logged;
    const mustShrink = usesFiles ? isCalm : isQuiet && logged.fileBytes > keptBytes;
    // Before a rewrite, checkpoint the whole log, because it may still hold the deletes.
    if ((mustRewrite && !usesFiles) || mustShrink) yield* logged.emptying();
    else yield* logged.catchingUp();
    const result = mustRewrite ? yield* this.#rewriteIfRoom(liveBytes) : undefined;
    yield* this.#sweeping();
    if (isQuiet && !logged.failed && (mustShrink || walBytes(path) > keptBytes)) {
      connected().tables.transactions.emptyWalSoon();
    }
    return result;
  }

  /**
   * Frees all space that needs no rewrite: empties the log and the WAL, and deletes the rows of
   * dropped snapshots. It may run at the same time as `pass`.
   */
  *settling(): Generator<undefined> {
    const { logged, connected } = this.#parts;
    yield* logged.emptying();
    yield* this.#sweeping();
    if (!logged.failed) connected().tables.transactions.emptyWal();
  }

  /** The file's expected size after a rewrite, or undefined if none is due. */
  #rewrittenBytes(liveBytes: number | undefined): number | undefined {
    const { tables, sides } = this.#parts.connected();
    const { bytes, freeBytes } = tables;
    const usedBytes = bytes - freeBytes;
    const exceeds = (packedBytes: number, factor: number) =>
      bytes >= factor * packedBytes && bytes - packedBytes >= this.#limits.gainBytes;
    // Block files have replaced all rows, and deleting those one by one would cost far more.
    const hasNoRows = sides.dirty && sides.kept.every((side) => tables.rows.isEmpty(side));
    if (hasNoRows && this.#parts.logged.usesFiles && exceeds(0, OVERSIZED)) return 0;
    // Scattered deletes leave pages half empty rather than free, which only `liveBytes` reveals.
    // It does not include a snapshot that is staged only on disk.
    if (liveBytes !== undefined && !sides.staging) {
      this.#bytesPerLiveByte = Math.min(this.#bytesPerLiveByte, ratioOf(bytes, liveBytes));
      const packedBytes = this.#bytesPerLiveByte * Math.max(1, liveBytes);
      if (exceeds(packedBytes, sides.dirty ? OVERSIZED_BY_WASTE : OVERSIZED)) {
        return Math.min(packedBytes, usedBytes);
      }
    }
    return exceeds(usedBytes, OVERSIZED_BY_WASTE) ? usedBytes : undefined;
  }

  *#rewriteIfRoom(liveBytes: number | undefined): Compacting {
    const { path, logged } = this.#parts;
    const packedBytes = this.#rewrittenBytes(liveBytes);
    if (packedBytes === undefined || logged.failed) return undefined;
    // Require twice the reserve, to leave room for the writes that arrive during the rewrite.
    const neededBytes = Math.ceil(packedBytes) + 2 * reserveFor(packedBytes);
    if (trustedFreeBytesIn(dirname(path)) < neededBytes) return { type: "no-room", neededBytes };
    const beforeBytes = this.#parts.connected().tables.bytes;
    this.#passesToSkip = PASSES_AFTER_FAILURE;
    const isReplaced = yield* this.#rewrite(packedBytes);
    this.#passesToSkip = 0;
    if (!isReplaced) return undefined;
    const afterBytes = statSync(path).size;
    if (liveBytes !== undefined) this.#bytesPerLiveByte = ratioOf(afterBytes, liveBytes);
    return { type: "rewritten", beforeBytes, afterBytes };
  }

  /** Returns false if a failed commit has canceled the rewrite. */
  *#rewrite(packedBytes: number): Generator<undefined, boolean> {
    const { path, connected, replaceFile, deferral } = this.#parts;
    const { tables, sides } = connected();
    const rewrite = new Rewrite(tables, path, deferral);
    try {
      while (rewrite.isActive() && rewrite.step(sides.kept)) {
        if (trustedFreeBytesIn(dirname(path)) < reserveFor(packedBytes)) throw nearlyFull(path);
        yield;
      }
      if (!rewrite.isActive()) return false;
      // Empty the WAL now, so that the final step, which blocks commits, has less to do.
      tables.transactions.emptyWalSoon();
      yield;
      if (!rewrite.isActive()) return false;
      tables.transactions.settle();
      rewrite.finish();
      replaceFile();
      return true;
    } finally {
      rewrite.cancel();
    }
  }

  *#sweeping(): Generator<undefined> {
    const { logged, connected, path } = this.#parts;
    while (connected().sides.dirty && !logged.failed) {
      this.#sweep();
      emptyWalIfShort(connected().tables, path);
      yield;
    }
  }

  /**
   * Deletes some rows of replaced or abandoned snapshots. The transaction needs no sync: if a crash
   * brings the rows back, they are still marked as garbage.
   */
  #sweep(): void {
    const { tables, sides } = this.#parts.connected();
    tables.transaction(() => sides.sweep(SWEPT_AT_ONCE), { synced: false, isBackground: true });
  }
}

function ratioOf(fileBytes: number, liveBytes: number): number {
  return Math.max(1, fileBytes / Math.max(1, liveBytes));
}

/**
 * Whether less than the reserve for this much data is free, so background work must take no more.
 */
export function isShortOfDisk(path: string, dataBytes: number): boolean {
  return freeBytesIn(dirname(path)) < reserveFor(dataBytes);
}

/**
 * Truncates the WAL if the disk is short of space. Background work that reuses the database's free
 * pages then needs no more space than one of its steps does.
 */
export function emptyWalIfShort({ transactions, bytes }: Tables, path: string): void {
  if (isShortOfDisk(path, bytes) && walBytes(path) > reserveFor(0) / 8) transactions.emptyWal();
}

export function nearlyFull(path: string): StorageError {
  return new DiskFull(`The disk that holds ${path} is nearly full; free some space.`);
}
