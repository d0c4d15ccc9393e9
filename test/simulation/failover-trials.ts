/** Measures how long a fault leaves a group without a leader, and how many elections it causes. */
import type { Random } from "#base/random.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { connectToGroup } from "./connected/group.ts";
import { drawParameters } from "./draw-parameters.ts";
import { GroupClients } from "./group-clients.ts";
import { Recovery } from "./recovery.ts";
import { Stage } from "./schedules/stage.ts";
import { TransactionClients } from "./transactions/clients.ts";
import { World } from "./world/world.ts";

export const FAILOVER_MS = 3_000;
const WAIT_MS_MAX = 30_000;

/** A group that has formed, with node 0 as its leader. */
export class Trial extends Stage {
  /** The longest time that `untilWritable` has waited. */
  pauseMs = 0;
  /** The epochs in which votes were requested, successfully or not. */
  readonly elections = new Set<number>();
  readonly random: Random;

  constructor(seed: number, nodes: number) {
    const group = { nodes, writeQuorum: Math.floor(nodes / 2), failoverMs: FAILOVER_MS };
    // A schedule's parameters have a healthy network and disks.
    const parameters = { ...drawParameters(seed, "own-promise-alone"), ...group };
    const world = new World({ parameters, keepsTrace: false });
    const clients = new GroupClients(world);
    const transactions = new TransactionClients(world);
    super(world, { clients, transactions, connected: connectToGroup(world) });
    this.random = createStream(seed, "trial");
    for (const machine of world.machines) {
      machine.start();
      // Real nodes do not tick at the same moment.
      this.pass(this.random.next() * 200);
    }
    new Recovery(world, clients).untilFormed(WAIT_MS_MAX);
    this.pass(1_000 + this.random.next() * 500);
    this.untilWritable();
    world.listeners.push((message) => {
      if (message.type === "requestVote") this.elections.add(message.epoch);
    });
  }

  get leader(): number {
    return this.world.leader?.slot ?? 0;
  }

  untilWritable(): void {
    const { world } = this;
    const startMs = world.clock.nowMs();
    const isOpen = () =>
      world.processes.some(({ gate, node: { group } }) => {
        return gate.running && group.leader !== undefined && group.leader.refusal === undefined;
      });
    world.runUntil(isOpen, WAIT_MS_MAX);
    this.until("a write succeeds", this.ask(this.leader, "write", "k0"));
    this.pauseMs = Math.max(this.pauseMs, world.clock.nowMs() - startMs);
  }
}

export const CRASHES = {
  "a crash"(trial) {
    trial.kill(0);
    trial.untilWritable();
  },
  "a crash that the other followers notice late"(trial) {
    const others = trial.world.machines.slice(2).map(({ slot }) => slot);
    trial.world.clock.after(60, trial.cut([0], others));
    trial.kill(0);
    trial.untilWritable();
  },
  "crashes in a row"(trial) {
    for (let round = 0; round < 3; round++) {
      const { leader } = trial;
      trial.kill(leader);
      trial.untilWritable();
      trial.start(leader);
      trial.pass(trial.random.next() * 300);
    }
  },
  "a crash of the leader and then of the candidate"(trial) {
    trial.onceSent("vote", 2, 1, () => {
      trial.world.clock.endOfTurn(() => {
        trial.kill(1);
        if (trial.world.machines.length === 3) trial.start(0);
      });
    });
    trial.kill(0);
    trial.untilWritable();
  },
  "a crash while the only other voters back off"(trial) {
    for (const { slot } of trial.world.machines.slice(1)) {
      trial.promote(slot);
      trial.pass(200);
    }
    trial.kill(trial.leader);
    trial.untilWritable();
  },
} satisfies Faults;

export const SILENCES = {
  "a frozen leader"(trial) {
    trial.at(0).process?.gate.stop();
    trial.untilWritable();
  },
  "a leader whose machine vanishes"(trial) {
    trial.at(0).kill("machine");
    trial.untilWritable();
  },
} satisfies Faults;

export const HARMLESS = {
  "one broken link"(trial) {
    trial.breakLink(0, 1);
    trial.cut([0], [1]);
    trial.pass(2 * FAILOVER_MS);
  },
  "flapping links"(trial) {
    for (let round = 0; round < 20; round++) {
      trial.world.network.breakLinks(() => true, 100);
      trial.pass(trial.random.next() * 600);
    }
  },
  "a leader that stalls for almost the timeout": (trial) => stall(trial, FAILOVER_MS - 100),
} satisfies Faults;

/** Node 1 loses its link, and finds a closed port at the leader's address. Needs five nodes. */
export function falseRefusal(trial: Trial): void {
  trial.kill(4);
  trial.misroute(0, 4);
  trial.breakLink(0, 1);
  trial.cut([0], [1]);
  trial.until("node1 campaigns", () => trial.at(1).process?.node.group.role === "candidate");
  trial.pass(2 * FAILOVER_MS);
}

export function stall(trial: Trial, durationMs: number): void {
  const gate = trial.at(0).process?.gate;
  gate?.stop();
  trial.pass(durationMs);
  gate?.resume();
  trial.pass(FAILOVER_MS);
}

/** Restarts each node gracefully, and returns how many were the leader at that time. */
export function rollingRestart(trial: Trial): number {
  let leaders = 0;
  for (const machine of trial.world.machines) {
    leaders += Number(trial.leads(machine.slot));
    machine.leave();
    trial.pass(1_000);
    machine.start();
    trial.pass(1_000);
  }
  return leaders;
}

type Faults = Record<string, (trial: Trial) => void>;
