/** Runs the planned steps against a cluster. */
import { createSeededRandom } from "../../test/support/seeded-random.ts";
import type { Lab } from "../cluster/lab.ts";
import type { Bench } from "../runner/bench.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { Mutable } from "../runner/benchmark.ts";
import { count } from "../runner/words.ts";
import { measureLag } from "./consistency.ts";
import { milliseconds } from "./format.ts";
import { planSteps, type ReadStep, type Step, type WriteStep } from "./plan.ts";
import type { Results, Setting } from "./results.ts";
import { runStaleReads } from "./stale-run.ts";
import { type RunOptions, runWrites, toRun } from "./write-run.ts";

/** The JIT compiler needs tens of thousands of writes to optimize a node fully. */
const WARM_UP = { writesMax: 100_000, clients: 20 };

/** Appends each step to `results`, then compares all nodes. Stops early on Ctrl-C. */
export async function analyze(lab: Lab, results: Mutable<Results>, bench: Bench): Promise<void> {
  const { setting } = results;
  const { signal } = bench;
  const random = createSeededRandom(setting.seed);
  const steps = planSteps(setting, random);
  const progress = bench.follow(steps);
  const load = { leader: lab.leader, keys: setting.keys, random, signal };

  const writes = async (step: WriteStep) => {
    const record = await runWrites(step, { ...load, onProgress: (done) => progress.update(done) });
    // An interrupted run has fewer writes than the others, so it is not comparable.
    if (signal.aborted && record.requests < step.writes) return;
    // This comes before any other work, while the last writes may still be replicating.
    const lag = step.series === "quorum" ? await measureLag(lab) : undefined;
    const run = toRun(step, record, { lag, equal: await lab.waitUntilEqual() });
    results.runs.push(run);
    const failed = run.failures === 0 ? "" : `, ${count(run.failures)} failed`;
    const rate = `${count(run.throughputPerSecond)} writes/s`;
    const mean = run.success === 0 ? "" : `mean ${milliseconds(run.statistics.mean)}, `;
    progress.finish(`${mean}${rate}${failed}`);
  };
  const reads = async ({ quorum, reads: wanted }: ReadStep) => {
    const found = await runStaleReads({
      ...load,
      followers: lab.followers,
      quorum,
      reads: wanted,
      maxDelayMs: setting.maxDelayMs,
      onProgress: (done) => progress.update(done),
    });
    if (found.length === 0 && !signal.aborted) {
      throw new BenchError(
        `Could not measure stale reads at quorum ${quorum}, because every write or read failed. ` +
          "Check the cluster, or skip this step with --stale-reads 0.",
      );
    }
    results.staleReads.push(...found);
    const stale = found.filter((read) => read.stale).length;
    progress.finish(`${count(stale)} of ${count(found.length)} reads stale`);
  };

  await warmUp(lab, setting, load);
  for (const step of steps) {
    if (signal.aborted) return;
    const { quorum: writeQuorum, expectedMs } = step;
    const { minDelayMs, maxDelayMs } = step.kind === "writes" ? step : setting;
    await lab.configure({ writeQuorum, minDelayMs, maxDelayMs });
    const total = step.kind === "writes" ? step.writes : step.reads;
    progress.start({ label: labelOf(step, setting), total, expectedMs });
    await (step.kind === "writes" ? writes(step) : reads(step));
  }
  if (signal.aborted) return;
  await lab.waitUntilEqual();
  results.consistency = await lab.compare();
}

/** Sends unmeasured writes to warm up the nodes and the load generator. */
async function warmUp(
  lab: Lab,
  { minDelayMs, maxDelayMs, quorums, writes }: Setting,
  load: Omit<RunOptions, "onProgress">,
): Promise<void> {
  await lab.configure({ writeQuorum: Math.max(...quorums), minDelayMs, maxDelayMs });
  const { clients, writesMax } = WARM_UP;
  await runWrites(
    { clients, writes: Math.min(writes * 10, writesMax) },
    { ...load, onProgress() {} },
  );
  await lab.waitUntilEqual();
}

function labelOf(step: Step, setting: Setting): string {
  const { quorum } = step;
  if (step.kind === "reads") return `quorum ${quorum}, stale reads`;
  if (step.series === "no-delay") return `quorum ${quorum}, no delay, run ${step.repeat}`;
  return `quorum ${quorum}, ${step.clients} clients, run ${step.repeat} of ${setting.repeats}`;
}
