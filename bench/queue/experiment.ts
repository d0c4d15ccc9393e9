/** Kills and freezes a store's leader while queues run, and counts what became of their jobs. */
import type { Random } from "#base/random.ts";
import { longestGapMs } from "../partitioned/failover.ts";
import { Application, type Library } from "./application.ts";
import type { Fault, Store } from "./store.ts";

export interface Plan {
  readonly libraries: readonly Library[];
  readonly faults: readonly Fault[];
  /** Jobs per second for each library. */
  readonly rate: number;
  readonly random: Random;
  readonly onRecovery?: (fault: Fault) => void;
}

/** The load runs on a healthy store for one to two times this long before each fault. */
export const STEADY_MS = 1_000;
/** The load continues for at least this long after a fault. */
const AFTER_MS = 6_000;

export interface Failover {
  readonly fault: Fault;
  readonly at: number;
  /** When all nodes were back and the workers had caught up. */
  readonly recoveredAt: number;
}

export type Observed = Pick<Application, "title" | "jobs" | "errors" | "exits">;
export type Round = ReturnType<typeof toRounds>[number];

export async function runExperiment(store: Store, plan: Plan) {
  using stack = new DisposableStack();
  const applications = plan.libraries.map((library) =>
    stack.use(new Application(library, store.endpoint)),
  );
  const all = (step: (each: Application) => unknown) => Promise.all(applications.map(step));
  await all((each) => each.flush());
  const failovers: Failover[] = [];
  for (const fault of plan.faults) {
    await store.prepare();
    const load = setInterval(() => all((each) => each.add()), 1000 / plan.rate);
    stack.defer(() => clearInterval(load));
    await all((each) => each.untilServing());
    // The random part keeps the faults out of step with the heartbeats and the jobs.
    await Bun.sleep(STEADY_MS * (1 + plan.random.next()));
    const [at] = await Promise.all([store.failOver(fault), Bun.sleep(AFTER_MS)]);
    await all((each) => each.untilServing());
    clearInterval(load);
    await all((each) => each.flush());
    failovers.push({ fault, at, recoveredAt: performance.now() });
    plan.onRecovery?.(fault);
  }
  await all((each) => each.finish());
  return { failovers, applications };
}

/** A round lasts from the recovery after one fault to the recovery after the next. */
export function toRounds({ jobs, errors, exits }: Observed, failovers: readonly Failover[]) {
  const runs = jobs.flatMap(({ ranAt }) => ranAt).sort((a, b) => a - b);
  const accepts = jobs.flatMap(({ acceptedAt }) => acceptedAt ?? []);
  return failovers.map(({ fault, at, recoveredAt }, index) => {
    const from = failovers[index - 1]?.recoveredAt ?? -Infinity;
    const until = index === failovers.length - 1 ? Infinity : recoveredAt;
    const isOwn = (time: number) => time > from && time <= until;
    const own = jobs.filter(({ sentAt }) => isOwn(sentAt));
    const accepted = own.filter(({ acceptedAt }) => acceptedAt !== undefined);
    // After its last job, a library is idle while the others catch up.
    const pauseMs = (times: readonly number[]) => {
      const last = times.findLast((time) => time <= recoveredAt) ?? recoveredAt;
      return Math.round(longestGapMs(times, at, last));
    };
    return {
      fault,
      accepted: accepted.length,
      rejected: own.length - accepted.length,
      lost: accepted.filter(({ ranAt }) => ranAt.length === 0).length,
      repeated: own.filter(({ ranAt }) => ranAt.length > 1).length,
      errors: errors.filter((error) => isOwn(error.at)).length,
      exits: exits.filter(isOwn).length,
      noAcceptMs: pauseMs(accepts),
      noRunMs: pauseMs(runs),
    };
  });
}
