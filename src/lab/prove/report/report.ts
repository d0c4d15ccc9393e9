/** Renders the report of a run as a self-contained HTML page. */

import { count, duration } from "../../../base/words.ts";
import { FIGURES, figuresOf, judgementOf, longestGap } from "../figures.ts";
import type { Trial } from "../trial.ts";
import { contradictionView } from "./contradiction.ts";
import styles from "./report.css" with { type: "text" };
import { timelineView } from "./timeline.ts";

export function reportOf(trial: Trial, at = new Date()): string {
  const { kept, text } = judgementOf(trial);
  const tone = kept === undefined ? "open" : kept ? "kept" : "broken";
  const { verdict, nodes, problems } = trial;
  const when = `${at.toISOString().slice(0, 16).replace("T", " ")} UTC`;
  const took = duration(trial.untilMs - trial.fromMs);
  const about = `${count(nodes.length, "node")}, ${took}, ${when}`;
  const violation = verdict.linearizable === false ? contradictionView(verdict, trial) : "";
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>kvnode prove</title>
<style>${styles}</style>
</head>
<body>
<header><h1>kvnode prove</h1><p>${Bun.escapeHTML(about)}</p></header>
<p class="verdict ${tone}">${Bun.escapeHTML(text)}</p>
${problems.map((problem) => `<p class="problem">${Bun.escapeHTML(problem)}</p>`).join("\n")}
${violation}
<section><h2>Timeline</h2>${timelineView(trial)}</section>
<section><h2>Results</h2>${figuresView(trial)}</section>
</body>
</html>
`;
}

function figuresView(trial: Trial): string {
  const kinds = figuresOf(trial.history);
  const rows = FIGURES.map((name, at) => {
    const cells = kinds.map(({ cells }) => `<td>${cells[at]}</td>`).join("");
    return `<tr><th scope="row">${name}</th>${cells}</tr>`;
  });
  const { fromMs } = trial;
  const gap = longestGap(trial);
  const headings = kinds.map(({ kind }) => `<th scope="col">${kind}s</th>`).join("");
  return `<table>
<thead><tr><td></td>${headings}</tr></thead>
<tbody>${rows.join("\n")}</tbody>
</table>
<p>The longest time without an acknowledged write was ${duration(gap.untilMs - gap.fromMs)},
starting at ${((gap.fromMs - fromMs) / 1_000).toFixed(1)} s. A refused operation was definitely not
applied. An unknown one may or may not have been, so the checker allows both.</p>`;
}
