/** What `kvnode undo` prints, and its exit code. */
import { keyFields } from "#base/encoding/binary-keys.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import type { Point } from "../archive/segment.ts";
import { showTime } from "../archive/times.ts";
import { count, Progress, printLine, printLines, printNote } from "../io/output.ts";
import { IndeterminateError } from "../nodes/errors.ts";
import type { Advance, Batch, Outcome } from "./apply.ts";
import { Sums, showName } from "./sums.ts";

const REASONS = {
  written: "written since",
  gap: "absent behind a gap",
  torn: "written during its undo",
} satisfies Record<NonNullable<Outcome["reason"]>, string>;

interface ReportOptions {
  readonly prefix?: string;
  readonly json?: boolean;
  readonly apply?: boolean;
  /** The time of `--from`, and the states before and after the window. */
  readonly fromMs: number;
  readonly from: Point;
  readonly to: Point;
}

export class Report {
  readonly #options: ReportOptions;
  readonly #sums: Sums;
  readonly #torn: Outcome[] = [];
  #progress = new Progress();
  #examined = 0;
  /** The number of keys that were skipped because of a gap. */
  #gaps = 0;
  #hasSkippedAbsent = false;
  /** The number of members written. Undefined until any batch has been written. */
  #members: number | undefined;

  constructor(options: ReportOptions) {
    this.#options = options;
    this.#sums = new Sums(options.prefix ?? "");
  }

  begin(keys: number): void {
    this.#progress = new Progress(keys);
  }

  written({ operations }: Batch): void {
    this.#members = operations.reduce((sum, { members = 0 }) => sum + members, this.#members ?? 0);
    this.#showProgress();
  }

  async add({ examined, outcomes }: Advance): Promise<void> {
    for (const outcome of outcomes) {
      this.#sums.add(outcome);
      if (outcome.reason === "gap") this.#gaps += 1;
      if (outcome.isAbsent) this.#hasSkippedAbsent = true;
      if (outcome.reason === "torn") this.#torn.push(outcome);
    }
    if (outcomes.length > 0 && process.stdout.isTTY) this.#progress.clear();
    await printLines(outcomes.map((outcome) => this.#lineOf(outcome)));
    this.#examined += examined;
    this.#showProgress();
  }

  /** Adds to an error how far the undo has come. */
  failure(error: unknown): unknown {
    this.#progress.clear();
    if (!(error instanceof CommandError)) return error;
    if (this.#members === undefined && error.exitCode !== EXIT.indeterminate) return error;
    const { total } = this.#sums;
    // Advice for a single write does not apply, and the exit code 2 says that nothing was written.
    const cause = error instanceof IndeterminateError ? `${error.problem}.` : error.message;
    return new CommandError(
      `${cause} The undo stopped after ${count(total.restore + total.delete, "key")}: ` +
        `to complete it, run it again with ${this.#times}.`,
      error.exitCode === EXIT.usage ? EXIT.no : error.exitCode,
    );
  }

  /** Prints the result. Throws CommandError if keys are not back that should be. */
  conclude(): void {
    this.#progress.clear();
    const { apply, json, from, to } = this.#options;
    const { restore, delete: deleted, skip } = this.#sums.total;
    const window = `the changes after ${showTime(from.mark.at)} up to ${showTime(to.mark.at)}`;
    const restored = count(restore, "key");
    const gap =
      `A gap after --to may hide later deletes of ${count(this.#gaps, "absent key")}: ` +
      "add --restore-absent to restore such keys anyway.";
    if (!apply) {
      const table = this.#sums.tableLines();
      if (table.length > 0) (json ? printNote : printLine)(`\n${table.join("\n")}`);
      printNote(`Undoing ${window} would restore ${restored}, delete ${deleted} and skip ${skip}.`);
      if (this.#gaps > 0) printNote(gap);
      printNote(`Nothing was written: run this again with ${this.#times} --apply.`);
      return;
    }
    printNote(`Undid ${window}: ${restored} restored, ${deleted} deleted, ${skip} skipped.`);
    if (skip === 0) return;
    if (skip === this.#gaps) throw new CommandError(gap);
    if (this.#gaps > 0) printNote(gap);
    if (this.#torn.length > 0) throw tornError(this.#torn);
    throw skipError(skip - this.#gaps, this.#hasSkippedAbsent);
  }

  /** The options for the same window in another run, which "10m ago" and "latest" are not. */
  get #times(): string {
    const { fromMs, to } = this.#options;
    return `--from ${showTime(fromMs)} --to ${showTime(Math.max(fromMs, to.mark.at))}`;
  }

  #showProgress(): void {
    const members = this.#members ? `, ${count(this.#members, "member")} written` : "";
    this.#progress.show(this.#examined, ` keys${members}`);
  }

  #lineOf({ action, db, key, reason, isAbsent }: Outcome): string {
    if (this.#options.json) return JSON.stringify({ action, db, ...keyFields(key), reason });
    const why = reason ? `  (${isAbsent ? "deleted or evicted since" : REASONS[reason]})` : "";
    return `${action.padEnd(7)}  db ${db}  ${showName(key)}${why}`;
  }
}

function tornError(torn: readonly Outcome[]): CommandError {
  const names = torn.map(({ db, key }) => `${showName(key)} in database ${db}`).join(", ");
  return new CommandError(
    `A client wrote ${names} during the undo, so some members are not back: stop that client, ` +
      "and undo that key again with --prefix and a --to after this undo.",
    EXIT.indeterminate,
  );
}

function skipError(keys: number, hasAbsent: boolean): CommandError {
  const what = hasAbsent ? "written, deleted or evicted" : "written";
  return new CommandError(
    `${count(keys, "key was", "keys were")} ${what} after --to, and skipped: look at a key ` +
      `with ${kvnode("history")}, and choose a later --to if that write is wrong too.`,
  );
}
