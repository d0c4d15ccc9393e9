/** One run, described so that another process can do it. */
import { type InjectedBug, injectBug } from "#core/contracts/injected-bug.ts";
import { FAULTS } from "../faults/names.ts";
import { FAULTS as CLUSTER_FAULTS } from "../partitioned/faults/names.ts";
import { runClusterSeed } from "../partitioned/run.ts";
import type { ClusterScheduleName } from "../partitioned/schedules/schedules.ts";
import type { SimulatedRun } from "../result.ts";
import { runSeed } from "../run.ts";
import { aloneRun } from "../schedules/play-alone.ts";
import type { ScheduleName } from "../schedules/schedules.ts";

export type Job = { readonly partitioned: boolean; readonly bug?: InjectedBug | undefined } & (
  | {
      readonly seed: number;
      readonly usesSchedules: boolean;
      readonly careless?: boolean;
      readonly archives?: boolean;
      /** Runs a group without a schedule and without checkpoints into files. */
      readonly rowsOnly?: boolean;
    }
  /** The only faults are those of this schedule. */
  | { readonly schedule: string; readonly skipsEpilogue: boolean }
);

/** The job's bug stays injected until the next job. */
export function runJob(job: Job, keepsTrace = false): SimulatedRun {
  injectBug(job.bug);
  if ("seed" in job) {
    const options = { seed: job.seed, keepsTrace };
    if (job.careless) return runSeed({ ...options, careless: true });
    if (job.archives) return runSeed({ ...options, archives: true });
    if (job.rowsOnly) return runSeed({ ...options, schedule: "none", change: { rowsOnly: true } });
    const run = job.partitioned ? runClusterSeed : runSeed;
    return run(job.usesSchedules ? options : { ...options, schedule: "none" });
  }
  const options = { keepsTrace, skipsEpilogue: job.skipsEpilogue };
  return job.partitioned
    ? runClusterSeed(aloneRun(job.schedule as ClusterScheduleName, CLUSTER_FAULTS, options))
    : runSeed(aloneRun(job.schedule as ScheduleName, FAULTS, options));
}
