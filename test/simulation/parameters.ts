/**
 * The parameters of a run, all drawn from its seed: the group, the network, the clients and the
 * rate of each fault. Rates are log-uniform and many are zero in any one run, because a few
 * frequent faults find more bugs than a little of everything.
 */

import { LEADER_PRIORITY_DEFAULT } from "#base/keyspace/leader-priority.ts";
import type { Random } from "#base/random.ts";
import { defaultWriteQuorum } from "#core/contracts/protocol/default-quorum.ts";
import { createStream } from "#playground/simulation/draw.ts";
import type { ArchiveParameters } from "./archive/parameters.ts";
import { type CollectionParameters, drawCollections } from "./collections/workload.ts";
import { between, chance, logUniform, pick } from "./draw.ts";
import { FAULTS, type FaultKind, type FaultName } from "./faults/names.ts";
import { drawForwarded, type ForwardedParameters } from "./forwarded/parameters.ts";
import { drawOldSlots } from "./upgrades.ts";
import type { NetworkParameters } from "./world/faulty-network.ts";

export interface ClientParameters {
  readonly count: number;
  readonly keys: number;
  /** The mean pause between two operations of one client. */
  readonly thinkMs: number;
  readonly readShare: number;
  readonly removeShare: number;
  /** The fraction of requests that go to a random node instead of the presumed leader. */
  readonly wrongNodeShare: number;
  /** The length of a value in characters. Large values make catch-up take several pages. */
  readonly valueLength: number;
}

/** The clients that send transactions; see transactions/clients.ts. */
export interface TransactionParameters {
  /** 0 disables them. */
  readonly clients: number;
  /** The mean pause between two requests of one client. */
  readonly thinkMs: number;
}

/** The clients that compete for one or two keys; see hot-keys/clients.ts. */
export interface HotKeyParameters {
  /** 0 disables them. */
  readonly clients: number;
  readonly keys: number;
  /** The mean pause between two bursts of one client. */
  readonly thinkMs: number;
  /** The fraction of requests that return versions. Half as many have a precondition. */
  readonly versionedShare: number;
  /** The fraction of operations that are puts, appends or deletes. They can hide a wrong count. */
  readonly replaceShare: number;
}

/** Tiny limits, so that a short absence makes a member stale and a catch-up runs out of memory. */
export interface LimitParameters {
  readonly tombstoneMaxAgeMs?: number | undefined;
  readonly tombstoneMaxBytes?: number | undefined;
  readonly catchUpBytes?: number | undefined;
  /** Keeps the small pages and overlays of `catchUpBytes`, but lifts its limit on memory. */
  readonly catchUpFits?: boolean | undefined;
  /** Without it, no state is large enough for an offer or an image. */
  readonly bulkEntries?: number | undefined;
}

/** For runs in which the members change; see members/member-operators.ts. */
export interface MembershipParameters {
  /** How many empty machines run besides the first members. */
  readonly spares: number;
  /** Whether the write quorum follows the number of voters. */
  readonly defaultQuorum: boolean;
  /** The fraction of the additions that are left to AUTO_JOIN. */
  readonly autoJoinShare?: number;
  /** Whether the epilogue ends with the return of a member whose writes the group has lost. */
  readonly endsWithReturn?: boolean;
}

/** What runs of groups and clusters have in common. */
export interface RunParameters<Fault extends string = string> {
  readonly seed: number;
  /** Whether nodes or workers have disks. Without one, a crash loses their data. */
  readonly durable: boolean;
  /** How long faults are injected before they all heal. */
  readonly faultsMs: number;
  readonly replicationTimeoutMs: number;
  readonly linkQueueBytes: number;
  /** The limit on writes that are waiting for their quorum. */
  readonly pendingBytes: number;
  /** The maximum deviation of a process's clock speed, as a fraction. */
  readonly clockDrift: number;
  /** The machines that start with an older release; see upgrades.ts. */
  readonly oldSlots: readonly number[];
  readonly limits: LimitParameters;
  readonly network: NetworkParameters;
  readonly clients: ClientParameters;
  readonly collections: CollectionParameters;
  readonly forwarded: ForwardedParameters;
  /** The rate of each fault per second; 0 disables it. */
  readonly rates: Readonly<Record<Fault, number>>;
  /** Scales the probability that a trigger message is followed by a targeted fault. */
  readonly targeting: number;
  /** The scripted schedule that runs before the random faults, or "none". */
  readonly schedule: string;
  /** Whether the epilogue tests what the schedule leaves behind, so that it is never skipped. */
  readonly needsEpilogue?: boolean;
  /** Whether a loss beyond the guarantees comes before the random faults; see losses/. */
  readonly losesWrites?: boolean;
  /** Keeps all checkpoints from going into files, whatever the seed says. */
  readonly rowsOnly?: boolean;
}

export interface Parameters extends RunParameters<FaultName> {
  /** How many members the group is created with. */
  readonly nodes: number;
  /** Undefined if the members are fixed. */
  readonly membership?: MembershipParameters | undefined;
  /** Set if a careless operator takes the place of the clients and the faults. */
  readonly careless?: { readonly autoJoin: boolean } | undefined;
  /** Set if an archive follows the group. */
  readonly archive?: ArchiveParameters | undefined;
  readonly writeQuorum: number;
  /** The timeout for automatic failover. If undefined, an operator has to promote a node. */
  readonly failoverMs?: number | undefined;
  /** The LEADER_PRIORITY of each machine; undefined if all have the default. */
  readonly priorities?: readonly number[] | undefined;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly transactions: TransactionParameters;
  readonly hotKeys: HotKeyParameters;
  /** Whether a client reads behind read barriers; see fresh-reads.ts. */
  readonly freshReads: boolean;
}

/** The fractions of the kinds of fault that a run may have. */
const FAULT_SHARES = [0.2, 0.35, 0.5, 0.7];

/** The parameters for this seed, without a scripted schedule. */
export function drawFreely(seed: number): Parameters {
  const random = createStream(seed, "parameters");
  const nodes = between(random, 3, 7);
  const writeQuorum = between(random, 0, nodes - 1);
  const durable = chance(random, 0.5);
  const maxDelayMs = chance(random, 0.6) ? 0 : logUniform(random, 0.1, 50);
  return {
    seed,
    nodes,
    writeQuorum,
    durable,
    faultsMs: logUniform(random, 500, 8_000),
    replicationTimeoutMs: logUniform(random, 100, 2_000),
    failoverMs: drawFailover(createStream(seed, "failover")),
    // The first ping alone takes 10 KB of the queue.
    linkQueueBytes: chance(random, 0.7) ? 16 * 1024 * 1024 : logUniform(random, 12_000, 60_000),
    pendingBytes: chance(random, 0.8) ? 64 * 1024 * 1024 : logUniform(random, 200, 5_000),
    minDelayMs: maxDelayMs * random.next(),
    maxDelayMs,
    clockDrift: chance(random, 0.7) ? 0 : logUniform(random, 0.001, 0.2),
    oldSlots: drawOldSlots(seed, nodes),
    limits: drawLimits(createStream(seed, "limits")),
    network: drawNetwork(random),
    clients: drawClients(random),
    transactions: drawTransactions(createStream(seed, "transaction parameters")),
    freshReads: chance(createStream(seed, "fresh reads"), 0.5),
    hotKeys: drawHotKeys(createStream(seed, "hot key parameters")),
    forwarded: drawForwarded(seed),
    collections: drawCollections(seed),
    rates: drawRates(seed, FAULTS, durable),
    targeting: chance(random, 0.3) ? 0 : logUniform(random, 0.05, 1),
    schedule: "none",
  };
}

/** Turns a run into one whose members change. It starts smaller, because it may grow. */
export function withMemberChanges(drawn: Parameters, random: Random): Parameters {
  const nodes = pick(random, [1, 2, 3, 3, 3, 4, 4, 5]);
  const defaultQuorum = chance(random, 0.5);
  const writeQuorum = defaultQuorum
    ? defaultWriteQuorum(nodes, drawn.failoverMs !== undefined)
    : between(random, 0, nodes - 1);
  // A change needs a working leader, which frequent faults leave no time for.
  const calm = pick(random, [1, 0.3, 0.1]);
  const rates = Object.entries(drawn.rates).map(([name, rate]) => {
    return [name, /Member$|ReadOnly$/.test(name) ? rate : rate * calm];
  });
  return {
    ...drawn,
    nodes,
    writeQuorum,
    oldSlots: [],
    rates: Object.fromEntries(rates),
    faultsMs: logUniform(random, 2_000, 10_000),
    membership: {
      spares: between(random, 1, 3),
      defaultQuorum,
      autoJoinShare: pick(random, [0, 0, 0.3, 1]),
      endsWithReturn: chance(random, 0.4),
    },
  };
}

/**
 * The schedule that this seed starts with, if any. Every tenth seed has one, and they take turns,
 * so that a search of 1,000 seeds misses none by chance.
 */
export function scheduleOf<Name extends string>(
  seed: number,
  schedules: Readonly<Record<Name, unknown>>,
): Name | undefined {
  const names = Object.keys(schedules) as Name[];
  return seed % 10 === 0 ? names[(seed / 10) % names.length] : undefined;
}

export function drawLimits(random: Random): LimitParameters {
  return {
    tombstoneMaxAgeMs: chance(random, 0.25) ? logUniform(random, 1, 1_000) : undefined,
    tombstoneMaxBytes: chance(random, 0.5) ? pick(random, [0, 0, 100]) : undefined,
    catchUpBytes: chance(random, 0.5) ? pick(random, [0, 100, 400, 4_000]) : undefined,
  };
}

export function drawNetwork(random: Random): NetworkParameters {
  const noisy = chance(random, 0.25);
  const noise = () => (noisy && chance(random, 0.6) ? logUniform(random, 0.001, 0.1) : 0);
  return {
    delayMs: logUniform(random, 0.05, 20),
    spread: logUniform(random, 0.5, 20),
    gridMs: chance(random, 0.5) ? 0 : logUniform(random, 0.1, 5),
    loss: noise(),
    duplication: noise(),
    reordering: noise(),
  };
}

export function drawClients(random: Random): ClientParameters {
  return {
    count: between(random, 1, 6),
    keys: between(random, 1, 4),
    thinkMs: logUniform(random, 5, 300),
    readShare: pick(random, [0, 0.2, 0.5]),
    removeShare: pick(random, [0, 0.1, 0.4]),
    wrongNodeShare: pick(random, [0, 0.05, 0.3]),
    valueLength: chance(random, 0.95) ? 0 : logUniform(random, 1_000, 100_000),
  };
}

function drawFailover(random: Random): number | undefined {
  return chance(random, 0.4) ? logUniform(random, 1_000, 4_000) : undefined;
}

function drawTransactions(random: Random): TransactionParameters {
  const clients = chance(random, 0.4) ? 0 : between(random, 1, 4);
  return { clients, thinkMs: logUniform(random, 10, 300) };
}

function drawHotKeys(random: Random): HotKeyParameters {
  return {
    clients: chance(random, 0.6) ? 0 : between(random, 2, 4),
    keys: between(random, 1, 2),
    thinkMs: logUniform(random, 30, 300),
    versionedShare: pick(random, [0, 0.1, 0.4]),
    replaceShare: pick(random, [0.03, 0.2, 0.5]),
  };
}

/**
 * Switches on a random subset of the faults that are possible in this run. The subset's size varies
 * too, so that some runs have only a few kinds, however many there are. Each kind has its own
 * stream, so a new one does not change the rates of the others.
 */
export function drawRates<Fault extends string>(
  seed: number,
  faults: Readonly<Record<Fault, FaultKind>>,
  durable: boolean,
): Record<Fault, number> {
  const share = pick(createStream(seed, "share of faults"), FAULT_SHARES);
  const rates = {} as Record<Fault, number>;
  for (const [name, { needsDisk, perSecond }] of Object.entries<FaultKind>(faults)) {
    const random = createStream(seed, `rate of ${name}`);
    const isOn = chance(random, share) && (durable || !needsDisk);
    rates[name as Fault] = isOn ? logUniform(random, perSecond / 10, perSecond * 2) : 0;
  }
  return rates;
}

/** One line per section. Times are in ms and rates are per second. */
export function formatParameters({ rates, ...parameters }: RunParameters): string[] {
  const isSection = (value: unknown): value is object =>
    typeof value === "object" && !Array.isArray(value);
  const all: [string, unknown][] = Object.entries(parameters);
  return [
    formatLine(
      "run",
      all.filter(([, value]) => !isSection(value)),
    ),
    ...all.flatMap(([name, value]) =>
      isSection(value) ? formatLine(name, Object.entries(value)) : [],
    ),
    formatLine(
      "rates",
      Object.entries(rates).filter(([, rate]) => rate > 0),
    ),
  ];
}

function formatLine(section: string, values: readonly [string, unknown][]): string {
  const fields = values.map(([name, value]) => {
    return `${name}=${typeof value === "number" ? short(value) : value}`;
  });
  return `${section.padEnd(12)} ${fields.join(" ")}`;
}

function short(value: number): string {
  return Number.isInteger(value) ? String(value) : value.toPrecision(3);
}

export function priorityAt({ priorities }: Parameters, slot: number): number {
  return priorities?.[slot] ?? LEADER_PRIORITY_DEFAULT;
}

/** Whether a key expires early can be told only if the monotonic clocks are exact. */
export function checksDowntime({ durable, clockDrift, rates }: Parameters): boolean {
  return durable && clockDrift === 0 && rates.clockJump === 0;
}
