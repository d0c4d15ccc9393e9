/**
 * The faults for a cluster. Each function injects its fault and returns a function that ends it.
 */

import { shuffled } from "../../../simulation/draw.ts";
import { writeBallast } from "../ballast.ts";
import type { RestartableNode } from "../restartable-node.ts";
import type { Scenario } from "../tortured.ts";
import { describePlan, type Fault, isHarmless, type RoundPlan } from "./plan.ts";
import { clusterScenario, type End, type Injection } from "./round.ts";
import { type Fixture, RECOVERY_MS_MAX, type RoundContext } from "./round-context.ts";

const STOPPED_MS = 3_000;
const HEARTBEAT_TIMEOUT_MS = 1_000;
/** Long enough for the controller to detect a failure. */
const DETECTION_MS = 2_000;

export function scenarioOf(plan: RoundPlan): Scenario<Fixture> {
  const faults = plan.map((fault) => FAULTS[fault]);
  return clusterScenario({ description: describePlan(plan), harmless: isHarmless(plan), faults });
}

const FAULTS: Record<Fault, Injection> = {
  async "a worker is killed and returns at once"(context) {
    const victim = context.victim();
    await context.kill(victim);
    await context.moment(600);
    return () => victim.start();
  },

  async "a worker is killed and its partitions move"(context) {
    const victim = context.victim();
    await context.kill(victim);
    context.route.avoid(victim);
    if (!context.alone) {
      await context.moment(DETECTION_MS);
      return () => victim.start();
    }
    await context.writeAllKeys();
    await context.untilLeadsNothing(victim);
    return async () => {
      // The fault is over. The worker gets its partitions back through planned changes.
      await context.expectNoFailures();
      await context.startQuietly(victim);
    };
  },

  async "two workers are killed"(context) {
    const victims = [context.victim(), context.victim()];
    await Promise.all(victims.map((one) => context.kill(one)));
    await context.moment(DETECTION_MS);
    return async () => {
      for (const one of victims) {
        one.start();
        await context.moment(500);
      }
    };
  },

  async "the controller is killed"(context) {
    await killController(context);
    if (context.alone) await context.writeAllKeys();
    await context.moment(500);
    return () => context.nodes.controller.start();
  },

  async "the controller is killed, and then a worker"(context) {
    const victim = context.victim();
    await killController(context);
    await context.moment(300);
    await context.kill(victim);
    await context.moment(DETECTION_MS);
    return async () => {
      context.nodes.controller.start();
      // Usually the controller fails over before the worker returns.
      await context.moment(DETECTION_MS * 2);
      victim.start();
    };
  },

  async "a primary is paused for 3 s"(context) {
    return await stopPrimary(context, STOPPED_MS * (0.9 + context.fixture.random.next() * 0.2));
  },

  async "a primary is paused for about the heartbeat timeout"(context) {
    return await stopPrimary(
      context,
      HEARTBEAT_TIMEOUT_MS * (0.7 + context.fixture.random.next() * 0.6),
    );
  },

  async "a worker is cut off from the controller"(context) {
    const victim = context.victim();
    const gate = context.nodes.gateOf(victim);
    context.fixture.tally.cuts += 1;
    gate.shut();
    // The worker continues as before, until a primary of a newer generation fences it.
    await context.moment(DETECTION_MS * 2);
    if (context.alone) await context.writeAllKeys();
    const asked = context.ask(victim);
    return async () => {
      gate.open();
      await asked;
    };
  },

  async "a worker loses its directory"(context) {
    const victim = context.victim();
    await context.kill(victim);
    victim.loseDisk();
    context.fixture.tally.lostDirectories += 1;
    await context.moment(DETECTION_MS);
    return () => victim.start();
  },

  async "a disk is full"(context) {
    const { fillable, tally } = context.fixture;
    if (fillable === undefined) return () => {};
    const { worker, disk } = fillable;
    context.victim([worker]);
    context.nodes.logs.mayExit = worker.id;
    disk.fill();
    tally.fullDisks += 1;
    await context.moment(DETECTION_MS);
    return () => disk.free();
  },

  async "a power cut"(context) {
    const victims = await powerCut(context);
    return () => startInAnyOrder(context, victims);
  },

  async "a power cut, and the controller restarts last"(context) {
    const victims = await powerCut(context);
    return async () => {
      for (const one of victims) one.start();
      // The workers continue with their last assignments.
      await context.writeAllKeys();
      context.nodes.controller.start();
    };
  },

  async "the controller is paused for 3 s"(context) {
    const { controller } = context.nodes;
    context.fixture.tally.controllerStops += 1;
    controller.pause();
    await Bun.sleep(STOPPED_MS);
    return () => controller.resume();
  },

  async "all nodes are shut down"(context) {
    const workers = context.nodes.workers.filter(({ running }) => running);
    const { ledger, tally } = context.fixture;
    tally.leaves += workers.length;
    await writeBallast(context.victim(), ledger, `image${tally.leaves}`);
    await Promise.all([...workers, context.nodes.controller].map((node) => context.stop(node)));
    return async () => {
      await startInAnyOrder(context, workers);
      for (const one of workers) if (await one.usedImage(RECOVERY_MS_MAX)) tally.imageStarts += 1;
    };
  },

  async "a worker is shut down"(context) {
    const victim = context.victim(context.nodes.regular);
    await context.leave(victim);
    if (context.alone) await context.writeAllKeys();
    else await context.moment(DETECTION_MS);
    return () => context.startQuietly(victim);
  },

  async "a worker is drained, then the drain is canceled"(context) {
    const victim = context.victim(context.nodes.regular);
    const { nodes, fixture } = context;
    await nodes.drain(victim);
    fixture.tally.drains += 1;
    if (context.alone && fixture.random.next() < 0.5) await context.untilEmpty(victim);
    else await context.moment(DETECTION_MS);
    return async () => {
      await context.untilHeartbeat(victim);
      await nodes.drain(victim, true);
    };
  },

  async "a fifth worker joins or leaves"(context) {
    return await (context.nodes.fifth.running ? fifthLeaves(context) : fifthComes(context));
  },
};

/** Pauses a worker with SIGSTOP. It must not serve stale reads right after it resumes. */
async function stopPrimary(context: RoundContext, durationMs: number): Promise<End> {
  const victim = context.victim();
  context.fixture.tally.stops += 1;
  victim.pause();
  context.route.avoid(victim);
  await Bun.sleep(durationMs);
  // These reads are sent during the pause and served when the worker resumes.
  const early = context.ask(victim);
  return async () => {
    victim.resume();
    context.route.restore(victim);
    await Promise.all([early, context.ask(victim)]);
  };
}

async function fifthComes(context: RoundContext): Promise<End> {
  const { fixture, nodes } = context;
  context.victim([nodes.fifth], true);
  fixture.tally.joins += 1;
  const started = context.startQuietly(nodes.fifth);
  fixture.present.add(nodes.fifth);
  await context.moment(DETECTION_MS);
  return async () => {
    await context.untilHeartbeat(nodes.fifth);
    // The worker may still be marked as draining from when it last left.
    await nodes.drain(nodes.fifth, true);
    await started;
  };
}

async function fifthLeaves(context: RoundContext): Promise<End> {
  const { fixture, nodes } = context;
  context.victim([nodes.fifth]);
  // An undrained worker may leave with the only up-to-date replicas, so no other fault may occur.
  if (!context.alone || fixture.random.next() < 0.7) {
    await nodes.drain(nodes.fifth);
    fixture.tally.drains += 1;
    await context.untilEmpty(nodes.fifth);
  }
  await context.leave(nodes.fifth);
  fixture.present.delete(nodes.fifth);
  return () => {};
}

async function killController({ fixture, nodes }: RoundContext): Promise<void> {
  fixture.tally.controllerKills += 1;
  await nodes.controller.kill();
}

/** Kills all nodes at once and returns the workers that were running. */
async function powerCut({ fixture, nodes }: RoundContext): Promise<readonly RestartableNode[]> {
  const victims = nodes.workers.filter(({ running }) => running);
  fixture.tally.powerCuts += 1;
  await Promise.all([...victims, nodes.controller].map((node) => node.kill()));
  return victims;
}

/** Starts these workers and the controller in random order. */
async function startInAnyOrder(
  context: RoundContext,
  workers: readonly RestartableNode[],
): Promise<void> {
  for (const node of shuffled(context.fixture.random, [...workers, context.nodes.controller])) {
    node.start();
    await context.moment(300);
  }
}
