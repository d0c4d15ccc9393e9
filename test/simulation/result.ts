/** The result of a run, for groups and clusters alike, and the final checks on its history. */

import { checkLinearizable } from "#tools/lab/linearizability/check.ts";
import { type ArchiveSums, NO_ARCHIVE } from "./archive/sums.ts";
import type { BulkSums } from "./bulk/transfers.ts";
import type { CollectionWorld } from "./collections/sites.ts";
import { findLoss } from "./invariants/final-state.ts";
import type { Violation } from "./invariants/violation.ts";
import { formatParameters } from "./parameters.ts";
import type { SimulatedWorld } from "./world/simulated-world.ts";
import type { TraceLine } from "./world/trace.ts";

export interface SimulatedRun {
  readonly seed: number;
  /** The parameters, formatted for printing. */
  readonly described: readonly string[];
  /** Undefined if all invariants held. */
  readonly violation: Violation | undefined;
  /** Identical runs have the same hash. */
  readonly hash: string;
  readonly lines: readonly TraceLine[];
  readonly sums: RunSums;
}

/** The counters of a run, which can be added up over many runs. */
export interface RunSums extends BulkSums, ArchiveSums {
  steps: number;
  virtualMs: number;
  faults: number;
  operations: number;
  acknowledged: number;
  refused: number;
  unknown: number;
  /** Keys whose history the checker gave up on. */
  undecided: number;
  /** Batches that held the acknowledged writes of several requests. */
  sharedBatches: number;
  /** Forwarded transactions with the writes of several clients, and the probes for lost ones. */
  sharedWrites: number;
  probes: number;
  /** Runs that ended with other members than they began with. */
  changedGroups: number;
  /** Removed nodes that dropped their data to return, and nodes that were added by AUTO_JOIN. */
  returns: number;
  autoJoins: number;
  /** Elections that may have lost writes, and those of them in the middle of a catch-up. */
  lossyElections: number;
  lossyMidway: number;
}

/** The linearizability checker's step limit per key. */
const CHECK_STEPS_MAX = 300_000;

/** Builds the result of a finished run. */
export function resultOf(
  world: CollectionWorld,
  run: Pick<RunSums, "faults" | "undecided" | "sharedWrites" | "probes"> &
    Partial<Pick<RunSums, "sharedBatches" | "changedGroups" | "returns" | "autoJoins">>,
): SimulatedRun {
  const { faults, undecided, sharedWrites, probes, sharedBatches = 0, changedGroups = 0 } = run;
  const { parameters, violation, trace, log, clock, steps } = world;
  const count = (outcome: string) => {
    return log.operations.filter((each) => each.outcome === outcome).length;
  };
  return {
    seed: parameters.seed,
    described: formatParameters(parameters),
    violation,
    hash: trace.hash,
    lines: trace.lines,
    sums: {
      steps,
      virtualMs: clock.nowMs(),
      faults,
      operations: log.operations.length,
      acknowledged: count("ok"),
      refused: count("refused"),
      unknown: count("unknown"),
      undecided,
      sharedBatches,
      sharedWrites,
      probes,
      changedGroups,
      returns: run.returns ?? 0,
      autoJoins: run.autoJoins ?? 0,
      lossyElections: world.collections.loss.elections,
      lossyMidway: world.collections.loss.electionsMidway,
      ...world.bulk.sums,
      ...NO_ARCHIVE,
    },
  };
}

/**
 * Checks for lost acknowledged writes and checks the history for linearizability. `values` holds
 * the final value of each key. Returns 1 if the checker could not decide, and 0 otherwise.
 */
export function judge(
  world: SimulatedWorld,
  keys: readonly string[],
  values: ReadonlyMap<string, string | undefined>,
): number {
  if (world.violation !== undefined) {
    return 0;
  }
  for (const key of keys) {
    const loss = findLoss(key, values.get(key), world.log.operations);
    if (loss !== undefined) {
      world.broken("lost", `key ${key}: ${loss}`, key);
    }
  }
  const verdict = checkLinearizable(world.log.history(), { stepsMax: CHECK_STEPS_MAX });
  if (verdict.linearizable === false) {
    world.broken("linearizable", verdict.explanation, verdict.key);
  }
  return verdict.linearizable === undefined ? 1 : 0;
}
