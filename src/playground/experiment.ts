/** Measures write latency at each quorum on six simulated nodes, and compares their replicas. */
import { transactionOf } from "../api/transaction.ts";
import { type SeenWrite, toSeenWrite, type WriteTrace } from "../api/write-trace.ts";
import { readMs } from "../base/duration.ts";
import { meanOfKth } from "../base/order-statistic.ts";
import { createEngine } from "../engine/engine.ts";
import { createStream } from "../simulation/draw.ts";
import { FaultyNetwork } from "../simulation/faulty-network.ts";
import type { SimulatedProcess } from "../simulation/group-machine.ts";
import { Trace } from "../simulation/trace.ts";
import { VirtualClock } from "../simulation/virtual-clock.ts";
import { LETTERS, type MemberWorld, PlaygroundMember } from "./member.ts";
import { QUIET } from "./steered-network.ts";

export const FOLLOWERS = LETTERS.slice(1);
export const CLIENTS = 10;
export const ROUNDS = 30;
const KEYS = Array.from({ length: 100 }, (_, at) => `key${at}`);
/** Heartbeats make simulated time cost real time. */
const DELAY_MS_MAX = 2_000;
const TIMEOUT_MS = 2 * DELAY_MS_MAX;
const FORMING_MS = 1_200;

export type Delays = Pick<WriteTrace, "minDelayMs" | "maxDelayMs">;

export interface QuorumResult {
  readonly quorum: number;
  readonly theoryMs: number;
  writes: number;
  meanMs: number;
  /** The first write of each round, because a leader traces only one write at a time. */
  readonly traces: SeenWrite[];
  /** For each follower, the keys that differ from the leader's at the last reply, and later. */
  differences?: { readonly atReply: number[]; readonly atEnd: number[] };
}

/** Returns the range, or a sentence that says what is wrong with it. */
export function parseDelays(from: string, to: string): Delays | string {
  const [minDelayMs = Number.NaN, maxDelayMs = Number.NaN] = [readMs(from, "ms"), readMs(to, "ms")];
  if (!(minDelayMs <= DELAY_MS_MAX && maxDelayMs <= DELAY_MS_MAX)) {
    return `Each delay must be a number from 0 to ${DELAY_MS_MAX} ms, such as 0.1 or 50.`;
  }
  if (minDelayMs > maxDelayMs) return "The shortest delay must not exceed the longest.";
  if (maxDelayMs < 0.1) return "The longest delay must be at least 0.1 ms.";
  return { minDelayMs, maxDelayMs };
}

/** Leaves the lab's delay as the only cost, which is what the theory assumes. */
class InstantNetwork extends FaultyNetwork {
  override delayMs(): number {
    return 0;
  }
}

export class Experiment {
  readonly delays: Delays;
  readonly seed: number;
  readonly results: readonly QuorumResult[];
  readonly #rounds = this.#run();
  isDone = false;

  constructor(delays: Delays, seed: number) {
    this.delays = delays;
    this.seed = seed;
    const range = { count: FOLLOWERS.length, from: delays.minDelayMs, to: delays.maxDelayMs };
    this.results = FOLLOWERS.map((_, at) => {
      const quorum = at + 1;
      return { quorum, theoryMs: meanOfKth(range, quorum), writes: 0, meanMs: 0, traces: [] };
    });
  }

  /** Runs one round, in which all clients write at once. */
  step(): void {
    this.isDone = this.#rounds.next().done === true;
  }

  *#run(): Generator<undefined> {
    const random = createStream(this.seed, "keys");
    for (const result of this.results) {
      const settings = { ...this.delays, writeQuorum: result.quorum };
      const { clock, leader, followers } = startGroup(settings, this.seed * 10 + result.quorum);
      const { service, gate } = leader;
      const compare = () => followers.map((it) => countDifferences(it, leader));
      const write = async (value: string) => {
        const key = KEYS[Math.floor(random.next() * KEYS.length)] as string;
        const startMs = clock.nowMs();
        await service.execute(transactionOf({ do: "put", key, value }));
        result.meanMs += (clock.nowMs() - startMs - result.meanMs) / ++result.writes;
      };
      // Reading a trace also makes the leader trace the next write.
      service.traceWrite?.();
      for (let round = 1; round <= ROUNDS; round++) {
        yield;
        const arrivedMs = clock.nowMs() + this.delays.maxDelayMs + 1;
        for (let at = 0; at < CLIENTS; at++) gate.run(() => void write(`${round * CLIENTS + at}`));
        const isAnswered = () => result.writes === round * CLIENTS;
        if (!clock.runUntilNow(isAnswered, TIMEOUT_MS)) throw new Error("a write got no reply");
        const atReply = round === ROUNDS && compare();
        clock.advanceNow(Math.max(0, arrivedMs - clock.nowMs()));
        result.traces.push(toSeenWrite(service.traceWrite?.() as WriteTrace));
        if (atReply) result.differences = { atReply, atEnd: compare() };
      }
    }
  }
}

function startGroup(settings: Delays & { readonly writeQuorum: number }, seed: number) {
  const [clock, nodes, random] = [new VirtualClock(), LETTERS.length, createStream(0, "network")];
  const world: MemberWorld = {
    parameters: { seed, durable: false, clockDrift: 0 },
    clock,
    skippedMs: 0,
    trace: new Trace(() => 0, false),
    network: new InstantNetwork({ nodes, clock, random, parameters: QUIET, sent() {} }),
    createEngine,
    stepped() {},
    unexpectedError(_name, error) {
      throw error;
    },
  };
  const ofMembers = { ...settings, nodes, replicationTimeoutMs: TIMEOUT_MS };
  const machines = LETTERS.map((_, slot) => new PlaygroundMember(world, slot, ofMembers));
  for (const machine of machines.toReversed()) machine.start();
  clock.advanceNow(FORMING_MS);
  const [leader, ...followers] = machines.map(({ process }) => process as SimulatedProcess);
  return { clock, leader: leader as SimulatedProcess, followers };
}

function countDifferences(...nodes: [SimulatedProcess, SimulatedProcess]): number {
  return KEYS.filter((key) => {
    const [one, other] = nodes.map(({ service }) => service.readLocal(key));
    return one?.value !== other?.value || one?.sequence !== other?.sequence;
  }).length;
}
