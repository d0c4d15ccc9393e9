/** Draws acknowledged writes and faults on a shared time axis. */
import { maxOf } from "../../../base/arrays.ts";
import { duration } from "../../../base/words.ts";
import { acknowledgedAt, incidentText } from "../figures.ts";
import type { Trial } from "../trial.ts";

const BUCKETS = 120;
const HEIGHT = 60;

/** Renders the timeline and the list of incidents. */
export function timelineView(trial: Trial): string {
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
