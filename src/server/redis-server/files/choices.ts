/**
 * Messages for an operator who must choose between kvnode's data and Redis's files. Each choice
 * comes with one shell command to run while the node is stopped.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { DATA_FOLDER } from "#base/process/data-names.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { adviceOnUpdates } from "#base/text/terms.ts";
import { duration, shellWord } from "#base/text/words.ts";
import type { FileSettings } from "../file-settings.ts";
import { currentFormat, type Reason } from "./decide.ts";
import { stamped } from "./disk.ts";
import { type Found, manifestOf } from "./found.ts";
import type { Survey } from "./survey.ts";

export function refusalFor(reason: Reason, survey: Survey): UsageError {
  const { files, data, facts, problem } = survey;
  const source = sourceOf(survey);
  const keep = howToKeep(survey);
  const goal = source === undefined ? "start empty" : `load ${describe(source)}`;
  const load = `To ${goal} instead, run \`${commandToLoad(survey)}\`.`;
  const restore = `To keep kvnode's data, restore ${data} from a copy of a stopped node.`;
  const isRdbRemoved = currentFormat(facts) === "rdb" && facts.rdb.state === "removed";
  const rdb = join(files.directory, files.dbFilename);
  const removed = isRdbRemoved ? `${rdb} was` : `The append-only files in ${files.directory} were`;
  const sentences: Record<Reason, string> = {
    foreign:
      `${source?.path} was restored or written by another program, and may lack writes that ` +
      `are in ${data}. ${keep}`,
    removed: `${removed} removed, but ${data} has writes that were not saved there. ${keep}`,
    marked:
      `kvnode has marked ${source?.tail?.path}, because the append-only files lack later ` +
      `writes. ${facts.data === "intact" ? keep : restore}`,
    damaged: `${problem}. ${restore}`,
    unsaved:
      `${data} has writes that ${rdb} lacks, and is not used without the directive save or ` +
      "appendonly. To keep them, start and stop kvnode once with its earlier configuration.",
  };
  return new UsageError(`${sentences[reason]} ${load}`);
}

/**
 * Adds to a load error how to keep kvnode's earlier data, if that is intact. The operator might
 * otherwise remove the files that can't be loaded, which would empty the node.
 */
export function failedLoad(error: UsageError, survey: Survey): UsageError {
  const { data, persistence } = survey.facts;
  if (data !== "intact" || persistence === "none") return error;
  return new UsageError(`${error.message} ${howToKeep(survey)}`);
}

function howToKeep({ keepPath }: Survey): string {
  return `To keep kvnode's data, run \`touch ${shellWord(keepPath)}\`.`;
}

/**
 * The message of a start that keeps writes newer than `save`. It says how to return to that save.
 * `copy` is the folder with a copy of the save.
 */
export function howToChooseSave(survey: Survey, save: Found, copy: string | undefined): string {
  const { files, data } = survey;
  const how =
    copy === undefined
      ? `put your copy of it in place, and run \`${moveAside(data)}\``
      : `and run \`${commandToRestore(files, copy)}\``;
  return (
    `kvnode keeps the writes in ${data}, which are newer than ${describe(save)}. ` +
    `To return to that save instead, stop kvnode, ${how}.`
  );
}

/** The warning of a running node that has found another program's file at `path`. */
export function howToLoadReplaced(files: FileSettings, path: string): string {
  // With `appendonly`, even SHUTDOWN NOSAVE saves, and a start would not load the RDB file.
  const how = files.appendOnly
    ? "run SAVE, which logs the command that loads the copy"
    : "run SHUTDOWN NOSAVE before that save, and start kvnode again";
  const sentences = [
    `Another program has written ${path}, but kvnode serves its own data.`,
    "The next save keeps a copy of the file, and overwrites it.",
    `To load the file instead, ${how}.`,
    adviceOnUpdates(),
  ];
  return sentences.filter(Boolean).join(" ");
}

/**
 * Returns the warning for a save that overwrites `source`. The folder `copy` holds a backup of
 * `source`.
 */
export function howToLoadCopy(files: FileSettings, source: Found, copy: string): string {
  const appendOnly = [manifestOf(files), join(files.directory, files.appendFilename)];
  const isHidden = files.appendOnly && source.format === "rdb";
  const unhide = isHidden ? ` && rm -f ${appendOnly.map(shellWord).join(" ")}` : "";
  return (
    `Another program has written ${source.path}, which this save overwrites. To load that ` +
    `program's data instead, stop kvnode, and run \`${commandToRestore(files, copy)}${unhide}\`.`
  );
}

function commandToRestore({ directory }: FileSettings, copy: string): string {
  const move = moveAside(join(directory, DATA_FOLDER));
  return `cp -R ${shellWord(`${copy}/.`)} ${shellWord(directory)} && ${move}`;
}

/** What a start without a data directory would load. */
function sourceOf({ files, found }: Survey): Found | undefined {
  return (files.appendOnly ? found.aof : undefined) ?? found.rdb;
}

function commandToLoad(survey: Survey): string {
  const tail = sourceOf(survey)?.tail;
  const accept = tail?.hasMarker ? [`truncate -s ${tail.end} ${shellWord(tail.path)}`] : [];
  const move = survey.facts.data === "none" ? [] : [moveAside(survey.data)];
  return [...accept, ...move].join(" && ");
}

function moveAside(data: string): string {
  return `mv ${shellWord(data)} ${shellWord(stamped(`${data}-`))}`;
}

/**
 * Names a save and its age. Copying may change a file's time, so the time that kvnode wrote into
 * the file (its label) is preferred, unless Redis has appended commands since.
 */
function describe({ path, label, tail }: Found): string {
  const labelMs = tail === undefined || tail.end === 0 ? label?.unixMs : undefined;
  const ageMs = Date.now() - (labelMs ?? statSync(path).mtimeMs);
  return `${path} (saved ${duration(Math.max(0, ageMs))} ago)`;
}
