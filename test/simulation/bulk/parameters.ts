/** Lowers the thresholds of bulk transfer to the size of the simulated states. */
import type { Random } from "#base/random.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { chance, logUniform, pick } from "../draw.ts";
import type { RunParameters } from "../parameters.ts";
import type { LogPace } from "./log.ts";

/** The fractions of runs with offers. Those with a loss are mostly about the ordinary catch-up. */
const SHARES = { plain: 0.75, withLoss: 0.25 };
/** The fraction of them with room for two states, and small pages for an image to replace. */
const ROOMY = 0.7;
/** The fraction of the runs in which checkpoints go into block files. */
const WITH_CHECKPOINTS = 0.4;

export function withBulkTransfer<P extends RunParameters>(drawn: P): P {
  const random = createStream(drawn.seed, "bulk parameters");
  if (!chance(random, drawn.losesWrites ? SHARES.withLoss : SHARES.plain)) return drawn;
  const limits = { ...drawn.limits, bulkEntries: pick(random, [0, 0, 0, 1, 3]) };
  if (drawn.losesWrites || !chance(random, ROOMY)) return { ...drawn, limits };
  const { catchUpBytes = pick(random, [0, 100, 400]) } = limits;
  return { ...drawn, limits: { ...limits, catchUpBytes, catchUpFits: true } };
}

export function hasFileCheckpoints(seed: number): boolean {
  return chance(createStream(seed, "file checkpoints"), WITH_CHECKPOINTS);
}

/** The pace of one process's log. Undefined if the run writes only rows. */
export function drawLogPace(seed: number, random: Random): LogPace | undefined {
  if (!hasFileCheckpoints(seed)) return undefined;
  return {
    spanCommits: logUniform(random, 2, 60),
    stepBytesMax: Math.round(logUniform(random, 500, 50_000)),
    syncMs: logUniform(random, 0.1, 200),
    calmMs: logUniform(random, 100, 2_000),
    troubleShare: pick(random, [0, 0, 0.02]),
  };
}
