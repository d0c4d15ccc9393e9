/** Draws the parameters of a run, including whether it starts with a scripted schedule. */
import { chance, createStream, pick } from "./draw.ts";
import { drawFreely, type Parameters, withMemberChanges } from "./parameters.ts";
import { SCHEDULES, type Schedule, type ScheduleName } from "./schedules/schedules.ts";

/** The fraction of runs that start with a scripted schedule. */
const SCHEDULED = 0.1;
/** The fraction of the other runs in which the members change. */
const CHANGING = 0.4;

/** A well-behaved group, so that a schedule sees only the faults that it injects itself. */
const FOR_SCHEDULES = {
  durable: true,
  failoverMs: undefined,
  oldProtocolNodes: 0,
  limits: {},
  replicationTimeoutMs: 2_000,
  linkQueueBytes: 16 * 1024 * 1024,
  pendingBytes: 64 * 1024 * 1024,
  minDelayMs: 0,
  maxDelayMs: 0,
  clockDrift: 0,
  network: { delayMs: 1, spread: 1, gridMs: 0, loss: 0, duplication: 0, reordering: 0 },
} as const satisfies Partial<Parameters>;

/** The parameters for this seed. If a schedule is given, the run starts with it. */
export function drawParameters(seed: number, requested?: ScheduleName): Parameters {
  const drawn = drawFreely(seed);
  const random = createStream(seed, "which schedule");
  if (requested === undefined && !chance(random, SCHEDULED)) {
    return chance(random, CHANGING) ? withMemberChanges(drawn, random) : drawn;
  }
  const schedule = requested ?? pick(random, Object.keys(SCHEDULES) as ScheduleName[]);
  const { needs }: Schedule = SCHEDULES[schedule];
  return { ...drawn, ...FOR_SCHEDULES, ...needs, schedule };
}
