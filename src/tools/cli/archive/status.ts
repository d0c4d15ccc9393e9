/** `kvnode backup --status` and `kvnode restore --verify` on an archive. */
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { duration } from "#base/text/words.ts";
import { count, Progress, printable, printJson, printLine, printNote } from "../io/output.ts";
import { Archive, EXACT_MS, isRestorable, LAG_MS_MAX } from "./archive.ts";
import { Catalog, type Generation } from "./catalog.ts";
import { BrokenSegment } from "./segment.ts";
import { storeAt } from "./store.ts";
import { showTime } from "./times.ts";

interface Options {
  readonly json?: boolean;
}

export interface Range {
  from: number;
  to: number;
}

export async function printStatus(place: string, { json }: Options): Promise<void> {
  const catalog = new Catalog(place, storeAt(place));
  await catalog.refreshEnds();
  const { start, end, generations } = new Archive(catalog);
  const [oldest, newest] = [showTime(start.mark.at), showTime(end.mark.at)];
  const lagMs = Math.max(0, Date.now() - end.mark.at);
  if (json) printJson({ oldest, newest, lagMs });
  else printLine(printable(`${place} has ${oldest} to ${newest}, and lags by ${duration(lagMs)}.`));
  const missing = await catalog.firstMissing(generations.at(-1) as Generation);
  if (missing !== undefined) {
    throw new CommandError(
      `${missing} is missing, so later times can't be restored: put it back, or restart ` +
        `${kvnode("backup --follow")}, which then takes a new base.`,
    );
  }
  if (lagMs > LAG_MS_MAX) {
    throw new CommandError(
      `The archive lags by more than a minute: check the log of ${kvnode("backup --follow")}.`,
    );
  }
  // Marks from the future would hide a writer that has stopped.
  if (end.mark.at - Date.now() > LAG_MS_MAX) {
    throw new CommandError(
      "The archive ends in the future: correct the clock of this machine, or else that of the " +
        "leader, and then start a new archive.",
    );
  }
}

export async function verifyArchive(place: string, { json }: Options): Promise<void> {
  const { ranges, problems } = await checkArchive(await Archive.open(place));
  const shown = ranges.map(({ from, to }) => ({ from: showTime(from), to: showTime(to) }));
  if (json) printJson({ ranges: shown });
  else for (const { from, to } of shown) printLine(`${from} to ${to}`);
  const last = problems.pop();
  for (const problem of problems) printNote(problem);
  if (last !== undefined) throw new UsageError(last);
}

/** Reads every file. Returns the restorable times, and each generation's first problem. */
export async function checkArchive(archive: Archive) {
  const { generations } = archive.catalog;
  const ranges: Range[] = [];
  const problems: string[] = [];
  const progress = new Progress();
  for (const [index, generation] of generations.entries()) {
    const next = generations.slice(index + 1).find(isRestorable);
    const endMs = next?.header.first.mark.at ?? Number.POSITIVE_INFINITY;
    try {
      for await (const { at, hasChanges } of marksOf(archive, generation)) {
        progress.showText(
          `Checked up to ${showTime(at)}, of ${count(generations.length, "base")}.`,
        );
        if (at >= endMs) continue;
        const range = ranges.at(-1);
        if (range && (!hasChanges || at - range.to <= EXACT_MS)) range.to = at;
        else ranges.push({ from: at, to: at });
      }
    } catch (error) {
      if (!(error instanceof BrokenSegment)) throw error;
      problems.push(error.message);
    } finally {
      progress.clear();
    }
  }
  return { ranges, problems };
}

async function* marksOf(archive: Archive, generation: Generation) {
  let unmarked = 0;
  if (isRestorable(generation)) {
    let hasChanges = true;
    for await (const { lines, mark } of archive.stepsOf(generation)) {
      hasChanges ||= lines.length > 0;
      if (mark === undefined) continue;
      yield { at: mark.at, hasChanges };
      hasChanges = false;
    }
    unmarked = generation.header.last.segment + 1;
  }
  const last = generation.segments.at(-1) as number;
  for await (const _ of archive.catalog.segments(generation, unmarked, last));
}
