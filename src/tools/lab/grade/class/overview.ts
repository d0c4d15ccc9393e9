/** Shows a class with one row for each folder: as a page, as CSV, and in the terminal. */
import { relative } from "node:path";
import { count } from "#base/text/words.ts";
import { csvText, escapeCell } from "../../../cli/io/csv.ts";
import { printable, printTable, showKey } from "../../../cli/io/output.ts";
import { pageOf } from "../../prove/report.ts";
import CHECKS from "../checks.json";
import styles from "../report.css" with { type: "text" };
import { textElement } from "../report.ts";
import { EXIT_CODES } from "../run.ts";
import type { Row } from "./roster.ts";

const CHECK_NAMES = Object.keys(CHECKS);
const NOT_GRADED = "not graded";

export function verdictIn({ report }: Row): string {
  return report?.verdict ?? NOT_GRADED;
}

/** Why the row's result is out of date, if it is. */
export function outdatedOf({ outdated, obstacle }: Row): string | undefined {
  if (obstacle === undefined) return outdated;
  return `${outdated ?? ""} The last attempt tested nothing: ${firstLineOf(obstacle)}`.trim();
}

/** Such as `30 folders: 4 failed, 26 passed.` */
export function tallyOf(rows: readonly Row[]): string {
  const parts = [...Object.keys(EXIT_CODES), NOT_GRADED].flatMap((verdict) => {
    const { length } = rows.filter((row) => verdictIn(row) === verdict);
    return length > 0 ? [`${length} ${verdict}`] : [];
  });
  const tally = `${count(rows.length, "folder")}: ${parts.join(", ")}.`;
  const { length } = rows.filter(outdatedOf);
  return length === 0 ? tally : `${tally} ${length} ${length === 1 ? "is" : "are"} out of date.`;
}

export function printOverview(rows: readonly Row[]): void {
  const cells = rows.map((row) => [showKey(row.name), verdictIn(row), detailsOf(row)]);
  printTable(["FOLDER", "VERDICT", "DETAILS"], cells);
}

function detailsOf(row: Row): string {
  const outdated = outdatedOf(row);
  if (outdated) return `Out of date. ${outdated}`;
  const flaws = row.report?.checks.filter(({ result }) => result !== "pass") ?? [];
  const details = flaws.map(({ name, result }) => `${name}: ${result}`);
  return shortReasonOf(row) || [...details, noteCountOf(row)].filter(Boolean).join(", ");
}

/** A note can qualify a pass, for example if the machine was busy. */
function noteCountOf({ report }: Row): string {
  return report?.notes.length ? count(report.notes.length, "note") : "";
}

export function csvOf(rows: readonly Row[]): string {
  const details = ["reason", "notes", "commit", "date", "page", "outdated"];
  const headings = ["folder", "verdict", ...CHECK_NAMES, ...details];
  const text = (cell: string | undefined) => cell && escapeCell(cell);
  const records = rows.map((row) => [
    text(showKey(row.name)),
    verdictIn(row),
    ...resultsOf(row),
    text(shortReasonOf(row)),
    row.report?.notes.length,
    text(row.report?.commit),
    row.report?.date,
    text(existingPageOf(row)),
    text(outdatedOf(row)),
  ]);
  // Spreadsheets need the byte order mark to read UTF-8.
  return csvText([headings, ...records], { bom: true, quoted: true });
}

export function indexOf(rows: readonly Row[], problem: string | undefined): string {
  const checkHeadings = Object.entries(CHECKS).map(([name, { required }]) =>
    required ? name : `${name}*`,
  );
  const headings = ["folder", "verdict", ...checkHeadings].map((text) => textElement("th", text));
  const problemView = problem === undefined ? "" : textElement("pre", problem);
  const body = `<section><p>${tallyOf(rows)}</p>${problemView}
<div class="roster"><table><thead><tr>${headings.join("")}</tr></thead>
${rows.map(rowView).join("\n")}
</table></div></section>
<p class="quiet">* Not required. The same table as <a href="index.csv">CSV</a>.</p>`;
  return pageOf({ title: "kvnode grade", about: "The class", body, styles });
}

function rowView(row: Row): string {
  const name = Bun.escapeHTML(showKey(row.name));
  const page = existingPageOf(row);
  const link = page ? `<a href="${encodeURIComponent(page)}">${name}</a>` : name;
  const choices = textElement("small", ownChoicesOf(row).join(" "));
  const summary = `<b>${verdictIn(row)}</b> ${textElement("small", noteCountOf(row))}`;
  const verdict = `<td class="${row.report?.verdict ?? "quiet"}">${summary}</td>`;
  const cells = `<th scope="row">${link} ${choices}</th>${verdict}${resultsView(row)}`;
  const outdated = outdatedOf(row);
  if (outdated === undefined) return `<tr>${cells}</tr>`;
  const remark = `<b class="undecided">Out of date.</b> ${Bun.escapeHTML(outdated)}`;
  return `<tr class="stale">${cells}</tr>
<tr><td></td><td colspan="${CHECK_NAMES.length + 1}">${remark}</td></tr>`;
}

function existingPageOf({ report, lacksPage, page }: Row): string | undefined {
  return report && !lacksPage ? page : undefined;
}

function resultsView(row: Row): string {
  if (!row.report?.checks.length) {
    return `<td colspan="${CHECK_NAMES.length}">${Bun.escapeHTML(shortReasonOf(row))}</td>`;
  }
  const cells = resultsOf(row).map((result) => `<td class="${result}">${result}</td>`);
  return cells.join("");
}

/** How the folder is graded differently from the class. */
function ownChoicesOf({ path, target, ownFlags }: Row): string[] {
  const flags = Object.keys(ownFlags).map((name) => name.replace(/[A-Z]/g, "-$&").toLowerCase());
  return [relative(path, target), ...flags.map((flag) => `--${flag}`)];
}

function resultsOf({ report }: Row): string[] {
  return CHECK_NAMES.map((name) => report?.checks.find((it) => it.name === name)?.result ?? "");
}

function shortReasonOf({ report }: Row): string {
  return firstLineOf(report?.reason ?? "");
}

/** Returns the first line of a reason. The program output after it is on the folder's page. */
function firstLineOf(reason: string): string {
  const [line = ""] = reason.split("\n");
  return printable(line.replace(/:$/, "."));
}
