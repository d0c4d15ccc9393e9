/** Notices what others do to Redis's files while a single node runs; see ../DESIGN.md. */
import type { Stats } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { attempt } from "#base/attempt.ts";
import type { Logger } from "#base/logging/log.ts";
import { MANIFEST_BYTES_MAX, pathsIn } from "../../redis-aof/find.ts";
import { parseManifest } from "../../redis-aof/manifest.ts";
import type { FileSettings } from "../file-settings.ts";
import { howToLoadReplaced } from "./choices.ts";
import { explain } from "./errors.ts";
import { type Format, type Found, find, manifestOf, mayHaveSizes } from "./found.ts";
import type { Ledger } from "./ledger.ts";

/** A warning takes two looks, and must come within two seconds. */
export const LOOK_EVERY_MS = 500;

export interface WatchParts {
  readonly files: FileSettings;
  readonly ledger: Ledger;
  readonly logger: Logger;
  /** False once the node stops or joins a group, because other rules apply then. */
  isActive(): boolean;
}

/** The metadata of the files of one format. */
interface Listing {
  /** The RDB file, the manifest, or the single append-only file of Redis 6. */
  readonly path: string;
  /** In the order of `Found.paths`. A missing file is undefined. */
  readonly stats: readonly (Stats | undefined)[];
}

/** Watches the files of one format. */
export class FileWatch {
  readonly #format: Format;
  readonly #parts: WatchParts;
  #isLooking = false;
  /** What the last complete look was about. While that stays the same, no data is read. */
  #judged: string | undefined;
  /** The inode of foreign files, and how many looks in a row have found it. */
  #foreign: { readonly inode: number | undefined; looks: number } | undefined;
  /** The last failure, so that one which lasts is logged once. */
  #failure: string | undefined;

  constructor(format: Format, parts: WatchParts) {
    this.#format = format;
    this.#parts = parts;
  }

  /** It does nothing while an earlier look waits for the disk. */
  async look(): Promise<void> {
    const { files, ledger, logger, isActive } = this.#parts;
    const isLoadable = this.#format === "rdb" || files.appendOnly;
    const isRelevant = isLoadable || ledger.known(this.#format).length > 0;
    if (this.#isLooking || !isRelevant || !isActive()) return;
    this.#isLooking = true;
    try {
      const path = await this.#judge();
      // One look may be too early, as for a copy of kvnode's own save that is half written.
      if (path !== undefined && this.#foreign && ++this.#foreign.looks === 2 && isLoadable) {
        logger.warn("redis.files_replaced", { reason: howToLoadReplaced(files, path) });
      }
      this.#failure = undefined;
    } catch (error) {
      // A file that vanishes during a look is missing at the next one.
      if (isMissing(error)) return;
      const reason = explain(error, files);
      if (reason !== this.#failure) logger.warn("redis.files_unchecked", { reason });
      this.#failure = reason;
    } finally {
      this.#isLooking = false;
    }
  }

  /** Resolves to the path of the files, unless they have changed or a save has come between. */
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

  /** Resolves to the files if they are kvnode's last ones, or only the manifest of those. */
  async #recognize({ path, stats }: Listing): Promise<Found | undefined> {
    const { files, ledger } = this.#parts;
    const known = ledger.known(this.#format);
    // Reading anything but a regular file might never end.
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

  /** Records what is left of kvnode's files, or has come back. Resolves to false if it is late. */
  async #record({ path, stats }: Listing, found: Found | undefined, isCurrent: () => boolean) {
    const { files, ledger, logger } = this.#parts;
    const format = this.#format;
    const isRemoved = stats.includes(undefined);
    if (found === undefined ? ledger.records(format) : !ledger.owns(found)) {
      // A manifest without its files covers nothing. Nor may a ledger without files keep its marks
      // beside ignored append-only files, because a start would then load those (`isUnused`).
      if (isRemoved && (found !== undefined || ledger.contents.ignoresAof)) {
        ledger.uncover();
        ledger.beforeCommit();
      }
      if (!(await ledger.recordOnly(format, found?.checksum, isCurrent))) return false;
      if (isRemoved) logger.info("redis.files_removed", { path });
    }
    // The first unsaved write may have come while the files were away.
    if (files.appendOnly && found?.tail?.isMarked === false && !ledger.covers(format)) {
      ledger.marking?.watch(found.tail, true);
      // If this fails, the next commit tries again and reports the reason.
      attempt(() => ledger.marking?.markStale());
    }
    return true;
  }
}

/** Unlike `locate`, this waits for the disk only on other threads. */
async function list(files: FileSettings, format: Format): Promise<Listing> {
  const paths = await pathsOf(files, format);
  const stats = await Promise.all(paths.map((path) => stat(path).catch(ignoreMissing)));
  return { path: paths.at(-1) as string, stats };
}

async function pathsOf(files: FileSettings, format: Format): Promise<string[]> {
  const { directory, dbFilename, appendFilename } = files;
  if (format === "rdb") return [join(directory, dbFilename)];
  const [manifest, single] = [manifestOf(files), join(directory, appendFilename)];
  const found = await stat(manifest).catch(ignoreMissing);
  if (found === undefined) return [(await stat(single).catch(ignoreMissing)) ? single : manifest];
  if (!found.isFile() || found.size > MANIFEST_BYTES_MAX) return [manifest];
  const text = await readFile(manifest);
  return [...pathsIn(manifest, attempt(() => parseManifest(text)) ?? []), manifest];
}

/** It leaves out the change time, which a new link, mode or owner alters too. */
function stampOf({ stats }: Listing): string {
  return stats.map((it) => it && `${it.ino}:${it.size}:${it.mtimeMs}`).join();
}

function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === "ENOENT";
}

/** Any other failure says nothing about the file. */
function ignoreMissing(error: unknown): undefined {
  if (!isMissing(error)) throw error;
}
