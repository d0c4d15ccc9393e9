/**
 * One member of the simulated group. `slot` numbers the machine, and differs from the node's slot
 * once members change.
 */

import type { Explanation } from "#core/replication/membership/advice.ts";
import { checkLoneData, LoneDataError } from "#core/replication/node/lone-data.ts";
import { MembershipCheck } from "#core/replication/node/membership-check.ts";
import type { Node, NodeParts } from "#core/replication/node/node.ts";
import type { NodeSettings } from "#core/replication/options.ts";
import { AutoJoin } from "#core/routing/group/auto-join.ts";
import {
  GroupMachine,
  type GroupWorld,
  type Program,
  type SimulatedProcess,
} from "#playground/simulation/group-machine.ts";
import { PLAIN_SETTINGS } from "#playground/simulation/plain-settings.ts";
import { createTraceLogger } from "#playground/simulation/trace-logger.ts";
import type { CommittedStates } from "../archive/committed-states.ts";
import { DiskWithFiles } from "../bulk/disk-with-files.ts";
import type { BulkTransfers } from "../bulk/transfers.ts";
import type { CollectionChecks } from "../collections/checks.ts";
import type { ForwardedClients } from "../forwarded/clients.ts";
import { realCallTimeoutOf } from "../forwarded/parameters.ts";
import type { Candidates } from "../invariants/candidates.ts";
import type { ForgottenLeaders } from "../invariants/forgotten-leaders.ts";
import { LeftTimers } from "../invariants/left-timers.ts";
import type { Proposals } from "../invariants/proposals.ts";
import { type Parameters, priorityAt } from "../parameters.ts";
import type { Upgrades } from "../upgrades.ts";
import type { InspectedDisk } from "./inspected-disk.ts";
import { memorySettingsOf } from "./memory-limits.ts";
import { exit } from "./node-machine.ts";

const HAND_OVER_MS = 2_000;

/** The parts of the world that a member uses. */
export interface Surroundings extends GroupWorld {
  readonly parameters: Parameters;
  readonly proposals: Proposals;
  readonly collections: CollectionChecks;
  readonly forwarded: ForwardedClients;
  readonly candidates: Candidates;
  readonly forgotten: ForgottenLeaders;
  readonly bulk: BulkTransfers;
  readonly upgrades: Upgrades;
  readonly committedStates: CommittedStates | undefined;
  readonly hasLostFounder: boolean;
  readonly machines: readonly Member[];
  died(member: Member): void;
  logged(event: string, member: Member): void;
  broken(rule: "settled" | "timers", message: string): void;
}

export class Member extends GroupMachine {
  declare disk: InspectedDisk | undefined;
  leaving = false;
  readonly #world: Surroundings;
  readonly #timers: LeftTimers;
  /** Whether some node may rely on its data or its votes. */
  counts: boolean;
  /** Whether it was ever erased after a removal. */
  recycled = false;
  /** Whether its next starts have AUTO_JOIN, and all machines in MEMBERS. */
  autoJoin = false;
  /** Set once it is switched off for good. */
  retired = false;
  /** Set while only its data directory says who it is, because the group has its old address. */
  moving = false;
  /** How many names of other nodes resolve to it. */
  aliases = 0;
  /** The lowest `wallErrorMs` that the reading on its disk may contain. */
  storedWallErrorMs = 0;
  /** Each value that a random fault has given `wallErrorMs`. */
  readonly wallErrorsMs: number[] = [];
  /** What an operator has configured for its next starts, which then run every check of a start. */
  configured: Partial<NodeSettings> | undefined;
  /** The advice with which its last start was refused, if it was. */
  startRefusal: Explanation | undefined;

  constructor(world: Surroundings, slot: number) {
    super(world, slot, `node${slot}`);
    this.#world = world;
    this.#timers = new LeftTimers(world);
    this.counts = slot < world.parameters.nodes;
  }

  /** Whether the node is empty, or would be if it were started now. A rollback counts too. */
  get empty(): boolean {
    if (this.disk?.outdated) return true;
    return this.process?.service.status().blank ?? this.disk?.empty ?? true;
  }

  override start(): void {
    if (!this.retired) super.start();
  }

  leave(): void {
    const { process } = this;
    if (process === undefined || this.leaving) return;
    const { node, gate } = process;
    const stop = () => {
      node.stop();
      this.world.clock.endOfTurn(() => exit(this, process, node, this.#timers));
    };
    gate.run(() => {
      this.leaving = node.settings.failoverMs !== undefined && node.group.leader !== undefined;
      if (this.leaving) void node.handOver(HAND_OVER_MS).then(stop);
      else stop();
    });
  }

  protected programOf(process: SimulatedProcess): Program {
    const world = this.#world;
    const { name, gate, clock } = process;
    process.received = (message) => world.candidates.received(process, message);
    let ledAtMs = 0;
    const logger = createTraceLogger(world.trace, name, (event) => {
      const ledMs = clock.nowMs() - ledAtMs;
      if (event === "leader.leads") ledAtMs = clock.nowMs();
      if (event === "leader.gave_up" && ledMs < (world.parameters.failoverMs ?? 0)) {
        world.broken("settled", `${name} gave up ${Math.round(ledMs)} ms after its election`);
      }
      world.bulk.logged(event, this);
      world.logged(event, this);
    });
    return {
      clock: this.#timers.countFor(process),
      build: world.bulk.starting(this, process),
      createEngine: (leader) => {
        world.forgotten.elected(leader.epoch, this);
        world.proposals.observe(leader);
        world.committedStates?.observe(leader);
        return world.forwarded.observe(world.collections.createEngine(leader, gate));
      },
      settings: { ...settingsOf(world, this), ...this.configured },
      callTimeoutMs: realCallTimeoutOf(world.parameters),
      logger,
    };
  }

  protected override run(node: Node, parts: NodeParts): void {
    const createCheck = () => new MembershipCheck({ ...parts, node, clock: node.clock });
    if (this.#world.parameters.membership) new AutoJoin(node, parts.logger).start();
    if (this.configured === undefined) {
      super.run(node, parts);
      if (this.#world.parameters.membership) createCheck().start();
      return;
    }
    this.startRefusal = undefined;
    try {
      checkLoneData(node);
    } catch (error) {
      if (!(error instanceof LoneDataError)) throw error;
      this.#world.trace?.log(`${this.id} refuses to start: ${error.message}`);
      this.startRefusal = error.advice;
      this.kill("process");
      return;
    }
    const check = createCheck();
    check.start();
    void check.listen().then(() => node.start());
  }

  protected override createDisk(): DiskWithFiles {
    return new DiskWithFiles();
  }

  protected override died(process: SimulatedProcess): void {
    super.died(process);
    this.leaving = false;
    this.#world.bulk.died(this, process);
    this.#world.died(this);
  }
}

/** The settings of a node that was the first of its group, and still lists only itself. */
export const ALONE = { role: "leader", followers: [], writeQuorum: 0 } as const;

export function addressOf(slot: number): string {
  return `http://node${slot}`;
}

/** The number of the machine that has or had this address. */
export function machineAt(address: string): number {
  return Number(/node(\d+)/.exec(address)?.[1]);
}

function settingsOf(world: Surroundings, { slot, address, autoJoin }: Member): NodeSettings {
  const { parameters } = world;
  // With outdated FOLLOWERS, an empty ROLE=leader would create a second group from erased nodes.
  const bootstraps = slot === 0 && !world.hasLostFounder;
  const others = Array.from({ length: parameters.nodes - 1 }, (_, index) => addressOf(index + 1));
  const { writeQuorum, minDelayMs, maxDelayMs, replicationTimeoutMs } = parameters;
  const { linkQueueBytes, pendingBytes, failoverMs } = parameters;
  return {
    ...PLAIN_SETTINGS,
    nodeId: `node${slot}`,
    address,
    cluster: "simulation",
    role: bootstraps ? "leader" : "follower",
    followers: bootstraps ? others : [],
    members: autoJoin ? world.machines.map((machine) => machine.address) : undefined,
    autoJoin,
    defaultQuorum: parameters.membership?.defaultQuorum,
    writeQuorum,
    minDelayMs,
    maxDelayMs,
    replicationTimeoutMs,
    linkQueueBytes,
    pendingBytes,
    ...parameters.limits,
    tombstoneMaxAgeMs: parameters.limits.tombstoneMaxAgeMs ?? PLAIN_SETTINGS.tombstoneMaxAgeMs,
    thriftAfterTurns: 0,
    shareAfterMs: parameters.forwarded.shareAfterMs,
    ...memorySettingsOf(parameters, slot),
    failoverMs,
    leaderPriority: priorityAt(parameters, slot),
    featureLevelMax: world.upgrades.levelMaxAt(slot),
  };
}
