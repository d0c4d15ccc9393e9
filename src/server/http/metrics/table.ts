/** Metrics as tables. Events are counted in plain numbers, which a scrape then reads. */
import type { Counter, Gauge, Registry } from "prom-client";

type Value = number | boolean;

/** The values of a metric's labels, and then the value of that series. */
type Series = readonly [...labels: (string | number)[], value: Value];

export type Metric<Source> = { readonly help: string } & (
  | { read(source: Source): Value | undefined }
  | { readonly labels: readonly string[]; series(source: Source): Iterable<Series> | undefined }
);

/** Metrics by name. A name that ends in `_total` is a counter, and any other is a gauge. */
export type MetricTable<Source> = Readonly<Record<string, Metric<Source>>>;

/**
 * Returns a function that renders the metrics in the Prometheus text format. Each is created when
 * it first has a value, so those that don't apply to a node are not exported. Without a source,
 * none is. The registry is private, so that one process can run several nodes.
 */
export function defineTable<Source>(table: MetricTable<Source>) {
  let registry: Registry | undefined;
  return async (source: Source | undefined): Promise<string> => {
    if (source === undefined) return "";
    // Loaded by the first scrape, because many nodes never get one.
    const library = await import("prom-client");
    registry ??= new library.Registry();
    for (const [name, row] of Object.entries(table)) {
      const labels = "labels" in row ? row.labels : [];
      const all = "series" in row ? row.series(source) : onlySeries(row.read(source));
      if (all === undefined) continue;
      const made = registry.getSingleMetric(name) as Counter | Gauge | undefined;
      const options = { name, help: row.help, labelNames: labels, registers: [registry] };
      const metric = made ?? new library[name.endsWith("_total") ? "Counter" : "Gauge"](options);
      metric.reset();
      for (const series of all) {
        const named = Object.fromEntries(labels.map((label, at) => [label, String(series[at])]));
        metric.inc(named, Number(series.at(-1)));
      }
    }
    return registry.metrics();
  };
}

function onlySeries(value: Value | undefined): Series[] | undefined {
  return value === undefined ? undefined : [[value]];
}

export async function joined(texts: readonly (string | Promise<string>)[]): Promise<string> {
  return (await Promise.all(texts)).filter((text) => text.trim() !== "").join("\n");
}
