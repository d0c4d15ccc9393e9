/** `kvnode undo`: puts back the keys that changed between two times, unless they changed again. */
import type { Command } from "commander";
import { bytesOfKey } from "#base/encoding/binary-keys.ts";
import { LAST_DATABASE } from "#base/keyspace/databases.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { Archive, GapError, type Step } from "../archive/archive.ts";
import { changesAfter } from "../archive/leader-changes.ts";
import type { Point } from "../archive/segment.ts";
import { parseTime, showTime } from "../archive/times.ts";
import { printNote } from "../io/output.ts";
import { explainTemporary } from "../io/temporary-files.ts";
import { addClientOptions, type ClientOptions, parseCount } from "../options/client-options.ts";
import { carryOut } from "../undo/apply.ts";
import { senderTo, stepsAfter } from "../undo/leader.ts";
import { Plan } from "../undo/plan.ts";
import { withProgress } from "../undo/progress.ts";
import { Report } from "../undo/report.ts";

interface UndoOptions extends ClientOptions {
  readonly from: string;
  readonly to: string;
  readonly prefix?: string;
  readonly db?: number;
  readonly restoreAbsent?: boolean;
  readonly apply?: boolean;
}

export function addUndo(program: Command): void {
  const command = program
    .command("undo")
    .summary("put back the keys that changed between two times")
    .description(
      "Puts every key that changed from --from through --to back as it was before, and deletes " +
        "the keys that were created then. Keys that were written after --to are skipped. " +
        "Without --apply, it only lists the keys, and sums them up by prefix. A time is ISO " +
        '8601 with a zone, a duration such as "10m ago", or latest.',
    )
    .argument("<directory>", "the archive of backup --follow: a directory, or s3://bucket/prefix")
    .requiredOption("--from <time>", "the time of the first change to undo, or an earlier one")
    .requiredOption("--to <time>", "the time of the last change to undo, or a later one")
    .option("--prefix <prefix>", "only the keys that start with this")
    .option("--db <number>", "only this database (default: all)", parseCount(0, LAST_DATABASE))
    .option("--restore-absent", "restore absent keys even if a gap may hide their later deletes")
    .option("--apply", "write the changes")
    .action(undo);
  addClientOptions(command, [
    kvnode('undo archive --from "20m ago" --to "5m ago"'),
    kvnode("undo archive --from 2027-01-31T12:00:00Z --to latest --prefix price: --apply"),
  ]);
}

async function undo(place: string, options: UndoOptions): Promise<void> {
  // The later time is read last, so that equal durations give no reversed window.
  const [fromMs, toMs] = [parseTime(options.from), parseTime(options.to)];
  if (fromMs > toMs) throw new UsageError("--from is later than --to: swap the two times.");
  const archive = await Archive.open(place, toMs);
  const from = await pointBefore(archive, fromMs);
  const to = await archive.locate(toMs, "after");
  // Refuse a wrong node before the archive is read, which may take long.
  for await (const _ of changesAfter(options, archive.group, archive.end.mark)) break;
  const report = new Report({
    ...options,
    fromMs: Math.min(fromMs, archive.end.mark.at),
    from,
    to,
  });
  try {
    using plan = await planOf(archive, { from, to }, options);
    await using steps = withProgress(stepsAfter(options, archive), "Reading a new base", isPartial);
    report.begin(plan.keys.size);
    const send = options.apply ? senderTo(options, (batch) => report.written(batch)) : undefined;
    for await (const advance of carryOut(plan, { steps, send })) await report.add(advance);
  } catch (error) {
    throw report.failure(explainTemporary(error));
  }
  report.conclude();
}

/** Of the leader's steps, only a base takes long, and it arrives in parts. */
function isPartial({ mark }: Step): boolean {
  return mark === undefined;
}

/** The state before any change at `ms`, which may be a time that `history` shows. */
async function pointBefore(archive: Archive, ms: number): Promise<Point> {
  try {
    return await archive.locate(ms - 1);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    // The start of the archive and the end of a gap are usable times too.
    const point = await archive.locate(ms);
    if (error instanceof GapError) {
      printNote(
        "--from is the end of a gap, whose changes stay: to undo them too, use " +
          `--from ${showTime(error.fromMs)}.`,
      );
    }
    return point;
  }
}

async function planOf(
  archive: Archive,
  { from, to }: Record<"from" | "to", Point>,
  { db, prefix = "", restoreAbsent }: UndoOptions,
): Promise<Plan> {
  const window = {
    before: () => withProgress(archive.stateAt(from), "Reading the state before the window"),
    within: () => withProgress(archive.changes(from, to), "Reading the window"),
    end: to.mark,
  };
  const plan = await Plan.of(window, { db, prefix: bytesOfKey(prefix), restoreAbsent });
  for await (const step of withProgress(archive.changes(to), "Reading the later changes")) {
    plan.observe(step);
  }
  if (plan.hasLibraries) printNote("Function libraries have changed too; undo leaves them alone.");
  return plan;
}
