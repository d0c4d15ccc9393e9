/** Decides whether a start uses kvnode's data or loads Redis's files; see ../DESIGN.md. */
import { accessSync, constants, existsSync } from "node:fs";
import { join } from "node:path";
import { DATA_FOLDER, DATABASE_FILE } from "#base/data-names.ts";
import { UsageError } from "#base/exit-code.ts";
import type { Logger } from "#base/logging/log.ts";
import { MARKS } from "#core/storage/data-directory.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import { disk, namesIn, stamped } from "./disk.ts";
import { FORMATS, type Found, find, formatOf, hasOriginals, preserve } from "./found.ts";
import { Ledger } from "./ledger.ts";
import { settle } from "./save.ts";

/** Holds the earlier data while newer files are loaded, which may still fail. */
const REPLACED_FOLDER = `${DATA_FOLDER}-replaced`;

export interface Start {
  readonly ledger: Ledger;
  /** Whether the node starts empty. It then loads `found`, and calls `completeLoad`. */
  readonly loads: boolean;
  /** The files that Redis would load. */
  readonly found: Found | undefined;
}

/** Whether a node with a data directory has run here. */
export function wasUsed({ directory }: FileSettings): boolean {
  return [DATA_FOLDER, REPLACED_FOLDER].some((name) => namesIn(join(directory, name)).length > 0);
}

/** Call this under the lock of `dir`, after `recover`. */
export async function prepareStart(files: FileSettings): Promise<Start> {
  const { directory } = files;
  const data = join(directory, DATA_FOLDER);
  const hasData = existsSync(join(data, DATABASE_FILE));
  const ledger = new Ledger(hasData ? data : undefined);
  await settle(files, ledger);
  const found = await find(files, formatOf(files));
  if (!persists(files)) {
    const isSaved = found !== undefined && ledger.covers("rdb");
    if (hasData && !isSaved && !ledger.isUnused) throw unsaved(files);
    return { ledger: new Ledger(undefined), loads: true, found };
  }
  const appendOnly = join(directory, files.appendDirname);
  if (files.appendOnly && existsSync(appendOnly)) accessSync(appendOnly, constants.W_OK);
  if (hasData && (found === undefined || ledger.owns(found))) {
    // A process that was killed may have removed a mark without syncing that.
    await disk.sync(data);
    return { ledger, loads: false, found };
  }
  if (hasData && found && !ledger.covers(found.format)) throw diverged(data, found);
  if (namesIn(data).length > 0) await disk.rename(data, join(directory, REPLACED_FOLDER));
  await disk.makeDirectory(data);
  await disk.sync(directory);
  disk.mark(join(data, MARKS.loading));
  await disk.sync(data);
  return { ledger: new Ledger(data), loads: true, found };
}

/** Call this once all that was loaded is durable, and `ledger` has its dialect. */
export async function completeLoad(files: FileSettings, start: Start, logger: Logger) {
  const { ledger, found } = start;
  const own = found === undefined ? [] : [found.checksum];
  if (!persists(files)) {
    // Otherwise each restart would take the last save for an original.
    return ledger.update({ preserved: hasOriginals(files) ? own : [] });
  }
  const formats = files.appendOnly ? FORMATS : [formatOf(files)];
  const all = await Promise.all(
    formats.map((it) => (it === found?.format ? found : find(files, it))),
  );
  const originals = all.filter((it) => it !== undefined);
  await preserve(files, originals, logger);
  if (found === undefined && originals[0] !== undefined) {
    const reason =
      `With \`appendonly yes\`, Redis and kvnode do not load ${originals[0].path}. To use it, ` +
      "start once with `appendonly no` in a directory that has only its preserved copy.";
    logger.warn("redis.files_unused", { reason });
  }
  // They may have just been copied here, and are about to count as a save.
  for (const path of found?.paths ?? []) await disk.sync(path);
  await ledger.update({ own, preserved: originals.map(({ checksum }) => checksum) });
  await ledger.cover([formatOf(files)]);
  const data = join(files.directory, DATA_FOLDER);
  await disk.remove(join(data, MARKS.loading));
  await disk.sync(data);
  await recover(files, logger);
}

/** Undoes an incomplete load, or finishes a complete one. The node must not be loading. */
export async function recover({ directory }: FileSettings, logger: Logger): Promise<void> {
  const [data, replaced] = [join(directory, DATA_FOLDER), join(directory, REPLACED_FOLDER)];
  if (existsSync(join(data, MARKS.loading))) {
    for (const name of namesIn(data))
      if (name !== MARKS.loading) await disk.remove(join(data, name));
    await disk.sync(data);
    await disk.remove(join(data, MARKS.loading));
  }
  if (!existsSync(replaced)) return;
  const isLoaded = existsSync(join(data, DATABASE_FILE));
  const to = isLoaded ? stamped(`${data}-`) : data;
  // This replaces a directory only if that is empty.
  await disk.rename(replaced, to);
  await disk.sync(directory);
  if (isLoaded) logger.warn("redis.data_replaced", { directory: to });
}

function diverged(data: string, { path }: Found): UsageError {
  return new UsageError(
    `${path} was written by another program, and may lack writes that are in ${data}. To keep ` +
      `kvnode's data, move ${path} away; to load that instead, move ${data} away.`,
  );
}

function unsaved({ directory, dbFilename }: FileSettings): UsageError {
  const data = join(directory, DATA_FOLDER);
  return new UsageError(
    `${data} has writes that ${join(directory, dbFilename)} lacks, and is not used without ` +
      "`save` or `appendonly`. To keep them, start and stop kvnode once with its earlier " +
      `configuration; to drop them, move ${data} away.`,
  );
}
