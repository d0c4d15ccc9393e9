/** Draws the parameters of a run, including whether it starts with a scripted schedule. */
import { createStream } from "#playground/simulation/draw.ts";
import { withBulkTransfer } from "./bulk/parameters.ts";
import { between, chance, pick } from "./draw.ts";
import { drawLoss, withLoss } from "./losses/parameters.ts";
import { drawFreely, type Parameters, scheduleOf, withMemberChanges } from "./parameters.ts";
import { drawPriorities } from "./priorities.ts";
import { SCHEDULES, type Schedule, type ScheduleName } from "./schedules/schedules.ts";
import { drawOldSlots } from "./upgrades.ts";

/** The fraction of the runs without a schedule in which the members change. */
const CHANGING = 0.4;
/** The fraction of the remaining runs that begin with a loss. */
const LOSING = 0.3;

/** A well-behaved group, so that a schedule sees only the faults that it injects itself. */
const FOR_SCHEDULES = {
  durable: true,
  failoverMs: undefined,
  oldSlots: [],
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
    const changes = chance(random, CHANGING);
    const varied = changes ? withMemberChanges(drawn, random) : mayLoseWrites(drawn);
    return withBulkTransfer({ ...varied, priorities: drawPriorities(varied) });
  }
  const { needs }: Schedule = SCHEDULES[schedule];
  return { ...drawn, ...FOR_SCHEDULES, ...needs, schedule };
}

/** The parameters of a run with a careless operator, who has five machines. */
export function drawCareless(seed: number): Parameters {
  const random = createStream(seed, "careless parameters");
  const drawn = withBulkTransfer(drawFreely(seed));
  const failoverMs = chance(random, 0.85) ? pick(random, [1_500, 2_000, 3_000]) : undefined;
  return {
    ...drawn,
    ...FOR_SCHEDULES,
    schedule: "none",
    network: { ...drawn.network, loss: 0, duplication: 0, reordering: 0 },
    limits: drawn.limits,
    failoverMs,
    nodes: 5,
    membership: { spares: 0, defaultQuorum: true },
    careless: { autoJoin: failoverMs !== undefined && chance(random, 0.6) },
  };
}

/** Whether operators both remove and add members that have disks, in a run without a schedule. */
export function hasReturns(seed: number): boolean {
  const { membership, durable, rates } = drawParameters(seed, "none");
  const adds = rates.addMember + rates.addReadOnly > 0;
  const changes = rates.replaceMember > 0 || (adds && rates.removeMember > 0);
  return membership !== undefined && durable && changes;
}

/** In a run with a loss, the group must be able to commit without one of its followers. */
function mayLoseWrites(drawn: Parameters): Parameters {
  const random = drawLoss(drawn.seed, LOSING);
  if (random === undefined) return drawn;
  const nodes = pick(random, [2, 3, 3, 3, 4, 5]);
  const writeQuorum = between(random, 0, nodes - 2);
  const oldSlots = drawOldSlots(drawn.seed, nodes);
  return withLoss({ ...drawn, nodes, writeQuorum, oldSlots }, random);
}
