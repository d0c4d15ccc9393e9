/** The files of a class. index.json holds the roster, so that the next run can continue. */
import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { attempt } from "#base/attempt.ts";
import { UsageError } from "#base/exit-code.ts";
import { replaceFile, writeError } from "../../../cli/io/files.ts";
import { reportOf } from "../report.ts";
import { fingerprintOf } from "./fingerprint.ts";
import { csvOf, indexOf } from "./overview.ts";
import { folderOf, type Roster, type Row } from "./roster.ts";

/** Before the umask. */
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

  /** Leaves out the folders that no longer exist. Undefined if the file is missing or damaged. */
  readRoster(): Roster | undefined {
    return attempt(() => {
      const { flags, rows }: Roster = JSON.parse(readFileSync(this.#pathOf("index.json"), "utf8"));
      const kept = rows.filter(({ path, page }) => existsSync(path) && page === basename(page));
      return { flags: { ...flags }, rows: kept };
    });
  }

  /** Discards the row's report if it is outdated, or if the user has deleted its page. */
  review(row: Row): void {
    // Only an untested folder can depend on --build-limit, and that is tried again anyway.
    const { report, json, buildLimit, ...flags } = row.options;
    const fingerprint = fingerprintOf(folderOf(row), { ...flags, target: row.target }, this.path);
    if (fingerprint === row.fingerprint && existsSync(this.#pathOf(row.page))) return;
    row.fingerprint = fingerprint;
    row.report = undefined;
    rmSync(this.#pathOf(row.page), { force: true });
  }

  savePage({ page, report }: Row): void {
    if (report) this.save(page, reportOf(report));
  }

  /** `problem` says why the run has ended early. */
  saveIndex(roster: Roster, problem?: string): void {
    this.save("index.html", indexOf(roster.rows, problem));
    this.save("index.csv", csvOf(roster.rows));
    this.save("index.json", JSON.stringify(roster));
  }

  /** Synchronous, so that Ctrl-C can't come between the files. */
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
