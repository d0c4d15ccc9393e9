/** The files of a class. index.json holds the roster, so that the next run can continue. */
import { existsSync, mkdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, isAbsolute, join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { UsageError } from "#base/process/exit-code.ts";
import { replaceFile, writeError } from "../../../cli/io/files.ts";
import { reportOf } from "../report.ts";
import { changeOf, withBasis } from "./basis.ts";
import { followMoves } from "./moves.ts";
import { csvOf, indexOf } from "./overview.ts";
import type { Roster, Row } from "./roster.ts";

/** The mode of new report files, before the umask is applied. */
const FILE_MODE = 0o666;
const LIKE_FILE = /^-?$|\.html?$/i;

export class ReportDirectory {
  /** Absolute, and without symbolic links. */
  readonly path: string;

  constructor(given: string) {
    const isDirectory = attempt(() => statSync(given).isDirectory()) ?? !LIKE_FILE.test(given);
    if (!isDirectory) {
      throw new UsageError("Several folders need a directory for --report, such as reports/.");
    }
    try {
      mkdirSync(given, { recursive: true });
    } catch (error) {
      throw new UsageError(writeError(given, error).message);
    }
    this.path = realpathSync(given);
  }

  /**
   * Reads the roster, and updates the rows that have moved to one of `folders`. The roster is empty
   * if index.json is missing or damaged.
   */
  readRoster(folders: readonly string[]): Roster {
    const roster = attempt(() => this.#parseRoster()) ?? { flags: {}, rows: [] };
    followMoves(roster, folders, this.path);
    // The row of a missing folder stays until the user deletes its page too.
    roster.rows = roster.rows.filter(
      ({ path, basis, page }) => existsSync(path) || (basis && existsSync(this.#pathOf(page))),
    );
    return roster;
  }

  #parseRoster(): Roster {
    const text = readFileSync(this.#pathOf("index.json"), "utf8");
    const { directory, flags, rows }: Roster = JSON.parse(text);
    const valid = rows.filter(({ path, page }) => isAbsolute(path) && page === basename(page));
    return { directory, flags: { ...flags }, rows: valid.map(withBasis) };
  }

  /** Marks the row if its report is out of date, and undoes that if it no longer is. */
  review(row: Row): void {
    if (row.report === undefined) return;
    row.lacksPage = !existsSync(this.#pathOf(row.page));
    row.outdated = row.lacksPage ? "Its page was deleted." : changeOf(row, this.path);
    if (row.outdated === undefined) row.obstacle = undefined;
  }

  savePage({ page, report, obstacle, lacksPage }: Row): void {
    if (report === undefined || lacksPage) return;
    const notes = [...report.notes];
    if (obstacle) notes.unshift(`A later attempt to grade this folder tested nothing. ${obstacle}`);
    this.save(page, reportOf({ ...report, notes }));
  }

  /** `problem` says why the run has ended early. */
  saveIndex(roster: Roster, problem?: string): void {
    // Save index.json first: saving the CSV fails if a spreadsheet program has locked it.
    this.save("index.json", JSON.stringify(roster));
    this.save("index.html", indexOf(roster.rows, problem));
    this.save("index.csv", csvOf(roster.rows));
  }

  /**
   * Saves one file. It is synchronous, so that Ctrl-C can't interrupt a series of saves halfway.
   */
  save(name: string, content: string | Buffer): void {
    try {
      replaceFile(this.#pathOf(name), content, FILE_MODE);
    } catch (error) {
      throw writeError(this.#pathOf(name), error);
    }
  }

  #pathOf(name: string): string {
    return join(this.path, name);
  }
}
