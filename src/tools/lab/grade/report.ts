/** Shows a grade in the terminal, and as a self-contained HTML page. */
import { maxOf } from "#base/arrays.ts";
import { colors, printable, printLine, tableLines } from "../../cli/io/output.ts";
import { pageOf } from "../prove/report.ts";
import { type Grade, verdictOf } from "./findings.ts";
import styles from "./report.css" with { type: "text" };

const { escapeHTML } = Bun;
const PAINT = { pass: colors.green, fail: colors.red, undecided: colors.yellow };
const LINKS = "The links need a running kvnode: run kvnode cluster, or npm start in its folder.";

const ms = (amount: number) => `${Math.round(amount)} ms`;
const tags = (tag: string, texts: readonly string[]) =>
  texts.map((text) => `<${tag}>${escapeHTML(printable(text))}</${tag}>`).join("");

export function printGrade(grade: Grade): void {
  for (const { name, result, required, summary, evidence, cause, fix, ...at } of grade.checks) {
    const text = `${printable(summary)}${required ? "" : " (not required)"}`;
    printLine(`${PAINT[result](result.padEnd(10))}${name.padEnd(14)}${text}`);
    const exercise = `Try it in kvnode: ${at.task} ${at.link}`;
    const lesson = [...evidence, `Usual cause: ${cause}`, `Fix: ${fix}`, exercise];
    if (cause) printLine(`\n${lesson.join("\n").replace(/^/gm, "    ")}\n`);
  }
  const rows = grade.latency.map((row) => [`${row.quorum}`, ms(row.meanMs), ms(row.theoryMs)]);
  const table = rows.length > 0 ? tableLines(["QUORUM", "MEAN LATENCY", "THEORY"], rows) : [];
  const notes = grade.notes.map(printable).concat(grade.checks.some((it) => it.link) ? LINKS : []);
  printLine(["", ...table, "", ...notes, verdictOf(grade).text].join("\n"));
}

export function reportOf(grade: Grade): string {
  const { tone, text } = verdictOf(grade);
  const checks = (required: boolean) =>
    grade.checks.flatMap((check) => (check.required === required ? checkView(check) : [])).join("");
  const body = `<p class="verdict ${tone}">${text}</p>
<section><h2>Required by the assignment</h2>${checks(true)}</section>
<section><h2>Beyond the assignment</h2>${checks(false)}</section>
${grade.notes.length > 0 ? `<section><h2>Notes</h2>${tags("p", grade.notes)}</section>` : ""}
${grade.latency.length > 0 ? latencyView(grade) : ""}
<section><h2>Assumptions</h2><ul>${tags("li", grade.assumptions)}</ul></section>
<p class="quiet">${LINKS}</p>`;
  return pageOf({ title: "kvnode grade", about: "Tested from outside", body, styles });
}

function checkView(check: Grade["checks"][number]): string {
  const { name, result, summary, evidence, cause = "", fix = "", task = "", link = "" } = check;
  const lesson = `<div>${tags("pre", [evidence.join("\n")])}
<p><b>Usual cause.</b> ${escapeHTML(cause)}</p><p><b>Fix.</b> ${escapeHTML(fix)}</p>
<p><b>Try it in kvnode.</b> ${escapeHTML(task)}
<a href="${escapeHTML(link)}">${escapeHTML(link)}</a></p></div>`;
  return `<article><b class="${result}">${result}</b><h3>${name}</h3>
${tags("p", [summary])}${cause && lesson}</article>`;
}

function latencyView(grade: Grade): string {
  const mostMs = maxOf(grade.latency.flatMap(({ meanMs, theoryMs }) => [meanMs, theoryMs]));
  const bar = (kind: string, of: number) =>
    `<i class="${kind}" style="height:${(100 * of) / mostMs}%"><b>${Math.round(of)}</b></i>`;
  const bars = grade.latency.map(({ quorum, meanMs, theoryMs }) => {
    return `<li><div>${bar("mean", meanMs)}${bar("theory", theoryMs)}</div>quorum ${quorum}</li>`;
  });
  return `<section class="latency"><h2>Mean write latency by quorum, in ms</h2>
<p><i class="mean"></i> measured <i class="theory"></i> theory</p>
<figure><ol>${bars.join("")}</ol></figure>
<p>Ten clients wrote at once. At quorum K, a write waits for the K-th fastest of N followers. With
delays from 0 to D, that takes D × K / (N + 1) on average. Processing and queues add to it.</p>
</section>`;
}
