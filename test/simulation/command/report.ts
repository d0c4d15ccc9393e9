/** Formats the output: totals over all runs, and the trace of a single run. */

import { RULES } from "../invariants/violation.ts";
import type { RunSums, SimulatedRun } from "../result.ts";
import { formatTrace } from "../trace-text.ts";

/** Without `--detail`, only this many lines from the end of a trace are printed. */
const LINES_MAX = 200;

export function formatSums(sums: RunSums | undefined): string {
  if (sums === undefined) return "nothing was simulated";
  const hours = sums.virtualMs / 3_600_000;
  const parts = [
    `${hours.toPrecision(3)} virtual hours`,
    `${count(sums.steps)} steps`,
    `${count(sums.faults)} faults`,
    `${count(sums.operations)} operations (${count(sums.acknowledged)} acknowledged, ` +
      `${count(sums.refused)} refused, ${count(sums.unknown)} unknown)`,
  ];
  if (sums.sharedBatches > 0) {
    parts.push(`${count(sums.sharedBatches)} shared batches`);
  }
  if (sums.sharedWrites > 0) {
    parts.push(`${count(sums.sharedWrites)} shared transactions with ${count(sums.probes)} probes`);
  }
  if (sums.changedGroups > 0) {
    parts.push(`${count(sums.changedGroups)} groups changed their members`);
    parts.push(`${count(sums.returns)} returns on old data`, `${count(sums.autoJoins)} auto-joins`);
  }
  if (sums.lossyElections > 0) {
    const midway = `${count(sums.lossyMidway)} in the middle of a catch-up`;
    parts.push(`${count(sums.lossyElections)} elections that may lose writes (${midway})`);
  }
  parts.push(
    `${count(sums.acceptedOffers)} accepted offers, ${count(sums.images)} images`,
    `${count(sums.files)} block files with ${count(sums.startsFromFile)} starts from one`,
    `${count(sums.begunCheckpoints)} checkpoints into files (${count(sums.adoptedCheckpoints)} ` +
      `adopted, ${count(sums.canceledCheckpoints)} canceled)`,
  );
  if (sums.archives > 0) parts.push(...archiveParts(sums));
  if (sums.undecided > 0) {
    parts.push(`${count(sums.undecided)} histories too complex to check`);
  }
  return parts.join(", ");
}

function archiveParts(sums: RunSums): string[] {
  return [
    `${count(sums.archives)} archives with ${count(sums.marks)} marks`,
    `${count(sums.bases)} bases (${count(sums.overlappingBases)} overlapping)`,
    `${count(sums.gaps)} gaps, ${count(sums.flushLines)} flush lines`,
    `${count(sums.archivedLosses)} losses of archived writes`,
    `${count(sums.restores)} restores (${count(sums.refusedRestores)} more refused)`,
    `${count(sums.undos)} undos (${count(sums.undoneKeys)} keys undone, ` +
      `${count(sums.skippedKeys)} skipped, ${count(sums.racedKeys)} of those written meanwhile)`,
  ];
}

/** The parameters, trace and verdict of one run. */
export function formatRun(result: SimulatedRun, options: { readonly detail: boolean }): string[] {
  const lines = formatTrace(result.lines, options.detail);
  const shown = options.detail ? lines : lines.slice(-LINES_MAX);
  const left = lines.length - shown.length;
  return [
    ...result.described,
    ...(left > 0 ? [`… ${left} earlier lines omitted; use --detail to print them all`] : []),
    ...shown,
    formatVerdict(result),
  ];
}

export function formatVerdict({ seed, violation, hash }: SimulatedRun): string {
  if (violation === undefined) {
    return `seed ${seed}: all invariants held (trace ${hash})`;
  }
  const { rule, message, atMs } = violation;
  return (
    `seed ${seed}, ${atMs.toFixed(3)} ms: violated the invariant "${RULES[rule]}"\n${message} ` +
    `(trace ${hash})`
  );
}

export function count(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}
