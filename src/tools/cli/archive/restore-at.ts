/** `kvnode restore ARCHIVE --at TIME`. */
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { isLibraryLine } from "#core/contracts/api/backup.ts";
import { count, Progress, printJson, printNote } from "../io/output.ts";
import { explainTemporary } from "../io/temporary-files.ts";
import { type ClientOptions, clientOf } from "../options/client-options.ts";
import { archiveTimes } from "../transfer/backup-format.ts";
import { applyLibraryLine, type Sources } from "../transfer/libraries.ts";
import { refuseUnlessEmpty, restoreInto } from "../transfer/restore-into.ts";
import { SortedBackup } from "../transfer/sorted-backup.ts";
import { Archive } from "./archive.ts";
import type { Point } from "./segment.ts";
import { refuseIncomplete } from "./stored-state.ts";
import { parseTime, showTime } from "./times.ts";

export async function restoreAt(place: string, time: string | undefined, options: ClientOptions) {
  if (time === undefined) {
    throw new UsageError(
      `An archive needs --at TIME, or --at latest: ${kvnode("restore --verify", place)} lists ` +
        "its times.",
    );
  }
  const ms = parseTime(time);
  const archive = await Archive.open(place, ms);
  const point = await archive.locate(ms);
  const client = clientOf(options);
  // Reading the archive may take minutes, so find a wrong target first.
  await refuseUnlessEmpty(client);
  using state = new SortedBackup("all");
  const libraries = await load(archive, point, state);
  const restored = await restoreInto(client, {
    state,
    libraries,
    times: archiveTimes(point.mark.at),
  });
  const { written: keys, expired, changedByOthers } = restored;
  const at = showTime(point.mark.at);
  if (expired > 0) printNote(`Left out ${count(expired, "expired key")}.`);
  if (options.json) printJson({ at, keys, expired, changedByOthers });
  else printNote(`Restored ${count(keys, "key")} as of ${at}.`);
}

/** Checks all that the state needs, so that a broken archive is refused before the first write. */
async function load(archive: Archive, point: Point, state: SortedBackup): Promise<Sources> {
  const libraries: Sources = new Map();
  const progress = new Progress();
  try {
    for await (const { lines, mark } of archive.stateAt(point)) {
      for (const line of lines) {
        if (isLibraryLine(line)) applyLibraryLine(libraries, line);
        else state.add(line, "");
      }
      progress.showText(mark ? `Read up to ${showTime(mark.at)}.` : "Reading the archive.");
    }
    for (const entry of state.entries("collections")) refuseIncomplete(state, entry);
  } catch (error) {
    throw explainTemporary(error);
  } finally {
    progress.clear();
  }
  return libraries;
}
