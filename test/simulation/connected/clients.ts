/** The clients with Redis connections of a group or cluster, and the check of their liveness. */
import { createStream } from "#playground/simulation/draw.ts";
import type { Process } from "#playground/simulation/machine.ts";
import { between, chance } from "../draw.ts";
import type { NodeMachine } from "../world/node-machine.ts";
import type { ProcessOf, SimulatedWorld } from "../world/simulated-world.ts";
import { AbandonedWrites } from "./abandoned-writes.ts";
import { Caches } from "./caches.ts";
import { CachingClients } from "./caching.ts";
import { CarefulClient, type CarefulKeys } from "./careful-client.ts";
import { ConnectedClient } from "./client.ts";
import { openPort, type Port, type Served } from "./port.ts";

/** The fraction of runs that have these clients. */
const SHARE = 0.3;
/** The fraction of those that also have clients with caches. */
const CACHING_SHARE = 0.5;
/** With so many, a later write rarely hides a lost invalidation. */
const CACHED_KEYS = 12;
/** While a quorum is connected, every client is served within this time. */
const SERVED_WITHIN_MS = 30_000;
const LOOK_EVERY_MS = 50;

interface ObservedWorld<M extends NodeMachine> extends SimulatedWorld<M> {
  readonly observers: ((process: ProcessOf<M>) => void)[];
}

export interface ConnectedOptions<M extends NodeMachine> {
  readonly count: number;
  servedBy(process: ProcessOf<M>): Served;
  /** A key that starts with this name. In a cluster, the number chooses its partition. */
  keyOf(name: string, partition: number): string;
  /** The keys of the clients with caches, from `drawCachedNames`. */
  readonly cachedKeys: readonly string[];
}

/** How many of these clients the run has. */
export function drawConnected(seed: number): number {
  const random = createStream(seed, "connected parameters");
  return chance(random, SHARE) ? between(random, 2, 4) : 0;
}

/** The names of the keys that clients cache. There are none if the run has no such clients. */
export function drawCachedNames(seed: number): string[] {
  const caches = drawConnected(seed) > 0 && chance(createStream(seed, "caching"), CACHING_SHARE);
  return Array.from({ length: caches ? CACHED_KEYS : 0 }, (_, index) => `cached${index}`);
}

export class ConnectedClients<M extends NodeMachine = NodeMachine> {
  readonly keys: readonly string[];
  readonly #world: ObservedWorld<M>;
  readonly #options: ConnectedOptions<M>;
  readonly #ports = new Map<Process, Port>();
  readonly #carefulKeys: CarefulKeys;
  #careful: CarefulClient | undefined;
  #clients: ConnectedClient[] = [];
  #caching: CachingClients | undefined;

  constructor(world: ObservedWorld<M>, options: ConnectedOptions<M>) {
    this.#world = world;
    this.#options = options;
    const { count, keyOf } = options;
    const appended = [0, 1].map((at) => keyOf(`counted${at}`, at));
    this.#carefulKeys = { appended, expiring: keyOf("timed", 2) };
    const own = Array.from({ length: count }, (_, client) => keyOf(`c${client}`, 0));
    this.keys = [...own, ...appended, this.#carefulKeys.expiring];
  }

  /** Opens the Redis ports for a client that checks WAIT and Unix times. */
  openCareful(): CarefulClient {
    if (this.#careful !== undefined) return this.#careful;
    const world = this.#world;
    const careful = new CarefulClient({ world, portOf: this.#portAt }, this.#carefulKeys);
    for (const process of world.processes) careful.stepped(this.#portOf(process));
    world.observers.push((process) => careful.stepped(this.#portOf(process)));
    this.#careful = careful;
    return careful;
  }

  /** Opens the Redis ports for connections with caches. */
  openCaches(): Caches {
    for (const process of this.#world.processes) this.#portOf(process);
    return new Caches({ world: this.#world, portOf: this.#portAt });
  }

  /** The first call opens the Redis ports. Clients keep their connections after `stop`. */
  start(): void {
    if (this.#clients.length < this.#options.count) this.#create();
    for (const client of this.#clients) client.isWorking = true;
    this.#caching?.start();
    if (this.#careful) this.#careful.isWorking = true;
  }

  stop(): void {
    for (const client of this.#clients) client.isWorking = false;
    this.#caching?.stop();
    if (this.#careful) this.#careful.isWorking = false;
  }

  /** Lengthens every client's timeout by this much. */
  allowFor(slackMs: number): void {
    for (const client of this.#clients) client.slackMs = slackMs;
  }

  /**
   * Runs until each client has a new write acknowledged. The caller keeps a quorum connected, and
   * has done so since `sinceMs`. `situation` completes the sentence that reports a violation.
   */
  expectServed(situation: string, limits: { sinceMs?: number; withinMs?: number } = {}): void {
    const world = this.#world;
    const nowMs = world.clock.nowMs();
    const { sinceMs = nowMs, withinMs = SERVED_WITHIN_MS } = limits;
    const unserved = () => this.#clients.filter(({ servedAtMs }) => servedAtMs < nowMs);
    const overdue = () =>
      unserved().find(
        ({ servedAtMs }) => world.clock.nowMs() - Math.max(servedAtMs, sinceMs) > withinMs,
      );
    world.pollUntil(() => unserved().length === 0 || overdue() !== undefined, 2 * withinMs);
    const late = overdue();
    if (late === undefined) return;
    const what = `the client of ${late.key} was not served for ${Math.round(withinMs)} ms`;
    world.broken("served", `${what} ${situation}: ${late.lastFailure}`);
  }

  #create(): void {
    const world = this.#world;
    const own = this.keys.slice(0, this.#options.count);
    const abandoned = new AbandonedWrites(world, own);
    const ports = () => world.processes.map((process) => this.#portOf(process));
    let names = 0;
    const parts = {
      world,
      abandoned,
      portOf: this.#portAt,
      nextName: () => `<w${names++}>`,
    };
    ports();
    world.observers.push((process) => abandoned.stepped(this.#portOf(process)));
    world.listeners.push((message, from) => abandoned.sent(message, from));
    world.clock.every(LOOK_EVERY_MS, () => {
      for (const port of ports()) abandoned.look(port);
    });
    this.#clients = own.map(
      (key) => new ConnectedClient(parts, createStream(world.parameters.seed, key), key),
    );
    for (const client of this.#clients) void client.run();
    void this.openCareful().run(createStream(world.parameters.seed, "careful client"));
    const keys = this.#options.cachedKeys;
    if (keys.length === 0) return;
    const random = createStream(world.parameters.seed, "caching clients");
    this.#caching = new CachingClients(world, { caches: this.openCaches(), random, keys });
  }

  readonly #portAt = ({ process }: NodeMachine) => process && this.#portOf(process as ProcessOf<M>);

  #portOf(process: ProcessOf<M>): Port {
    const port =
      this.#ports.get(process) ?? openPort(this.#world, process, this.#options.servedBy(process));
    this.#ports.set(process, port);
    return port;
  }
}
