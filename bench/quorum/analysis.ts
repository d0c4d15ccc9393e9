/** Runs the planned steps against a cluster. */
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import type { Lab } from "../cluster/lab.ts";
import type { Bench } from "../runner/bench.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { Mutable } from "../runner/benchmark.ts";
import { count, describeDelay, plural } from "../runner/words.ts";
import { measureLag } from "./consistency.ts";
import { milliseconds } from "./format.ts";
import { planSteps, type ReadStep, type Step, type WriteStep } from "./plan.ts";
import type { Results, Setting } from "./results.ts";
import { runStaleReads } from "./stale-run.ts";
import { runWrites, toRun } from "./write-run.ts";

/** Appends each step to `results`, then compares all nodes. Stops early on Ctrl-C. */
export async function analyze(lab: Lab, results: Mutable<Results>, bench: Bench): Promise<void> {
  const { setting } = results;
  const { signal } = bench;
  const random = createSeededRandom(setting.seed);
  // The time limit counts from the start of the process, so it includes starting the nodes.
  const steps = planSteps(setting, random, process.uptime);
  const counted = Number.isFinite(setting.seconds) ? undefined : [...steps];
  const progress = bench.follow(counted ?? { seconds: setting.seconds });
  const load = { leader: lab.leader, keys: setting.keys, random, signal };

  const writes = async (step: WriteStep) => {
    const record = await runWrites(step, { ...load, onProgress: (done) => progress.update(done) });
    // An interrupted run has fewer writes than the others, so it is not comparable.
    if (signal.aborted && record.requests < step.writes) return;
    const { series } = step;
    if (series === "warm-up") {
      await lab.waitUntilEqual();
      return progress.finish(plural(record.requests, "write"));
    }
    // This comes before any other work, while the last writes may still be replicating.
    const lag = series === "quorum" || series === "long-delay" ? await measureLag(lab) : undefined;
    const run = toRun(step, record, { series, lag, equal: await lab.waitUntilEqual() });
    results.runs.push(run);
    const failed = run.failures === 0 ? "" : `, ${count(run.failures)} failed`;
    const rate = `${count(run.throughputPerSecond)} writes/s`;
    const mean = run.success === 0 ? "" : `mean ${milliseconds(run.statistics.mean)}, `;
    progress.finish(`${mean}${rate}${failed}`);
  };
  const reads = async ({ quorum, reads: wanted, seconds }: ReadStep) => {
    const found = await runStaleReads({
      ...load,
      followers: lab.followers,
      quorum,
      reads: wanted,
      seconds,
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

  for (const step of counted ?? steps) {
    if (signal.aborted) return;
    const { quorum: writeQuorum, minDelayMs, maxDelayMs, expectedMs } = step;
    await lab.configure({ writeQuorum, minDelayMs, maxDelayMs });
    const total = step.kind === "writes" ? step.writes : step.reads;
    progress.start({ label: labelOf(step, setting), total, expectedMs });
    await (step.kind === "writes" ? writes(step) : reads(step));
  }
  if (signal.aborted) return;
  await lab.waitUntilEqual();
  results.consistency = await lab.compare();
}

function labelOf(step: Step, setting: Setting): string {
  const { quorum } = step;
  if (step.kind === "reads") return `quorum ${quorum}, stale reads`;
  if (step.series === "warm-up") return "warm-up";
  if (step.series === "long-delay") {
    return `quorum ${quorum}, delay ${describeDelay(step)}, run ${step.repeat}`;
  }
  if (step.series === "no-delay") return `quorum ${quorum}, no delay, run ${step.repeat}`;
  const of = Number.isFinite(setting.seconds) ? "" : ` of ${setting.repeats}`;
  return `quorum ${quorum}, ${step.clients} clients, run ${step.repeat}${of}`;
}
