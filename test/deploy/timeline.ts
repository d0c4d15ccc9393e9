/**
 * Turns real scrapes into the history that Prometheus would have recorded, and has `promtool`
 * evaluate the rules of `deploy/monitoring` on it. A state that lasted a moment in the test is
 * stretched to minutes, so that `for` clauses and rate windows pass without waiting.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";

const MONITORING = resolve(import.meta.dir, "../../deploy/monitoring");
const RULES_FILE = join(MONITORING, "kvnode.rules.yml");
const DASHBOARD_FILE = join(MONITORING, "grafana.json");
const SCRAPES_PER_MINUTE = 4;

/** Values by series, with the `job` and `instance` labels and the `up` series of Prometheus. */
export type Scrape = ReadonlyMap<string, number>;

export interface Phase {
  readonly scrape: Scrape;
  readonly minutes: number;
  /** An earlier scrape: counters and used memory grow at each step as they have since that one. */
  readonly since?: Scrape;
}

/** A PromQL expression, and the label sets that it must return at the end of the timeline. */
export interface Check {
  readonly expr: string;
  readonly labels: readonly string[];
}

const rulesText = readFileSync(RULES_FILE, "utf8");
const dashboardText = readFileSync(DASHBOARD_FILE, "utf8");
const usedMetrics = new Set(`${rulesText}${dashboardText}`.match(/\b(kvnode|process)_\w+/g));

/** These depend on the load of the test machine, so they are recorded as 0; see `adjusted`. */
const TIMINGS = /^kvnode_(event_loop_|storage_(slow|commit_seconds_sum))/;

/** The names of all alerts. */
export const ALERTS = (
  Bun.YAML.parse(rulesText) as { groups: { rules: { alert?: string }[] }[] }
).groups.flatMap(({ rules }) => rules.flatMap(({ alert }) => alert ?? []));

/** The queries of the Grafana dashboard. */
export const QUERIES = (
  JSON.parse(dashboardText) as { panels: { targets: { expr: string }[] }[] }
).panels.flatMap(({ targets }) =>
  targets.map(({ expr }) => expr.replaceAll("$__rate_interval", "1m")),
);

/** Scrapes each URL. A node that does not respond is recorded as down. */
export async function scrape(
  urls: readonly string[],
  { job = "kvnode", ...request }: BunFetchRequestInit & { job?: string } = {},
): Promise<Scrape> {
  const values = new Map<string, number>();
  for (const url of urls) {
    const target = `job="${job}",instance="${new URL(url).host}"`;
    const response = await fetch(`${url}/metrics`, request).catch(() => undefined);
    const text = response?.ok ? await response.text() : "";
    values.set(`up{${target}}`, response?.ok ? 1 : 0);
    for (const [, name = "", labels, value] of text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
      if (!usedMetrics.has(name)) continue;
      const series = `${name}{${target}${labels ? `,${labels}` : ""}}`;
      // The timeline starts at the Unix epoch.
      const offset = name.endsWith("_timestamp_seconds") ? Math.floor(Date.now() / 1000) : 0;
      values.set(series, TIMINGS.test(name) ? 0 : Number(value) - offset);
    }
  }
  return values;
}

/** Returns the scrape of one node with other values for metrics or events that it exports. */
export function adjusted(real: Scrape, changes: Readonly<Record<string, number>>): Scrape {
  const values = new Map(real);
  for (const [name, value] of Object.entries(changes)) {
    const series = real
      .keys()
      .find((one) => one.startsWith(`${name}{`) || one.includes(`event="${name}"`));
    if (series === undefined) throw new Error(`the node does not export ${name}`);
    values.set(series, value);
  }
  return values;
}

/** What kube-state-metrics exports about a CronJob. Times are in minutes of the timeline. */
export function cronJobScrape(
  state: { next?: number; scheduled?: number; succeeded?: number; active?: number },
  labels = 'namespace="default",cronjob="kvnode-backup"',
): Scrape {
  const { next, scheduled, succeeded, active = 0 } = state;
  const values = {
    // Only a suspended CronJob has no next run.
    spec_suspend: next === undefined ? 1 : 0,
    status_active: active,
    next_schedule_time: next && next * 60,
    status_last_schedule_time: scheduled && scheduled * 60,
    status_last_successful_time: succeeded && succeeded * 60,
  };
  return new Map(
    Object.entries(values).flatMap(([name, value]) =>
      value === undefined ? [] : [[`kube_cronjob_${name}{${labels}}`, value] as const],
    ),
  );
}

/** What kube-state-metrics exports about a Deployment with this many ready pods. */
export function deploymentScrape(ready: number, name = "kvnode-archive"): Scrape {
  const labels = `namespace="default",deployment="${name}"`;
  return new Map([[`kube_deployment_status_replicas_available{${labels}}`, ready]]);
}

/** Checks that exactly these alerts fired at some time or, with `"now"`, are firing at the end. */
export function fired(alerts: readonly string[], when: "ever" | "now" = "ever"): Check {
  const firing = 'ALERTS{alertstate="firing"}';
  return {
    expr: `group by (alertname) (${when === "now" ? firing : `last_over_time(${firing}[1w])`})`,
    labels: alerts.map((alert) => `{alertname="${alert}"}`),
  };
}

/** Returns promtool's failure output, which is empty if every check passes. */
export async function evaluate(
  directory: string,
  phases: readonly Phase[],
  checks: readonly Check[],
  rulesFile = RULES_FILE,
): Promise<string> {
  const steps = phases.reduce((sum, { minutes }) => sum + minutes * SCRAPES_PER_MINUTE, 0);
  const stepSeconds = 60 / SCRAPES_PER_MINUTE;
  const names = new Set(phases.flatMap((phase) => [...phase.scrape.keys()]));
  const test = {
    interval: `${stepSeconds}s`,
    input_series: [...names].map((series) => ({ series, values: valuesOf(series, phases) })),
    promql_expr_test: checks.map(({ expr, labels }) => ({
      expr,
      eval_time: `${(steps - 1) * stepSeconds}s`,
      exp_samples: labels.map((one) => ({ labels: one, value: 1 })),
    })),
  };
  const file = join(directory, "timeline.json");
  const suite = { rule_files: [rulesFile], evaluation_interval: test.interval, tests: [test] };
  writeFileSync(file, JSON.stringify(suite));
  const { exitCode, stdout, stderr } = await Bun.$`promtool test rules ${file}`.quiet().nothrow();
  return exitCode === 0 ? "" : `${stdout}${stderr}`;
}

function valuesOf(series: string, phases: readonly Phase[]): string {
  const grows = /^\w+_(total|bucket|sum|count)\{|^kvnode_memory_used_bytes/.test(series);
  return phases
    .map(({ scrape: values, minutes, since }) => {
      const value = values.get(series);
      const more = minutes * SCRAPES_PER_MINUTE - 1;
      if (value === undefined) return `stale _x${more}`;
      const growth = grows && since ? Math.max(0, value - (since.get(series) ?? 0)) : 0;
      return `${value}+${growth}x${more}`;
    })
    .join(" ");
}
