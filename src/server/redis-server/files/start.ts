/** Carries out the decision of a start: keeps kvnode's data, or sets it aside for a load. */

import { randomBytes } from "node:crypto";
import { accessSync, constants } from "node:fs";
import { dirname, join } from "node:path";
import { makePrivate } from "#base/files/private.ts";
import type { Logger } from "#base/logging/log.ts";
import { DATA_FOLDER, DATABASE_FILE } from "#base/process/data-names.ts";
import { DENIED, isPresent, tolerate, tolerating, UNREADABLE } from "#base/tolerate.ts";
import type { StorageError } from "#core/contracts/interfaces/storage.ts";
import { despiteFailingDisk } from "#core/storage/disk/disk-error.ts";
import { FLAG_FILES } from "../../serving/flag-files.ts";
import { type FileSettings, persists } from "../file-settings.ts";
import { howToChooseSave, refusalFor } from "./choices.ts";
import { isCopyFolder, keepLastSave, originalsIn, preserve } from "./copies.ts";
import { currentFormat, decide } from "./decide.ts";
import { disk, ignoreFullDisk, namesIn, stamped } from "./disk.ts";
import { FORMATS, type Format, type Found } from "./found.ts";
import { Ledger } from "./ledger.ts";
import { placeIn } from "./marker-writer.ts";
import { settle } from "./save.ts";
import { isConsent, KEEP_PREFIX, type Survey, takeSurvey } from "./survey.ts";

/** The folder for the earlier data directory during a load, which may still fail. */
const REPLACED_FOLDER = `${DATA_FOLDER}-replaced`;
/**
 * The folder that keeps the old data directory after kvnode has reloaded files that it already
 * knew. Such a reload can happen at every restart, as after SHUTDOWN NOSAVE, so all reloads reuse
 * this one folder.
 */
const PREVIOUS_FOLDER = `${DATA_FOLDER}-previous`;

export interface Start {
  readonly survey: Survey;
  /** The ledger of this run. If `loads` is true, it is a new one instead of `survey.ledger`. */
  readonly ledger: Ledger;
  /** Whether the node starts empty. It then loads `source`, and calls `completeLoad`. */
  readonly loads: boolean;
  readonly source: Found | undefined;
}

/** Whether a node with a data directory has run here. */
export function wasUsed({ directory }: FileSettings): boolean {
  return [DATA_FOLDER, REPLACED_FOLDER].some((name) => namesIn(join(directory, name)).length > 0);
}

/** Closes kvnode's folders in `dir` to other users. Redis's own files keep their modes. */
export function keepFoldersPrivate({ directory }: FileSettings): void {
  for (const name of tolerating(UNREADABLE, () => namesIn(directory)) ?? []) {
    const isData = name === DATA_FOLDER || name.startsWith(`${DATA_FOLDER}-`);
    if (isData || isCopyFolder(name)) makePrivate(join(directory, name));
  }
}

/**
 * Decides whether to keep kvnode's data or to load Redis's files, and prepares the data directory.
 * Call it under the lock of `dir`, after `recover`. Throws UsageError if the start is refused.
 */
export async function prepareStart(files: FileSettings, failure?: StorageError): Promise<Start> {
  const { directory } = files;
  const data = join(directory, DATA_FOLDER);
  const earlier = new Ledger(isPresent(join(data, DATABASE_FILE)) ? data : undefined);
  await settle(files, earlier);
  const survey = await takeSurvey(files, earlier, failure);
  const decision = decide(survey.facts);
  if (decision.action === "refuse") throw refusalFor(decision.reason, survey);
  const appendOnly = join(directory, files.appendDirname);
  if (files.appendOnly && isPresent(appendOnly)) accessSync(appendOnly, constants.W_OK);
  // Keep syncing each write after a group member or `kvnode serve`, which record no run ID.
  if (decision.action === "keep" && earlier.contents.run === undefined) {
    earlier.contents = { ...earlier.contents, syncsEachWrite: true };
  }
  if (decision.action === "keep") {
    return { survey, ledger: earlier, loads: false, source: undefined };
  }
  if (persists(files)) {
    if (namesIn(data).length > 0) await disk.rename(data, join(directory, REPLACED_FOLDER));
    await disk.makeDirectory(data);
    makePrivate(data);
    await disk.sync(directory);
    disk.createEmpty(join(data, FLAG_FILES.loading));
    await disk.sync(data);
  }
  const ledger = new Ledger(persists(files) ? data : undefined);
  // Saves keep the earlier server's format (Redis or Valkey, and its RDB version), so that the user
  // can return to that server. The loaded files may override it.
  const { dialect, loadedVersion, syncsEachWrite } = earlier.contents;
  ledger.contents = { ...ledger.contents, dialect, loadedVersion, syncsEachWrite };
  return { survey, ledger, loads: true, source: decision.source && survey.found[decision.source] };
}

/**
 * Backs up the loaded files, and records them in the ledger. Call it once the loaded data is
 * durable, and `ledger.contents.dialect` is set.
 */
export async function completeLoad({ survey, ledger, source }: Start, logger: Logger) {
  const { files, data, found, facts } = survey;
  if (!persists(files)) {
    // Once a backup exists, treat the loaded file as kvnode's own. Otherwise each run would mistake
    // the previous run's save for a file of Redis, and back it up.
    const own = source !== undefined && originalsIn(files).length > 0 ? [source] : [];
    return await ledger.update(newRun(survey, own, []));
  }
  const own = adoptable(survey);
  const foreign = own.filter(({ format }) => facts[format].state !== "own");
  const isReload = !(await preserve(files, foreign, logger));
  await syncAll(own, files);
  const complete = source ? [source.format] : FORMATS.filter((it) => found[it] === undefined);
  await ledger.update({ ...newRun(survey, own, complete), isReload });
  await ledger.cover(complete);
  await disk.remove(join(data, FLAG_FILES.loading));
  await disk.sync(data);
  const choices = namesIn(files.directory).filter(isConsent);
  for (const name of choices) await disk.remove(join(files.directory, name));
  await recover(files, logger);
}

/**
 * Updates the ledger for a start that keeps kvnode's data. Call it once the data directory has
 * proved intact, and before any client writes.
 */
export async function completeKeep({ survey, ledger }: Start, logger: Logger): Promise<void> {
  const { files, data, found, facts } = survey;
  const isOwn = ({ format }: Found) => facts[format].state === "own";
  // Whether a format's files can still have every write. If the ledger lists no files of the
  // format, then its "has every write" flag file means that the node is empty, and that is still
  // true.
  const stillCovers = (format: Format) =>
    facts[format].state === "own" ? !found[format]?.tail?.hasMarker : !ledger.records(format);
  const all = adoptable(survey);
  const isChosen = facts.choice === "keep";
  const complete = FORMATS.filter((it) => !isChosen && ledger.covers(it) && stillCovers(it));
  await ledger.coverOnly(complete);
  if (isChosen) {
    const foreign = all.filter((each) => !isOwn(each));
    await preserve(files, foreign, logger);
    await syncAll(foreign, files);
    await ledger.update(newRun(survey, all, complete));
  } else {
    await ledger.updateIfRoom(newRun(survey, all.filter(isOwn), complete));
  }
  const choices = namesIn(data).filter((name) => name.startsWith(KEEP_PREFIX));
  for (const name of choices) await disk.remove(join(data, name));
  if (choices.length > 0) await disk.sync(data);
  const save = found[currentFormat(facts)];
  if (isChosen || save === undefined || facts[save.format].covers) return;
  // There is no save to offer if the append-only files were removed, and only the manifest is left.
  if (save.format === "aof" && save.tail === undefined) return;
  // The node keeps writes that the save lacks. After a crash, that is correct. But the files look
  // the same if the operator has restored this save on purpose, so keep a copy of the save, and log
  // how to load it.
  const copy = await keepLastSave(files, save);
  logger.warn("redis.writes_kept", { reason: howToChooseSave(survey, save, copy) });
}

/**
 * Sets up the "outdated" marker, which is appended to the append-only files before a write that
 * they lack is stored. Resolves to false if the files can't take the marker, and must be rewritten.
 */
export async function watchAppendOnly({ survey, ledger }: Start): Promise<boolean> {
  const { aof } = survey.found;
  const { markers } = ledger;
  if (markers === undefined || aof === undefined || !ledger.owns(aof)) {
    return !survey.files.appendOnly;
  }
  const place = await placeIn(aof).catch(tolerate([...UNREADABLE, ...DENIED]));
  if (place === undefined || place.end !== aof.tail?.end) return false;
  markers.watch(place, !ledger.covers("aof"));
  // Write the marker now if the files are outdated. If that fails, the next commit tries again and
  // reports the reason.
  despiteFailingDisk(() => markers.appendToStale());
  await markers.reserve().catch(ignoreFullDisk);
  return true;
}

/**
 * The files that the ledger may record as kvnode's own. Without `appendonly`, another program's
 * append-only files are left out, because no save will replace them.
 */
function adoptable({ files, found, facts }: Survey): Found[] {
  const aof = files.appendOnly || facts.aof.state === "own" ? found.aof : undefined;
  return [found.rdb, aof].filter((each) => each !== undefined);
}

/**
 * Syncs Redis's files. They may have just been copied here, and after a power failure they must
 * still match their checksums in the ledger.
 */
async function syncAll(all: readonly Found[], { directory }: FileSettings): Promise<void> {
  const paths = all.flatMap((found) => found.paths);
  for (const path of new Set([...paths, ...paths.map(dirname), directory])) await disk.sync(path);
}

function newRun({ files, facts }: Survey, own: readonly Found[], complete: readonly Format[]) {
  const { state } = facts.aof;
  return {
    run: randomBytes(8).toString("hex"),
    sequence: 0,
    own: own.map(({ checksum }) => checksum),
    complete,
    ignoresAof: !files.appendOnly && (state === "foreign" || state === "ignored"),
    wasMember: false,
    originMs: undefined,
  };
}

/** Undoes an incomplete load, or finishes a complete one. The node must not be loading. */
export async function recover({ directory }: FileSettings, logger: Logger): Promise<void> {
  const data = join(directory, DATA_FOLDER);
  const replaced = join(directory, REPLACED_FOLDER);
  if (isPresent(join(data, FLAG_FILES.loading))) {
    for (const name of namesIn(data))
      if (name !== FLAG_FILES.loading) await disk.remove(join(data, name));
    await disk.sync(data);
    await disk.remove(join(data, FLAG_FILES.loading));
    await disk.sync(data);
  }
  if (!isPresent(replaced)) return;
  const isLoaded = isPresent(join(data, DATABASE_FILE));
  let to = isLoaded ? stamped(`${data}-`) : data;
  if (isLoaded && new Ledger(data).contents.isReload) {
    to = join(directory, PREVIOUS_FOLDER);
    await disk.remove(to);
  }
  // `rename` replaces an existing directory only if it is empty, so this can't destroy data.
  await disk.rename(replaced, to);
  await disk.sync(directory);
  if (isLoaded) logger.warn("redis.data_replaced", { directory: to });
}
