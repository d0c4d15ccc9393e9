/**
 * In some runs, clients keep replacing their function libraries, and call them in any partition.
 * A call must never run a version that an acknowledged load has replaced. After one more load, all
 * partitions must have the same libraries.
 */
import type { Random } from "#base/random.ts";
import type { KvService } from "#core/contracts/interfaces/service.ts";
import { transactionOf } from "#core/contracts/requests/transaction.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { CALL_TAGS } from "#server/redis/commands/scripting/functions.ts";
import { Libraries } from "#server/redis/functions/libraries.ts";
import { libraryOf } from "../redis/function-corpus.ts";
import { between, chance, pick, untilNextMs } from "./draw.ts";
import { asScript } from "./transactions/scripts.ts";
import { callNode } from "./world/node-call.ts";
import type { NodeMachine } from "./world/node-machine.ts";
import type { ProcessOf, SimulatedWorld } from "./world/simulated-world.ts";

const SHARE_OF_RUNS = 0.15;
const REQUESTS_PER_SECOND = 10;
const CONCLUDING_MS = 60_000;

type Parts = Readonly<{ service: KvService }>;

/** One client's library. Its function returns its version, and 0 stands for no library. */
interface Versions {
  readonly name: string;
  sent: number;
  acknowledged: number;
  /** A load without an answer may be applied at any later time. */
  readonly inDoubt: Set<number>;
}

export function usesFunctions({ seed, schedule }: { seed: number; schedule: string }): boolean {
  return schedule === "none" && chance(createStream(seed, "uses functions"), SHARE_OF_RUNS);
}

export class FunctionClients<M extends NodeMachine> {
  readonly #world: SimulatedWorld<M>;
  readonly #partitions: number;
  readonly #partsOf: (process: ProcessOf<M>) => Parts;
  readonly #random: Random;
  readonly #all: readonly Versions[];
  #isWorking = false;
  #inFlight = 0;

  constructor(world: SimulatedWorld<M>, partitions: number, partsOf: (of: ProcessOf<M>) => Parts) {
    this.#world = world;
    this.#partitions = partitions;
    this.#partsOf = partsOf;
    this.#random = createStream(world.parameters.seed, "functions");
    const names = usesFunctions(world.parameters) ? ["one", "other"] : [];
    this.#all = names.map((name) => ({ name, sent: 0, acknowledged: 0, inDoubt: new Set() }));
  }

  start(): void {
    this.#isWorking = true;
    for (const library of this.#all) this.#next(library);
  }

  stop(): void {
    this.#isWorking = false;
  }

  /** Called when the faults have healed. */
  conclude(): void {
    const [first] = this.#all;
    if (first === undefined) return;
    this.#untilAnswered((done) => this.#load(first, done));
    for (const library of this.#all) {
      const versions = Array.from({ length: this.#partitions }, (_, partition) =>
        this.#untilAnswered((done) => this.#call(library, partition, done)),
      );
      if (new Set(versions).size === 1) continue;
      this.#world.broken("functions", `the partitions have ${library.name} as ${versions}`);
    }
  }

  #next(library: Versions): void {
    const random = this.#random;
    const next = () => this.#next(library);
    this.#world.clock.after(untilNextMs(random, REQUESTS_PER_SECOND), () => {
      if (!this.#isWorking) return;
      if (chance(random, 0.3)) this.#load(library, next);
      else this.#call(library, between(random, 0, this.#partitions - 1), next);
    });
  }

  #load(library: Versions, done: (version?: number) => void): void {
    const version = ++library.sent;
    const text = libraryOf(library.name, { [library.name]: `return ${version}` });
    const load = ({ service }: Parts) => new Libraries(service).change({ do: "replace", text });
    this.#send(load, (name, isRefused) => {
      if (name !== undefined) library.acknowledged = version;
      else if (!isRefused) library.inDoubt.add(version);
      done(name === undefined ? undefined : version);
    });
  }

  #call(library: Versions, partition: number, done: (version?: number) => void): void {
    const { name, acknowledged, inDoubt } = library;
    const script = { sha: CALL_TAGS.any + name, source: "", sendsSource: false };
    const transaction = { ...transactionOf({ ...asScript([]), args: ["0"], script }), partition };
    const call = async ({ service }: Parts) => (await service.execute(transaction)).results[0];
    this.#send(call, (result) => {
      if (result === undefined) return done();
      const version = Number(/^:(\d+)/.exec(result.value ?? "")?.[1] ?? 0);
      if (version !== acknowledged && !inDoubt.has(version)) {
        const found = `partition ${partition} replied ${result.value?.trim()}`;
        this.#world.broken("functions", `${name} has version ${acknowledged}, but ${found}`);
      }
      done(version);
    });
  }

  #untilAnswered(send: (done: (version?: number) => void) => void): number | undefined {
    let version: number | undefined;
    const isAnswered = () => {
      if (version === undefined && this.#inFlight === 0) send((answer) => (version = answer));
      return version !== undefined;
    };
    if (!this.#world.pollUntil(isAnswered, CONCLUDING_MS)) {
      this.#world.broken("functions", "functions do not work after the faults have healed");
    }
    return version;
  }

  #send<Answer>(
    request: (parts: Parts) => Promise<Answer>,
    ended: (answer: Answer | undefined, isRefused: boolean) => void,
  ): void {
    const world = this.#world;
    this.#inFlight += 1;
    callNode(world, {
      slot: pick(this.#random, world.machines).slot,
      latency: this.#random.next(),
      perform: (process) => request(this.#partsOf(process)),
      ended: (end) => {
        this.#inFlight -= 1;
        if (typeof end === "string") ended(undefined, end === "no-process");
        else if ("error" in end) ended(undefined, end.error.outcome === "refused");
        else ended(end.answer, false);
      },
    });
  }
}
