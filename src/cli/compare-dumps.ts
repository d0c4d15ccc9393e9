/** Compares the /dump responses of two nodes, key by key. */

export interface DumpedValue {
  readonly value: unknown;
  readonly version: number;
}

/** A node's /dump response, which has every live key. */
export type Dump = Readonly<Record<string, DumpedValue>>;

/** A key whose value or version differs between the two nodes. */
export interface StaleKey {
  readonly key: string;
  readonly expected: DumpedValue;
  readonly found: DumpedValue;
}

export interface Differences {
  /** Keys that only the reference has. */
  readonly missing: readonly string[];
  /** Keys that only the other node has. */
  readonly extra: readonly string[];
  /** Keys that both have, with a different value or version. */
  readonly stale: readonly StaleKey[];
}

/** Returns how `other` differs from `reference`. Each list is sorted by key. */
export function compareDumps(reference: Dump, other: Dump): Differences {
  const missing: string[] = [];
  const stale: StaleKey[] = [];
  for (const [key, expected] of Object.entries(reference)) {
    const found = Object.hasOwn(other, key) ? other[key] : undefined;
    if (found === undefined) missing.push(key);
    else if (!sameValue(expected, found)) stale.push({ key, expected, found });
  }
  const extra = Object.keys(other).filter((key) => !Object.hasOwn(reference, key));
  return {
    missing: missing.sort(),
    extra: extra.sort(),
    stale: stale.sort((a, b) => (a.key < b.key ? -1 : 1)),
  };
}

/** Returns the total number of keys that differ. */
export function countDifferences({ missing, extra, stale }: Differences): number {
  return missing.length + extra.length + stale.length;
}

function sameValue(a: DumpedValue, b: DumpedValue): boolean {
  return a.version === b.version && JSON.stringify(a.value) === JSON.stringify(b.value);
}
