/**
 * Checks that a history's reads are current. Such a read may return a write that is never
 * acknowledged, so the history need not be linearizable.
 */
import { describe, endOf, type Operation } from "#tools/lab/linearizability/history.ts";

/** Describes each read that has missed a write or delete acknowledged before the read began. */
export function findStaleReads(history: readonly Operation[]): string[] {
  return [...Map.groupBy(history, ({ key }) => key).values()].flatMap(findOnOneKey);
}

function findOnOneKey(operations: readonly Operation[]): string[] {
  const changes = operations.filter(
    ({ kind, outcome }) => kind !== "read" && outcome !== "refused",
  );
  const byValue = Map.groupBy(changes, ({ value }) => value);
  const reads = operations.filter(({ kind, outcome }) => kind === "read" && outcome === "ok");
  return reads.flatMap((read) => {
    const earlier = changes.filter((change) => endOf(change) < read.invokedAtMs);
    if (earlier.length === 0 && read.value === undefined) return [];
    // A change that had ended before one of these began was overwritten when the read began.
    const overwrittenMs = earlier.reduce((ms, one) => Math.max(ms, one.invokedAtMs), -Infinity);
    const explains = (change: Operation) =>
      change.invokedAtMs <= endOf(read) && endOf(change) >= overwrittenMs;
    return byValue.get(read.value)?.some(explains) ? [] : [`${read.key}: ${describe(read)}`];
  });
}
