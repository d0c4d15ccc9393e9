/** Shows a grade in the terminal, and as a self-contained HTML page. */
import { maxOf } from "#base/arrays.ts";
import { colors, printable, printLine, tableLines } from "../../cli/io/output.ts";
import { pageOf } from "../prove/report.ts";
import { type Grade, verdictOf } from "./findings.ts";
import styles from "./report.css" with { type: "text" };

type Check = Grade["checks"][number];

const { escapeHTML } = Bun;

const RESULT_COLORS = {
  pass: colors.green,
  fail: colors.red,
  undecided: colors.yellow,
};
const RESULT_COLUMNS = 10;
const NAME_COLUMNS = 14;
const LESSON_INDENT = "    ";

const LINKS_NOTE =
  "The links need a running kvnode: run kvnode cluster, or npm start in its folder.";

export function printGrade(grade: Grade): void {
  for (const check of grade.checks) {
    printLine(checkLine(check));
    if (check.cause) printLine(`\n${lessonText(check)}\n`);
  }
  const notes = grade.notes.map(printable);
  if (grade.checks.some(({ link }) => link)) notes.push(LINKS_NOTE);
  const lines = ["", ...latencyTable(grade), "", ...notes, verdictOf(grade).text];
  printLine(lines.join("\n"));
}

function checkLine({ name, result, required, summary }: Check): string {
  const paint = RESULT_COLORS[result];
  const label = paint(result.padEnd(RESULT_COLUMNS)) + name.padEnd(NAME_COLUMNS);
  const remark = required ? "" : " (not required)";
  return label + printable(summary) + remark;
}

function lessonText({ evidence, cause, fix, task, link }: Check): string {
  const lines = [
    ...evidence,
    `Usual cause: ${cause}`,
    `Fix: ${fix}`,
    `Try it in kvnode: ${task} ${link}`,
  ];
  return lines.join("\n").replace(/^/gm, LESSON_INDENT);
}

function latencyTable({ latency }: Grade): string[] {
  if (latency.length === 0) return [];
  const rows = latency.map(({ quorum, meanMs, theoryMs }) => [
    String(quorum),
    `${Math.round(meanMs)} ms`,
    `${Math.round(theoryMs)} ms`,
  ]);
  return tableLines(["QUORUM", "MEAN LATENCY", "THEORY"], rows);
}

export function reportOf(grade: Grade): string {
  const { tone, text } = verdictOf(grade);
  const required = grade.checks.filter((check) => check.required);
  const optional = grade.checks.filter((check) => !check.required);
  const parts = [
    `<p class="verdict ${tone}">${text}</p>`,
    section("Required by the assignment", required.map(checkView).join("")),
    section("Beyond the assignment", optional.map(checkView).join("")),
    notesView(grade),
    latencyView(grade),
    assumptionsView(grade),
    `<p class="quiet">${LINKS_NOTE}</p>`,
  ];
  return pageOf({
    title: "kvnode grade",
    about: "Tested from outside",
    body: parts.join("\n"),
    styles,
  });
}

function checkView(check: Check): string {
  const { name, result, summary } = check;
  const lesson = check.cause ? lessonView(check) : "";
  return `<article><b class="${result}">${result}</b><h3>${name}</h3>
${textElement("p", summary)}${lesson}</article>`;
}

function lessonView({ evidence, cause = "", fix = "", task = "", link = "" }: Check): string {
  return `<div>${textElement("pre", evidence.join("\n"))}
<p><b>Usual cause.</b> ${escapeHTML(cause)}</p>
<p><b>Fix.</b> ${escapeHTML(fix)}</p>
<p><b>Try it in kvnode.</b> ${escapeHTML(task)}
<a href="${escapeHTML(link)}">${escapeHTML(link)}</a></p></div>`;
}

function notesView({ notes }: Grade): string {
  if (notes.length === 0) return "";
  const paragraphs = notes.map((note) => textElement("p", note));
  return section("Notes", paragraphs.join(""));
}

function assumptionsView({ assumptions }: Grade): string {
  const items = assumptions.map((assumption) => textElement("li", assumption));
  return section("Assumptions", `<ul>${items.join("")}</ul>`);
}

/** A bar chart with a pair of bars for each quorum. */
function latencyView({ latency }: Grade): string {
  if (latency.length === 0) return "";
  const tallestMs = maxOf(latency.flatMap(({ meanMs, theoryMs }) => [meanMs, theoryMs]));
  const pairs = latency.map(({ quorum, meanMs, theoryMs }) => {
    const mean = barView("mean", meanMs, tallestMs);
    const theory = barView("theory", theoryMs, tallestMs);
    return `<li><div>${mean}${theory}</div>quorum ${quorum}</li>`;
  });
  return `<section class="latency"><h2>Mean write latency by quorum, in ms</h2>
<p><i class="mean"></i> measured <i class="theory"></i> theory</p>
<figure><ol>${pairs.join("")}</ol></figure>
<p>Ten clients wrote at once. At quorum K, a write waits for the K-th fastest of N followers. With
delays from 0 to D, that takes D × K / (N + 1) on average. Processing and queues add to it.</p>
</section>`;
}

function barView(kind: "mean" | "theory", valueMs: number, tallestMs: number): string {
  const percent = (100 * valueMs) / tallestMs;
  return `<i class="${kind}" style="height:${percent}%"><b>${Math.round(valueMs)}</b></i>`;
}

function section(heading: string, html: string): string {
  return `<section><h2>${heading}</h2>${html}</section>`;
}

/** The text may quote the submission's replies, so it must never become markup. */
function textElement(tag: string, text: string): string {
  return `<${tag}>${escapeHTML(printable(text))}</${tag}>`;
}
