/**
 * Connects all parts of a group simulation: the clock, the network, the members, the client history
 * and the invariant checkers.
 */

import { KvError } from "#base/errors.ts";
import type { Writes } from "#core/contracts/interfaces/service.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { SimulatedProcess } from "#playground/simulation/group-machine.ts";
import type { GroupService } from "#playground/simulation/group-service.ts";
import type { CommittedStates } from "../archive/committed-states.ts";
import { CollectionChecks } from "../collections/checks.ts";
import type { Site } from "../collections/sites.ts";
import { collectionKeysOf } from "../collections/workload.ts";
import { ForwardedClients } from "../forwarded/clients.ts";
import { Acknowledgements } from "../invariants/acknowledgements.ts";
import { Bounds } from "../invariants/bounds.ts";
import { Candidates } from "../invariants/candidates.ts";
import { Proposals } from "../invariants/proposals.ts";
import { StateWatch } from "../invariants/state-watch.ts";
import { checkStoredReplicas } from "../invariants/stored-replicas.ts";
import type { Rule } from "../invariants/violation.ts";
import { Admissions } from "../members/admissions.ts";
import { checksDowntime, type Parameters } from "../parameters.ts";
import { Upgrades } from "../upgrades.ts";
import { FaultyNetwork, type Tamper } from "./faulty-network.ts";
import { Member } from "./member.ts";
import { memorySettingsOf } from "./memory-limits.ts";
import { SimulatedWorld } from "./simulated-world.ts";
import { offsetWallClocks } from "./wall-offsets.ts";

/** The key for the final progress check. It is separate so that it cannot mask a lost write. */
export const PROBE_KEY = "probe";

/** Hooks that break a run on purpose, to test the checkers. */
export interface Sabotage {
  readonly tamper?: Tamper;
  /** Wraps the service that clients call. */
  readonly service?: (service: GroupService, slot: number) => ClientService;
}

/** The service methods that clients call. */
export type ClientService = Pick<
  GroupService,
  "readLinearizable" | "readLocal" | "execute" | "settle" | "promote" | "configure"
>;

export interface WorldOptions {
  readonly parameters: Parameters;
  readonly keepsTrace: boolean;
  readonly sabotage?: Sabotage | undefined;
}

export class World extends SimulatedWorld<Member> {
  readonly parameters: Parameters;
  readonly network: FaultyNetwork;
  readonly clientTimeoutMs = 3_000;
  readonly machines: readonly Member[];
  /** The clients' keys and PROBE_KEY. */
  readonly keys: readonly string[];
  readonly clientKeys: readonly string[];
  readonly watch: StateWatch;
  readonly acknowledgements: Acknowledgements;
  readonly bounds: Bounds;
  readonly proposals: Proposals;
  readonly collections: CollectionChecks;
  readonly forwarded: ForwardedClients;
  readonly candidates: Candidates;
  readonly upgrades: Upgrades;
  readonly admissions = new Admissions(this);
  /** Set in a run with an archive. */
  committedStates: CommittedStates | undefined;
  /** Called after each step of any process. */
  readonly observers: ((process: SimulatedProcess) => void)[] = [];
  /** Called when any node logs an event. */
  readonly logListeners: ((event: string, member: Member) => void)[] = [];
  /** The lowest write quorum that was ever requested. */
  quorumMin: number;
  /** The highest one. */
  quorumMax: number;
  /** The fewest voters that the group may ever have had. */
  votersMin: number;
  /** The names of the events that any node has logged. */
  readonly events = new Set<string>();
  /**
   * The true time at which a single voter last took a forward step of its wall clock for
   * downtime. The guarantees allow the keys that were written before then to expire early.
   */
  wrongClockTrustedAtMs = Number.NEGATIVE_INFINITY;
  readonly #sabotage: Sabotage;

  constructor({ parameters, keepsTrace, sabotage = {} }: WorldOptions) {
    super(keepsTrace);
    const { seed } = parameters;
    const nodes = parameters.nodes + (parameters.membership?.spares ?? 0);
    this.votersMin = parameters.nodes;
    this.parameters = parameters;
    this.quorumMin = parameters.writeQuorum;
    this.quorumMax = parameters.writeQuorum;
    this.#sabotage = sabotage;
    this.network = new FaultyNetwork({
      nodes,
      clock: this.clock,
      parameters: parameters.network,
      random: createStream(seed, "network"),
      sent: (message, from, to) => this.sent(message, from, to),
      tamper: sabotage.tamper,
    });
    this.clientKeys = Array.from({ length: parameters.clients.keys }, (_, index) => `k${index}`);
    this.keys = [...this.clientKeys, PROBE_KEY];
    const broken = (rule: Rule, message: string, key?: string) => this.broken(rule, message, key);
    this.watch = new StateWatch({ nodes, keys: this.keys, log: this.log, broken });
    const heldAt = (slot: number, key: string, sinceMs: number) => this.#heldAt(slot, key, sinceMs);
    this.acknowledgements = new Acknowledgements({ nodes, heldAt, broken });
    this.bounds = new Bounds(parameters, broken, (warning, name) =>
      this.collections.loss.isUnexpected(warning, name, 0),
    );
    this.proposals = new Proposals(memorySettingsOf(parameters, 0), broken);
    this.upgrades = new Upgrades(this, () => true);
    this.collections = new CollectionChecks(collectionKeysOf(parameters), this);
    this.forwarded = new ForwardedClients(this);
    this.candidates = new Candidates(broken);
    this.listeners.push((message, from) => this.candidates.sent(message, from));
    this.observers.push((process) => this.candidates.stepped(process));
    this.machines = Array.from({ length: nodes }, (_, slot) => new Member(this, slot));
    // The promises about downtime assume that at most one wall clock is wrong.
    if (!checksDowntime(parameters)) offsetWallClocks(this);
  }

  /** The true time, including the skipped downtime. */
  get trueMs(): number {
    return this.clock.nowMs() + this.skippedMs;
  }

  /** The processes as the collection clients see them. */
  get sites(): Site[] {
    return this.processes.map((process) => this.siteOf(process));
  }

  siteOf({ name, gate, service, node: { group } }: SimulatedProcess): Site {
    return { name, gate, group, service: group.leader && service };
  }

  forwardingAt(slot: number): Writes {
    return (this.machine(slot).process as SimulatedProcess).forwarding;
  }

  /** The leader with the highest epoch, if there is one. */
  get leader(): SimulatedProcess | undefined {
    return this.processes
      .filter(({ node, service }) => node.group.leader && service.status().role === "leader")
      .sort((a, b) => b.service.status().epoch - a.service.status().epoch)[0];
  }

  watchOf(): StateWatch {
    return this.watch;
  }

  /** Whether a machine that the group was created with no longer matters to it. */
  get hasLostFounder(): boolean {
    return this.machines.slice(0, this.parameters.nodes).some(({ recycled }) => recycled);
  }

  /** Whether, if it were empty, it could be admitted in place of another member. */
  isAliased({ aliases, slot }: Member): boolean {
    if (this.parameters.membership === undefined) return false;
    return aliases > 0 || this.network.isDialedByMistake(slot);
  }

  /** The service that clients of this process call, including any sabotage. */
  serviceOf(process: SimulatedProcess): ClientService {
    return this.#sabotage.service?.(process.service, process.slot) ?? process.service;
  }

  stepped(process: SimulatedProcess): void {
    this.steps += 1;
    this.committedStates?.noteCommits();
    // These checkers know each disk by its machine, so a careless run has its own.
    if (this.parameters.careless !== undefined) return;
    const { node, service, slot } = process;
    const member = this.machine(slot);
    const { disk } = member;
    member.storedWallErrorMs = Math.min(member.storedWallErrorMs, member.wallErrorMs);
    member.counts ||= !node.group.empty && node.group.roster.own?.role !== "read-only";
    if (node.group.rolledBack && disk?.isCopy !== true) {
      this.broken("rollback", `${process.name} believes that it was rolled back`);
    }
    this.upgrades.stepped(process, node.featureLevel, disk);
    if (this.parameters.membership !== undefined) this.admissions.stepped(process);
    // Until a rolled-back node hears from another, it shows the data of its copy.
    if (this.restoring || disk?.outdated) return;
    checkStoredReplicas(this, node, disk);
    const { leader, follower } = node.group;
    const epoch = leader?.epoch ?? follower.core.contents.epoch;
    const { replica } = node.group;
    this.watch.stepped({
      slot,
      epoch,
      replica,
      read: (key) => readShown(service, key),
      holds: (key) => replica.storedHeader(key),
    });
    this.collections.loss.noteWarnings(process, node.group, 0);
    this.collections.look(process.name, node.group);
    for (const observe of this.observers) {
      observe(process);
    }
  }

  logged(event: string, member: Member): void {
    this.events.add(event);
    for (const listener of this.logListeners) listener(event, member);
    if (this.parameters.careless !== undefined) return;
    if (event === "member.joined" && member.process) this.admissions.joinedAt(member.process);
    if (event !== "clock.advanced") return;
    if (member.process?.node.group.roster.voterAddresses.length !== 1) return;
    if (member.wallErrorMs > member.storedWallErrorMs) this.wrongClockTrustedAtMs = this.trueMs;
    member.storedWallErrorMs = member.wallErrorMs;
  }

  died({ slot }: Member): void {
    this.watch.died(slot);
  }

  #heldAt(slot: number, key: string, sinceMs: number): Entry | "lost" | undefined {
    const { disk, diskLostAtMs } = this.machine(slot);
    if (disk === undefined) {
      return this.watch.heldAt(slot, key);
    }
    return diskLostAtMs >= sinceMs ? "lost" : disk.read(key);
  }
}

/** The entry that a node currently shows for a key, or "refused" if it refuses reads. */
export function readShown(service: GroupService, key: string): Entry | "refused" | undefined {
  try {
    return service.readLocal(key);
  } catch (error) {
    if (error instanceof KvError) {
      return "refused";
    }
    throw error;
  }
}
