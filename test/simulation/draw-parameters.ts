/** Draws the parameters of a run, including whether it starts with a scripted schedule. */
import { chance, createStream } from "../../src/simulation/draw.ts";
import { drawFreely, type Parameters, scheduleOf, withMemberChanges } from "./parameters.ts";
import { SCHEDULES, type Schedule, type ScheduleName } from "./schedules/schedules.ts";

/** The fraction of the runs without a schedule in which the members change. */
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
export function drawParameters(seed: number, requested?: ScheduleName | "none"): Parameters {
  const drawn = drawFreely(seed);
  const schedule = requested ?? scheduleOf(seed, SCHEDULES);
  if (schedule === undefined || schedule === "none") {
    const random = createStream(seed, "changing members");
    return chance(random, CHANGING) ? withMemberChanges(drawn, random) : drawn;
  }
  const { needs }: Schedule = SCHEDULES[schedule];
  return { ...drawn, ...FOR_SCHEDULES, ...needs, schedule };
}
