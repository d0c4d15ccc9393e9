/**
 * One run of a group. The group forms, clients work while faults are injected, and
 * then all faults heal. The group must then accept writes, converge, and still have every
 * acknowledged write.
 *
 * A run stops at the first violated invariant. It is a single synchronous call and is deterministic
 * for its seed.
 */

import { Archives } from "./archive/archives.ts";
import { withArchive } from "./archive/parameters.ts";
import { playCareless } from "./careless/play.ts";
import type { Clients } from "./clients.ts";
import { CollectionClients } from "./collections/clients.ts";
import { canDoWithout, connectToGroup } from "./connected/group.ts";
import { playLastingFaults } from "./connected/lasting-faults.ts";
import { playOutages } from "./downtime/rounds.ts";
import { chance, pick } from "./draw.ts";
import { drawCareless, drawParameters } from "./draw-parameters.ts";
import { drawFirstStart, interruptFirstStart } from "./faults/first-start.ts";
import { GroupFaults } from "./faults/group-faults.ts";
import { FirstStartVictims } from "./faults/group-victims.ts";
import { FlushClients } from "./flush-clients.ts";
import { playFlappingLink } from "./forwarded/flapping.ts";
import { FreshReads } from "./fresh-reads.ts";
import { FullMemory } from "./full-memory.ts";
import { FunctionClients } from "./function-clients.ts";
import { GroupClients } from "./group-clients.ts";
import { HotKeyClients } from "./hot-keys/clients.ts";
import { playLargeValue } from "./large-value.ts";
import { groupStageOf } from "./losses/group-stage.ts";
import { playLoss } from "./losses/random-loss.ts";
import { watchCommittedQuorums } from "./members/committed-quorums.ts";
import { concludeChanges, haveMembersChanged } from "./members/conclusion.ts";
import { makeMistake } from "./members/mistakes.ts";
import { returnAfterLoss } from "./members/return-after-loss.ts";
import type { Parameters } from "./parameters.ts";
import { staysPreferred, untilPreferredLeads } from "./priorities.ts";
import { Recovery } from "./recovery.ts";
import { judge, resultOf, type SimulatedRun } from "./result.ts";
import { restoreDisks } from "./rollback/restores.ts";
import { SCHEDULES, type ScheduleName } from "./schedules/schedules.ts";
import { Stage } from "./schedules/stage.ts";
import { TransactionClients } from "./transactions/clients.ts";
import { evictRecords } from "./transactions/eviction.ts";
import { cacheDecoding } from "./world/decoding-cache.ts";
import type { LateStage } from "./world/late-writer.ts";
import type { Member } from "./world/member.ts";
import { type Sabotage, World } from "./world/world.ts";

export interface RunOptions {
  readonly seed: number;
  /** Keep the trace lines for printing. */
  readonly keepsTrace?: boolean;
  readonly sabotage?: Sabotage;
  /** Start with this schedule, or with none, regardless of the seed. */
  readonly schedule?: ScheduleName | "none";
  /** Lets a careless operator take the place of the clients and the faults. */
  readonly careless?: boolean;
  /** Lets an archive follow the group. The run has no schedule, and its own epilogue. */
  readonly archives?: boolean;
  /** Leaves out the scenarios that follow the recovery, unless the schedule needs them. */
  readonly skipsEpilogue?: boolean;
  /** Overrides the parameters drawn from the seed. */
  readonly change?: Partial<Parameters>;
}

export interface RunResult extends SimulatedRun {
  readonly parameters: Parameters;
}

/** The time limit for the group to form once nothing interrupts it. */
const FORMING_MS = 30_000;
/** The time limit for all client requests to complete or time out. */
const ANSWERS_MS = 10_000;
/** How often limits and monotonic counters are checked. */
const CHECK_EVERY_MS = 100;

export function runSeed(options: RunOptions): RunResult {
  const { seed, keepsTrace = false, sabotage, schedule, change } = options;
  if (options.careless) return runCareless(seed, keepsTrace);
  const drawn = options.archives
    ? withArchive(drawParameters(seed, "none"))
    : drawParameters(seed, schedule);
  const plain =
    schedule === undefined ? { schedule: "none", membership: undefined, losesWrites: false } : {};
  const parameters: Parameters = change === undefined ? drawn : { ...drawn, ...plain, ...change };
  using _ = cacheDecoding(parameters.clients.valueLength);
  const world = new World({ parameters, keepsTrace, sabotage });
  const clients = new GroupClients(world);
  const faults = new GroupFaults(world, clients);
  const hotKeys = new HotKeyClients(world);
  using archives = parameters.archive && new Archives(world, parameters.archive);
  const playsEpilogue = !archives && (!options.skipsEpilogue || parameters.needsEpilogue === true);
  const undecided = simulate({ world, clients, hotKeys, faults, archives, playsEpilogue });
  const sums = { faults: faults.count, undecided, sharedBatches: hotKeys.sharedBatches };
  const changedGroups = Number(haveMembersChanged(world));
  const members = { changedGroups, ...world.admissions.sums };
  const result = resultOf(world, { ...members, ...sums, ...world.forwarded.sums });
  return { ...result, sums: { ...result.sums, ...archives?.sums }, parameters };
}

function runCareless(seed: number, keepsTrace: boolean): RunResult {
  const parameters = drawCareless(seed);
  const world = new World({ parameters, keepsTrace });
  const { acts, writes } = playCareless(world);
  const result = resultOf(world, { faults: acts, undecided: 0, sharedWrites: 0, probes: 0 });
  return {
    ...result,
    sums: { ...result.sums, operations: writes, acknowledged: writes },
    parameters,
  };
}

interface Parts {
  readonly world: World;
  readonly clients: Clients;
  readonly hotKeys: HotKeyClients;
  readonly faults: GroupFaults;
  readonly archives: Archives | undefined;
  readonly playsEpilogue: boolean;
}

/** Returns the number of histories that the checker could not decide. */
function simulate({ world, clients, hotKeys, faults, archives, playsEpilogue }: Parts): number {
  const { parameters, clock } = world;
  const recovery = new Recovery(world, clients);
  const transactions = new TransactionClients(world);
  const freshReads = new FreshReads(world);
  const collections = new CollectionClients(world);
  const fullMemory = new FullMemory(world);
  const flushes = new FlushClients(world, 1, (process) => process);
  const functions = new FunctionClients(world, 1, (process) => process);
  const connected = connectToGroup(world);
  startMembers(world, clients);
  if (!recovery.untilFormed(FORMING_MS)) {
    world.broken("formed", `the group did not form within ${FORMING_MS} ms`);
    return 0;
  }
  const stopLooking = clock.every(CHECK_EVERY_MS, () => look(world));
  if (parameters.schedule !== "none") {
    const { play } = SCHEDULES[parameters.schedule as ScheduleName];
    new Stage(world, { clients, transactions, connected }).play(play);
  }
  archives?.start();
  playLoss(groupStageOf(world, clients));
  // A schedule goes on until its bug has lost a write, so this check starts only now.
  watchCommittedQuorums(world);
  clients.start();
  transactions.start();
  freshReads.start();
  hotKeys.start();
  collections.start();
  world.forwarded.start();
  connected.start();
  fullMemory.start();
  functions.start();
  flushes.start();
  archives?.workload.start();
  faults.start();
  world.runUntil(() => false, parameters.faultsMs);
  clients.stop();
  transactions.stop();
  freshReads.stop();
  hotKeys.stop();
  collections.stop();
  world.forwarded.stop();
  connected.stop();
  functions.stop();
  flushes.stop();
  archives?.workload.stop();
  const stopReviving = faults.heal();
  world.bulk.heal();
  fullMemory.stop();
  world.runUntil(
    () => clients.inFlight + transactions.inFlight + hotKeys.inFlight === 0,
    ANSWERS_MS,
  );
  recovery.untilWritable();
  concludeChanges(world, { recovery, operators: faults.memberOperators });
  recovery.untilEqual();
  const recover = () => {
    recovery.untilWritable();
    recovery.untilEqual();
    untilPreferredLeads(world);
  };
  faults.completeUpgrades(recover, () => world.processes.map(({ node }) => node.featureLevel));
  untilPreferredLeads(world);
  recovery.staysSettled();
  untilPreferredLeads(world);
  staysPreferred(world);
  if (playsEpilogue) {
    playLastingFaults(world, {
      connected,
      canDoWithout: (member) => canDoWithout(world, member),
      recover,
    });
    playLargeValue(world, {
      clients,
      key: world.clientKeys[0] as string,
      groupOf: ({ process }) => process?.node.group,
      canDoWithout: (member) => canDoWithout(world, member),
      elect: ({ process }) => process && recovery.promote(process),
      recover,
    });
    playFlappingLink(world, recover);
    playOutages(world, { recovery, faults });
  }
  const values = recovery.readAll();
  fullMemory.conclude();
  functions.conclude();
  flushes.conclude();
  world.forwarded.conclude();
  const undecided = transactions.conclude() + hotKeys.conclude() + collections.conclude();
  evictRecords(world);
  stopLooking();
  const unjudged = judge(world, world.keys, values);
  stopReviving();
  if (playsEpilogue) playEnding(world, lateStageOf(world, recovery));
  world.bulk.conclude();
  archives?.playEnding(lateStageOf(world, recovery));
  return undecided + unjudged;
}

function playEnding(world: World, late: LateStage<Member>): void {
  if (world.parameters.membership?.endsWithReturn && returnAfterLoss(world, late)) return;
  restoreDisks(late);
  makeMistake(world, late);
}

function lateStageOf(world: World, recovery: Recovery): LateStage<Member> {
  const { parameters } = world;
  const sites = world.machines.filter(({ counts, retired }) => counts && !retired);
  return {
    world,
    sites,
    keyOf: (name) => name,
    running: ({ process }) => process && { ...process, group: process.node.group },
    nudge(random) {
      if (parameters.failoverMs === undefined) recovery.promote(pick(random, world.processes));
    },
    converge: () => recovery.untilEqual(),
  };
}

function startMembers(world: World, clients: Clients): void {
  const { machines, parameters } = world;
  const random = drawFirstStart(world);
  if (random === undefined) {
    for (const member of machines) member.start();
    return;
  }
  // In a larger group, more than W nodes could still be empty when a write is acknowledged.
  const isCovered = parameters.nodes <= 2 * parameters.writeQuorum + 1;
  const victims = new FirstStartVictims(world, random);
  victims.losesFounder = isCovered && chance(random, 0.4);
  const writes = isCovered && !victims.losesFounder;
  interruptFirstStart({ world, victims, machines, clients: writes ? clients : undefined }, random);
}

function look({ processes, bounds }: World): void {
  for (const { gate, name, service } of processes) {
    if (gate.running) {
      bounds.look(name, service.status());
    }
  }
}
