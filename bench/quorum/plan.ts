/** Plans the runs. Their order is shuffled so that drift in machine speed favors no quorum. */
import type { Random } from "../../src/base/random.ts";
import { shuffled } from "../runner/shuffled.ts";
import type { Series, Setting } from "./results.ts";
import { meanLatencyMs } from "./theory.ts";

/** One run of writes. */
export interface WriteStep {
  readonly kind: "writes";
  readonly series: Series;
  readonly quorum: number;
  readonly repeat: number;
  readonly clients: number;
  readonly writes: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** Used only to estimate the remaining time. */
  readonly expectedMs: number;
}

/** One run of stale reads. */
export interface ReadStep {
  readonly kind: "reads";
  readonly quorum: number;
  readonly reads: number;
  /** Used only to estimate the remaining time. */
  readonly expectedMs: number;
}

export type Step = WriteStep | ReadStep;

/** Clients in the `few-clients` series. */
export const FEW_CLIENTS = 5;
/** The load at which kvnode is also compared with other systems. */
const NO_DELAY = { clients: 20, quorum: 3, repeats: 3 };
/** Roughly what the nodes and the load generator add to the simulated delay. */
const OVERHEAD_MS = 0.3;
const NO_DELAY_WRITES_PER_MS = 30;

/** All steps of the benchmark, in execution order. */
export function planSteps(setting: Setting, random: Random): Step[] {
  const { minDelayMs, maxDelayMs, clients, writes } = setting;
  const steps: Step[] = [];
  const writeStep = (
    step: Pick<WriteStep, "series" | "quorum" | "repeat" | "clients" | "writes">,
  ) => {
    const eachMs = meanLatencyMs(setting, step.quorum) + OVERHEAD_MS;
    const expectedMs = (step.writes * eachMs) / step.clients;
    return { kind: "writes" as const, minDelayMs, maxDelayMs, expectedMs, ...step };
  };
  // Each repeat is a shuffled block of all quorums, so that drift affects them equally.
  for (let repeat = 1; repeat <= setting.repeats; repeat++) {
    const block = setting.quorums.flatMap((quorum) => [
      writeStep({ series: "quorum", quorum, repeat, clients, writes }),
      writeStep({
        series: "few-clients",
        quorum,
        repeat,
        clients: FEW_CLIENTS,
        writes: Math.ceil(writes / 2),
      }),
    ]);
    steps.push(...shuffled(block, random));
  }
  steps.push(...planReads(setting, random));
  const quorum = Math.min(NO_DELAY.quorum, setting.followers);
  // Without the delay, a run needs more writes to last equally long.
  const noDelayWrites = writes * 10;
  for (let repeat = 1; repeat <= Math.min(NO_DELAY.repeats, setting.repeats); repeat++) {
    steps.push({
      kind: "writes",
      series: "no-delay",
      quorum,
      repeat,
      clients: NO_DELAY.clients,
      writes: noDelayWrites,
      minDelayMs: 0,
      maxDelayMs: 0,
      expectedMs: noDelayWrites / NO_DELAY_WRITES_PER_MS,
    });
  }
  return steps;
}

function planReads(setting: Setting, random: Random): ReadStep[] {
  const eachMs = setting.maxDelayMs * 2 + 2 * OVERHEAD_MS;
  const steps = setting.quorums.map((quorum) => ({
    kind: "reads" as const,
    quorum,
    reads: setting.staleReads,
    expectedMs: setting.staleReads * eachMs,
  }));
  return setting.staleReads === 0 || setting.followers === 0 ? [] : shuffled(steps, random);
}
