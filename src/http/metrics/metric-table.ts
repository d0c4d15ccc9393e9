/** Metrics without labels that are read from one object on each scrape. */
import type { Registry } from "prom-client";
import { metricsIn } from "./process-metrics.ts";

/** Metrics by name. A name that ends in `_total` is a counter, and any other is a gauge. */
export type MetricTable<Source> = Readonly<
  Record<string, { readonly help: string; read(source: Source): number | boolean | undefined }>
>;

/**
 * Returns a function that refreshes the metrics. Each is created when it first has a value, so
 * those that don't apply to a node are not exported.
 */
export function defineTable<Source>(registry: Registry, table: MetricTable<Source>) {
  const { gauge, total } = metricsIn(registry);
  const made = new Map<string, (value: number) => void>();

  function make(name: string, help: string): (value: number) => void {
    if (name.endsWith("_total")) return total(name, help);
    const metric = gauge(name, help);
    return (value) => metric.set(value);
  }

  return (source: Source): void => {
    for (const [name, { help, read }] of Object.entries(table)) {
      const value = read(source);
      if (value === undefined) continue;
      const set = made.get(name) ?? make(name, help);
      made.set(name, set);
      set(Number(value));
    }
  };
}
