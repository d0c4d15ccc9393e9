/** Renders the report of a run as a self-contained HTML page. */

import { maxOf } from "#base/structures/arrays.ts";
import { count, duration } from "#base/text/words.ts";
import type { Violation } from "../linearizability/check.ts";
import { endOf, type Operation } from "../linearizability/history.ts";
import {
  acknowledgedAt,
  FIGURES,
  figuresOf,
  incidentText,
  judgementOf,
  longestGap,
} from "./figures.ts";
import styles from "./report.css" with { type: "text" };
import type { Trial } from "./trial.ts";

export function trialReportOf(trial: Trial): string {
  const { kept, text } = judgementOf(trial);
  const tone = kept === undefined ? "open" : kept ? "kept" : "broken";
  const { verdict, nodes, problems } = trial;
  const took = duration(trial.untilMs - trial.fromMs);
  const about = `${count(nodes.length, "node")}, ${took}`;
  const violation = verdict.linearizable === false ? contradictionView(verdict, trial) : "";
  const body = `<p class="verdict ${tone}">${Bun.escapeHTML(text)}</p>
${problems.map((problem) => `<p class="problem">${Bun.escapeHTML(problem)}</p>`).join("\n")}
${violation}
<section><h2>Timeline</h2>${timelineView(trial)}</section>
<section><h2>Results</h2>${figuresView(trial)}</section>`;
  return pageOf({ title: "kvnode prove", about, body, styles: "" });
}

/** The frame of a report. The body is HTML, and the styles add to the common ones. */
export function pageOf(
  page: Record<"title" | "about" | "body" | "styles", string>,
  at = new Date(),
) {
  const { title, about, body } = page;
  const when = `${at.toISOString().slice(0, 16).replace("T", " ")} UTC`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${title}</title>
<style>${styles}${page.styles}</style>
</head>
<body>
<header><h1>${title}</h1><p>${Bun.escapeHTML(about)}, ${when}</p></header>
${body}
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

const BUCKETS = 120;
const HEIGHT = 60;

function timelineView(trial: Trial): string {
  const { incidents, fromMs, untilMs } = trial;
  // A node that is killed near the end may recover only after the load has stopped.
  const endMs = maxOf(
    incidents.map((incident) => incident.untilMs ?? untilMs),
    untilMs,
  );
  const share = (ms: number) => ((ms - fromMs) / (endMs - fromMs)) * 100;
  const names = [...new Set(incidents.map(({ node }) => node))].sort();
  const lanes = names.map((name) => {
    const spans = incidents.flatMap((incident) => {
      if (incident.node !== name) return [];
      const left = share(incident.fromMs);
      const width = share(incident.untilMs ?? endMs) - left;
      const place = `left:${left.toFixed(2)}%;width:${width.toFixed(2)}%`;
      return [`<i class="${incident.what}" style="${place}"></i>`];
    });
    return `<dt>${Bun.escapeHTML(name)}</dt><dd>${spans.join("")}</dd>`;
  });
  const told = incidents.map((incident) => {
    const since = duration(incident.fromMs - fromMs);
    return `<li><b>${since}</b><span>${Bun.escapeHTML(incidentText(incident))}</span></li>`;
  });
  const calm = "<p>No faults were injected. This run tested only load.</p>";
  return `<dl class="lanes"><dt>writes</dt><dd class="writes">${writesView(trial, endMs)}</dd>
${lanes.join("\n")}
<dt></dt><dd class="axis"><span>0 s</span><span>${duration(endMs - fromMs)}</span></dd></dl>
${told.length === 0 ? calm : `<ol class="incidents">${told.join("\n")}</ol>`}`;
}

/** A histogram of acknowledged writes over time. */
function writesView({ history, fromMs }: Trial, endMs: number): string {
  const counts = new Array<number>(BUCKETS).fill(0);
  for (const ms of acknowledgedAt(history)) {
    const bucket = Math.floor(((ms - fromMs) / (endMs - fromMs)) * BUCKETS);
    if (bucket < BUCKETS) counts[bucket] = (counts[bucket] ?? 0) + 1;
  }
  const most = maxOf(counts, 1);
  const path = counts.map((amount, bucket) => {
    return `M${bucket} ${HEIGHT}v-${((amount / most) * HEIGHT).toFixed(1)}h.8V${HEIGHT}z`;
  });
  const box = `viewBox="0 0 ${BUCKETS} ${HEIGHT}" preserveAspectRatio="none"`;
  return `<svg ${box} role="img" aria-label="Acknowledged writes over time">
<path d="${path.join("")}"/></svg>`;
}

const LONGEST_SHOWN = 6;
const STUCK_SHOWN = 6;

/**
 * Draws why a key's history is not linearizable, with a bar from request to response for each
 * relevant operation. Times are in order but not to scale, because what matters is whether one
 * operation ended before another started, and that can be a matter of microseconds.
 */
function contradictionView(violation: Violation, { fromMs }: Trial): string {
  const { key, apart, longest, stuck } = violation;
  const [one = [], other = []] = apart;
  const parties =
    apart.length > 0
      ? { A: evidenceOf(one), B: evidenceOf(other) }
      : { A: longest.slice(-LONGEST_SHOWN), B: stuck.slice(0, STUCK_SHOWN) };
  const rows = Object.entries(parties)
    .flatMap(([letter, operations]) => operations.map((operation) => ({ letter, operation })))
    .sort((a, b) => a.operation.invokedAtMs - b.operation.invokedAtMs);
  const place = placesOf(rows.map(({ operation }) => operation));
  const lines = rows.map(({ letter, operation }) => {
    return `<li class="${letter}"><p><b>${letter}</b> ${textOf(operation, fromMs)}</p>
<div><i style="${place(operation)}"></i></div></li>`;
  });
  return `<section><h2>Conflicting operations</h2>
<p>These operations all concern the key <code>${Bun.escapeHTML(key)}</code>.
${reasonOf(violation)}</p>
<ol class="operations">${lines.join("\n")}</ol>
<p class="quiet">Each bar spans request to response. Time runs left to right, not to scale.</p>
</section>`;
}

function reasonOf({ apart }: Violation): string {
  const [, other = []] = apart;
  if (apart.length === 0) {
    return `The operations marked A end the longest valid order. One of those marked B would have
to come next, but none of them can.`;
  }
  if (other.length === 0) return "The value was read before any client wrote it.";
  return `A and B each mark the write and the reads of one value. An operation of A completed
before one of B started, so A came first. But an operation of B also completed before one of A
started, so B came first. Both can't be true.`;
}

/** The operations that prove the conflict: the write, the first to end, and the last to start. */
function evidenceOf(operations: readonly Operation[]): readonly Operation[] {
  const byEnd = [...operations].sort((one, other) => endOf(one) - endOf(other));
  const byStart = [...operations].sort((one, other) => one.invokedAtMs - other.invokedAtMs);
  const writer = operations.filter(({ kind }) => kind !== "read").slice(0, 1);
  return [...new Set([...writer, ...byEnd.slice(0, 1), ...byStart.slice(-1)])];
}

/**
 * Returns a function that gives an operation's CSS position, in percent. All request and response
 * times are spaced evenly, not to scale.
 */
function placesOf(operations: readonly Operation[]): (operation: Operation) => string {
  const times = operations.flatMap((each) => [each.invokedAtMs, endOf(each)]);
  const steps = [...new Set(times)].sort((one, other) => one - other);
  const share = (ms: number) => (steps.indexOf(ms) / Math.max(1, steps.length - 1)) * 100;
  return (operation) => {
    const left = share(operation.invokedAtMs);
    return `left:${left.toFixed(2)}%;width:${(share(endOf(operation)) - left).toFixed(2)}%`;
  };
}

function textOf(operation: Operation, fromMs: number): string {
  const { client, kind, node = "?", value, invokedAtMs } = operation;
  const saw = kind === "read" ? "read" : kind === "write" ? "wrote" : "deleted it";
  const what = kind === "delete" ? "" : ` <code>${Bun.escapeHTML(value ?? "(absent)")}</code>`;
  const endMs = endOf(operation);
  const took = Number.isFinite(endMs) ? `took ${duration(endMs - invokedAtMs)}` : "no response";
  const since = `${((invokedAtMs - fromMs) / 1_000).toFixed(4)} s`;
  const where = Bun.escapeHTML(node);
  return `client ${client} ${saw}${what} <small>at ${where}, ${since}, ${took}</small>`;
}
