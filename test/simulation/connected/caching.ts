/** The random clients with caches. Each stays at one node until that closes its connection. */
import { delay } from "#base/clock.ts";
import type { Random } from "#base/random.ts";
import { chance, logUniform, pick } from "../draw.ts";
import type { SimulatedWorld } from "../world/simulated-world.ts";
import { type Caches, MODES, OUTDATED_MS_MAX, type Session } from "./caches.ts";

const CLIENTS = 3;

export class CachingClients {
  readonly #world: SimulatedWorld;
  readonly #caches: Caches;
  readonly #random: Random;
  readonly #keys: readonly string[];
  #stoppedAtMs = Number.POSITIVE_INFINITY;

  constructor(
    world: SimulatedWorld,
    parts: { caches: Caches; random: Random; keys: readonly string[] },
  ) {
    this.#world = world;
    this.#caches = parts.caches;
    this.#random = parts.random;
    this.#keys = parts.keys;
    for (let client = 0; client < CLIENTS; client++) void this.#run();
  }

  start(): void {
    this.#stoppedAtMs = Number.POSITIVE_INFINITY;
  }

  /** The connections stay open until the last invalidations are due. */
  stop(): void {
    this.#stoppedAtMs = this.#world.clock.nowMs();
  }

  async #run(): Promise<void> {
    const { clock } = this.#world;
    const thinkMs = logUniform(this.#random, 50, 400);
    for (let session: Session | undefined; ;) {
      await delay(clock, thinkMs * (0.5 + this.#random.next()));
      if (clock.nowMs() > this.#stoppedAtMs + 2 * OUTDATED_MS_MAX) this.#caches.closeAll();
      if (clock.nowMs() > this.#stoppedAtMs) continue;
      if (session === undefined || !this.#caches.isOpen(session)) session = this.#connect();
      else if (session.handlers.length === 0) this.#work(session);
    }
  }

  #connect(): Session | undefined {
    const random = this.#random;
    return this.#caches.connect(pick(random, this.#world.machines), {
      latencyMs: logUniform(random, 0.05, 2),
      mode: pick(random, MODES),
      isReadOnly: chance(random, 0.3),
    });
  }

  #work(session: Session): void {
    const [caches, random] = [this.#caches, this.#random];
    const key = pick(random, this.#keys);
    if (!session.cache.has(key)) {
      const optsOut = session.mode === " OPTOUT" && chance(random, 0.5);
      const how = chance(random, 0.5) ? "alone" : "transaction";
      caches.read(session, key, how, optsOut ? pick(random, this.#keys) : undefined);
    }
    if (chance(random, 0.25)) caches.write(session, key);
  }
}
