/** A save overwrites foreign files, as in Redis, but only once a copy has them. */
import type { Logger } from "#base/logging/log.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import { howToLoadCopy } from "./choices.ts";
import { copyOf, originalsIn, preserve } from "./copies.ts";
import { disk } from "./disk.ts";
import { SaveError } from "./errors.ts";
import { type Format, type Found, find } from "./found.ts";
import type { Ledger } from "./ledger.ts";

/** Tells the copies that saves have made from those of a start, which stay. */
const SUFFIX = "-overwritten";
/**
 * A script may replace the files each night, so only this many of the latest copies stay. So does
 * the first, which may be the last save of the Redis that kvnode has replaced.
 */
const LATEST_COPIES = 3;

interface Parts {
  readonly files: FileSettings;
  readonly ledger: Ledger;
  readonly logger: Logger;
  readonly formats: readonly Format[];
}

/** Call this right before the renames. Throws SaveError if another program is still writing. */
export async function preserveForeign(parts: Parts): Promise<void> {
  const { files, logger } = parts;
  const foreign = await findForeign(parts);
  if (foreign.length === 0) return;
  const earlier = copiesIn(files);
  await preserve(files, foreign, logger, SUFFIX);
  // The files may have changed while they were copied.
  const present = await findForeign(parts);
  if (present.length === 0) return;
  const copy = await copyOf(files, present);
  if (copy === undefined) {
    // Otherwise the torn copies of a few attempts would take the place of whole ones.
    for (const torn of copiesIn(files)) if (!earlier.includes(torn)) await disk.remove(torn);
    throw new SaveError(
      `Another program is writing ${present.map(({ path }) => path).join(" or ")}, so kvnode ` +
        "can't keep a copy before it saves; stop that program, or wait until it has finished.",
    );
  }
  const others = earlier.filter((folder) => folder !== copy);
  for (const folder of others.slice(1, 1 - LATEST_COPIES)) await disk.remove(folder);
  const source = present.findLast(({ format }) => format === "rdb" || files.appendOnly);
  // A node in memory has no record of the file that it has loaded.
  if (source === undefined || !persists(files)) return;
  logger.warn("redis.files_overwritten", { reason: howToLoadCopy(files, source, copy) });
}

async function findForeign({ files, ledger, formats }: Parts): Promise<Found[]> {
  const all = await Promise.all(formats.map((it) => find(files, it, ledger.contents.own)));
  return all.filter((found) => found !== undefined).filter((found) => !ledger.owns(found));
}

/** The oldest is the first. */
function copiesIn(files: FileSettings): string[] {
  return originalsIn(files)
    .filter((folder) => folder.endsWith(SUFFIX))
    .sort();
}
