/**
 * Detects when other programs replace or remove Redis's files while a single node runs; see
 * ../DESIGN.md.
 */

import type { Stats } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";
import type { Logger } from "#base/logging/log.ts";
import { hasCode, MISSING, tolerate } from "#base/tolerate.ts";
import { despiteFailingDisk } from "#core/storage/disk/disk-error.ts";
import { MANIFEST_BYTES_MAX, pathsIn } from "../../redis-aof/find.ts";
import { parseManifest } from "../../redis-aof/manifest.ts";
import type { FileSettings } from "../file-settings.ts";
import { howToLoadReplaced } from "./choices.ts";
import { explain } from "./errors.ts";
import { type Format, type Found, find, manifestOf, mayHaveSizes } from "./found.ts";
import type { Ledger } from "./ledger.ts";

/** How often the files are checked. A warning takes two checks, and is due within two seconds. */
export const LOOK_EVERY_MS = 500;

export interface WatchParts {
  readonly files: FileSettings;
  readonly ledger: Ledger;
  readonly logger: Logger;
  /** Whether to keep watching. It is false once the node stops or joins a group. */
  isActive(): boolean;
}

/** The metadata of the files of one format. */
interface Listing {
  /** The RDB file, the manifest, or the single append-only file of Redis 6. */
  readonly path: string;
  /** The metadata of each file, with any manifest last. A missing file is undefined. */
  readonly stats: readonly (Stats | undefined)[];
}

/** Watches the files of one format. */
export class FileWatch {
  readonly #format: Format;
  readonly #parts: WatchParts;
  #isLooking = false;
  /**
   * The ledger state and file metadata at the last check. While they are unchanged, no data is
   * read.
   */
  #judged: string | undefined;
  /** The inode of another program's file, and how many checks in a row have found it. */
  #foreign: { readonly inode: number | undefined; looks: number } | undefined;
  /** The last failure, so that a lasting failure is logged only once. */
  #failure: string | undefined;

  constructor(format: Format, parts: WatchParts) {
    this.#format = format;
    this.#parts = parts;
  }

  /** Checks the files once. It does nothing while an earlier check still waits for the disk. */
  async look(): Promise<void> {
    const { files, ledger, logger, isActive } = this.#parts;
    const isLoadable = this.#format === "rdb" || files.appendOnly;
    const isRelevant = isLoadable || ledger.known(this.#format).length > 0;
    if (this.#isLooking || !isRelevant || !isActive()) return;
    this.#isLooking = true;
    try {
      const path = await this.#judge();
      // Warn only at the second check. At the first, the file may be a half-written copy of
      // kvnode's own save.
      if (path !== undefined && this.#foreign && ++this.#foreign.looks === 2 && isLoadable) {
        logger.warn("redis.files_replaced", { reason: howToLoadReplaced(files, path) });
      }
      this.#failure = undefined;
    } catch (error) {
      // A file has vanished during this check. The next check handles it as missing.
      if (hasCode(error, MISSING)) return;
      const reason = explain(error, files);
      if (reason !== this.#failure) logger.warn("redis.files_unchecked", { reason });
      this.#failure = reason;
    } finally {
      this.#isLooking = false;
    }
  }

  /**
   * Compares the files with the ledger, and resolves to the files' path. Resolves to undefined if
   * the files changed during the check, or a save interfered.
   */
  async #judge(): Promise<string | undefined> {
    const { files, ledger, isActive } = this.#parts;
    const format = this.#format;
    const recorded = ledger.checksumsOf(format).join();
    const isCurrent = () =>
      isActive() && !ledger.contents.saving && ledger.checksumsOf(format).join() === recorded;
    if (!isCurrent()) return undefined;
    const listing = await list(files, format);
    const subject = `${recorded} ${ledger.covers(format)} ${stampOf(listing)}`;
    if (subject === this.#judged) return listing.path;
    const known = await this.#recognize(listing);
    const isSteady = known === undefined || stampOf(await list(files, format)) === stampOf(listing);
    if (!isSteady || !isCurrent()) return undefined;
    const last = listing.stats.at(-1);
    if (last !== undefined && known === undefined) {
      if (this.#foreign?.inode !== last.ino) this.#foreign = { inode: last.ino, looks: 0 };
    } else {
      this.#foreign = undefined;
      if (!(await this.#record(listing, known, isCurrent))) return undefined;
    }
    this.#judged = subject;
    return listing.path;
  }

  /**
   * Resolves to the files if kvnode last loaded or wrote them, even if only their manifest is left.
   */
  async #recognize({ path, stats }: Listing): Promise<Found | undefined> {
    const { files, ledger } = this.#parts;
    const known = ledger.known(this.#format);
    // Read only regular files, because reading a pipe or device might never end.
    if (stats.at(-1) === undefined || stats.some((it) => it?.isFile() === false)) return undefined;
    if (stats.includes(undefined)) {
      const rest = await find(files, this.#format, known);
      const sum = rest?.checksum.slice(this.#format.length);
      return sum && known.some((checksum) => checksum.endsWith(sum)) ? rest : undefined;
    }
    const sizes = stats.map((it) => it?.size ?? 0);
    if (!known.some((checksum) => mayHaveSizes(checksum, sizes))) return undefined;
    const found = await find(files, this.#format, known, path);
    return found && known.includes(found.checksum) ? found : undefined;
  }

  /**
   * Records in the ledger that kvnode's files were removed or have come back. Resolves to false if
   * the check is outdated, as when a save has begun.
   */
  async #record({ path, stats }: Listing, found: Found | undefined, isCurrent: () => boolean) {
    const { files, ledger, logger } = this.#parts;
    const format = this.#format;
    const isRemoved = stats.includes(undefined);
    if (found === undefined ? ledger.records(format) : !ledger.owns(found)) {
      // Stop claiming that the files have every write, in two cases. First, if only a manifest is
      // left. Second, if there are old append-only files that kvnode ignores: the node would look
      // unused (`isUnused`), so the next start would load them.
      if (isRemoved && (found !== undefined || ledger.contents.ignoresAof)) {
        ledger.uncover();
        ledger.beforeCommit();
      }
      if (!(await ledger.recordOnly(format, found?.checksum, isCurrent))) return false;
      if (isRemoved) logger.info("redis.files_removed", { path });
    }
    // A client may have written while the files were missing, so they may still need the marker.
    if (files.appendOnly && found?.tail?.hasMarker === false && !ledger.covers(format)) {
      ledger.markers?.watch(found.tail, true);
      // If this fails, the next commit tries again and reports the reason.
      despiteFailingDisk(() => ledger.markers?.appendToStale());
    }
    return true;
  }
}

/** Lists the files and their metadata. Unlike `locate`, it does not block the event loop. */
async function list(files: FileSettings, format: Format): Promise<Listing> {
  const paths = await pathsOf(files, format);
  const stats = await Promise.all(paths.map((path) => stat(path).catch(tolerate(MISSING))));
  return { path: paths.at(-1) as string, stats };
}

async function pathsOf(files: FileSettings, format: Format): Promise<string[]> {
  const { directory, dbFilename, appendFilename } = files;
  if (format === "rdb") return [join(directory, dbFilename)];
  const manifest = manifestOf(files);
  const single = join(directory, appendFilename);
  const found = await stat(manifest).catch(tolerate(MISSING));
  if (found === undefined)
    return [(await stat(single).catch(tolerate(MISSING))) ? single : manifest];
  if (!found.isFile() || found.size > MANIFEST_BYTES_MAX) return [manifest];
  const text = await readFile(manifest);
  return [...pathsIn(manifest, attempt(() => parseManifest(text)) ?? []), manifest];
}

/**
 * A fingerprint of the files' metadata. It omits ctime, which a new link, mode or owner changes.
 */
function stampOf({ stats }: Listing): string {
  return stats.map((it) => it && `${it.ino}:${it.size}:${it.mtimeMs}`).join();
}
