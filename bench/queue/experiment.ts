/** Kills a store's leader repeatedly under BullMQ's load, and counts what became of the jobs. */
import type { Random } from "../../src/base/random.ts";
import { Application, type JobRecord } from "./application.ts";
import type { Store } from "./store.ts";

export interface Plan {
  readonly kills: number;
  /** Jobs per second. */
  readonly rate: number;
  /** The load runs on a healthy store for one to two times this long before each kill. */
  readonly steadyMs: number;
  /** How long a job belongs to a worker that does not renew its lock. */
  readonly lockMs: number;
  readonly random: Random;
  readonly onRecovery?: () => void;
}

/** The jobs that were sent from the recovery after one kill to the recovery after the next. */
export interface Round {
  readonly accepted: number;
  /** `add` threw an error, so the application knows that the job may not exist. */
  readonly rejected: number;
  /** Accepted, but never started by a worker. */
  readonly lost: number;
  /** The lost jobs that were added with a delay. */
  readonly lostDelayed: number;
  /** Started more than once. */
  readonly repeated: number;
  /** The longest time after the kill in which no job was accepted. */
  readonly noAcceptMs: number;
  /** The longest time after the kill in which no job started. */
  readonly noRunMs: number;
}

export async function runExperiment(store: Store, plan: Plan) {
  const { steadyMs, random } = plan;
  await using application = new Application(store.connection, plan.lockMs);
  await application.start(plan.rate);
  await application.untilServing();
  await Bun.sleep(steadyMs);
  const kills: Kill[] = [];
  while (kills.length < plan.kills) {
    // The random part keeps the kills out of step with the heartbeats.
    await Bun.sleep(steadyMs * (1 + random.next()));
    const at = await store.failOver();
    await application.untilServing();
    kills.push({ at, recoveredAt: performance.now() });
    plan.onRecovery?.();
  }
  await application.drain();
  return { rounds: toRounds(application.jobs, kills), errors: application.errors };
}

export interface Kill {
  readonly at: number;
  /** When all nodes were back and the workers had caught up. */
  readonly recoveredAt: number;
}

export function toRounds(jobs: readonly JobRecord[], kills: readonly Kill[]): Round[] {
  const accepts = Float64Array.from(jobs.flatMap(({ acceptedAt }) => acceptedAt ?? [])).sort();
  const runs = Float64Array.from(jobs.flatMap(({ ranAt }) => ranAt)).sort();
  return kills.map((kill, index) => {
    const from = kills[index - 1]?.recoveredAt ?? Number.NEGATIVE_INFINITY;
    const own = jobs.filter(({ sentAt }) => sentAt > from && sentAt <= kill.recoveredAt);
    const accepted = own.filter(({ acceptedAt }) => acceptedAt !== undefined);
    const lost = accepted.filter(({ ranAt }) => ranAt.length === 0);
    return {
      accepted: accepted.length,
      rejected: own.length - accepted.length,
      lost: lost.length,
      lostDelayed: lost.filter(({ delayed }) => delayed).length,
      repeated: own.filter(({ ranAt }) => ranAt.length > 1).length,
      noAcceptMs: longestGap(accepts, kill),
      noRunMs: longestGap(runs, kill),
    };
  });
}

/** Replies that were under way at the kill still arrive, so the first gap is not the outage. */
function longestGap(times: Float64Array, { at, recoveredAt }: Kill): number {
  const all = [at, ...times.filter((time) => time > at && time < recoveredAt), recoveredAt];
  return Math.round(all.reduce((most, time, i) => Math.max(most, time - (all[i - 1] ?? at)), 0));
}
