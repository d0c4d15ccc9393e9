/** Adds up the samples of all nodes. The result is what `kvnode top --json` prints. */

import {
  busiest,
  byMeanMs,
  type Load,
  RANKINGS,
  type Sample,
} from "#server/contracts/top/sample.ts";

/** The consecutive samples of one node. */
export interface NodeSamples {
  readonly node: string;
  readonly address: string;
  readonly samples: readonly Sample[];
  /** Why the node has no current sample. */
  readonly problem?: string | undefined;
}

export interface Rates extends Load {
  readonly requestsPerSecond: number;
  readonly bytesInPerSecond: number;
  readonly bytesOutPerSecond: number;
  readonly meanMs: number;
}

export type List = keyof typeof RANKINGS;
export type Row<L extends List> = Sample[L][number] & Rates;

export type Report = { readonly [L in List]: readonly Row<L>[] } & {
  readonly total: Rates;
  readonly nodes: readonly (Omit<NodeSamples, "samples"> & Rates & { readonly ms: number })[];
  readonly warning?: string | undefined;
};

/** A load, and for how long its node has sampled. That time differs between nodes. */
interface Part<Own extends Load = Load> {
  readonly load: Own;
  readonly ms: number;
}

export function reportOf(nodes: readonly NodeSamples[], limit: number): Report {
  const msOf = (samples: readonly Sample[]) => samples.reduce((sum, { ms }) => sum + ms, 0);
  const partsOf = <Own extends Load>(from: typeof nodes, of: (one: Sample) => readonly Own[]) =>
    from.flatMap(({ samples }) => samples.flatMap(of).map((load) => ({ load, ms: msOf(samples) })));
  const totalOf = (from: typeof nodes) => sumOf(partsOf(from, ({ total }) => [total]));
  function rowsOf<L extends List>(list: L): Row<L>[] {
    const parts = partsOf<Sample[L][number]>(nodes, (sample) => sample[list]);
    const same = Map.groupBy(parts, ({ load }) => identityOf(load)).values();
    const rows = [...same].map((each) => ({ ...each[0]?.load, ...sumOf(each) }) as Row<L>);
    return busiest(rows, RANKINGS[list], limit);
  }
  return {
    total: totalOf(nodes),
    nodes: nodes.map((one) => {
      const { samples, ...facts } = one;
      return { ...facts, ms: Math.round(msOf(samples)), ...totalOf([one]) };
    }),
    keys: rowsOf("keys"),
    prefixes: rowsOf("prefixes"),
    commands: rowsOf("commands"),
    clients: rowsOf("clients"),
  };
}

function identityOf({ requests, bytesIn, bytesOut, totalMs, maxMs, ...names }: Load): string {
  return JSON.stringify(names);
}

function sumOf(parts: readonly Part[]): Rates {
  const sum = (of: (part: Part) => number) => parts.reduce((total, part) => total + of(part), 0);
  const total = (field: keyof Load) => rounded(sum(({ load }) => load[field]));
  const rate = (field: keyof Load) => rounded(sum(({ load, ms }) => (1_000 * load[field]) / ms));
  const load = {
    requests: total("requests"),
    bytesIn: total("bytesIn"),
    bytesOut: total("bytesOut"),
    totalMs: total("totalMs"),
    maxMs: parts.reduce((most, { load }) => Math.max(most, load.maxMs), 0),
  };
  return {
    ...load,
    meanMs: rounded(byMeanMs(load)),
    requestsPerSecond: rate("requests"),
    bytesInPerSecond: Math.round(rate("bytesIn")),
    bytesOutPerSecond: Math.round(rate("bytesOut")),
  };
}

function rounded(number: number): number {
  return Number(number.toFixed(3));
}
