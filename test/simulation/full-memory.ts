/**
 * Makes nodes full at random, by adding ballast to their memory estimate, while a client writes
 * keys with a TTL and removes the TTL from some. Leaders then refuse writes, evict keys and pause
 * followers. No guarantee may suffer, and a key without a TTL must never be evicted. With `lru`,
 * the client also fills a cache, and no key outside it may be evicted.
 */

import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import type { Memory } from "#core/replication/resources/memory.ts";
import { marginDataBytes } from "#core/replication/resources/memory-allowances.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { between, chance, pick, untilNextMs } from "./draw.ts";
import { CACHE_DATABASE, memorySettingsOf } from "./world/memory-limits.ts";
import { callNode } from "./world/node-call.ts";
import type { World } from "./world/world.ts";

/** How far above its limit a node is taken, in margins. A negative number means not at all. */
const EXCESS = [-1, -1, 0.1, 0.1, 2, 5];
const CHANGES_PER_SECOND = 6;
const WRITES_PER_SECOND = 40;
/** The clock hand needs a cache that is large enough for several keys to be equally idle. */
const PAGES = { all: 500, perWrite: 6 };
/** Longer than all outages of a run, so that only an eviction can remove such a key. */
const TTL_MS = 48 * 3_600_000;

export class FullMemory {
  readonly #world: World;
  readonly #random: Random;
  readonly #ballast = new Map<Memory, number>();
  /** The keys that must stay, given what the client was told. */
  readonly #persisted: string[] = [];
  #count = 0;
  #working = false;
  #hasCache = false;

  constructor(world: World) {
    this.#world = world;
    this.#random = createStream(world.parameters.seed, "full memory");
  }

  start(): void {
    const { maxMemoryBytes, eviction } = memorySettingsOf(this.#world.parameters, 0);
    this.#working = maxMemoryBytes !== undefined;
    this.#hasCache = eviction === "lru";
    if (this.#hasCache) this.#repeat(WRITES_PER_SECOND, () => this.#useCache());
    if (this.#working) {
      this.#repeat(CHANGES_PER_SECOND, () => this.#fillNode());
      this.#repeat(WRITES_PER_SECOND, () => this.#write());
    }
  }

  stop(): void {
    this.#working = false;
    for (const memory of this.#ballast.keys()) this.#setBallast(memory, 0);
  }

  /** Called when the replicas have converged. */
  conclude(): void {
    const replica = this.#world.leader?.node.group.replica;
    const key = replica && this.#persisted.find((key) => replica.get(key)?.value === undefined);
    if (key !== undefined) {
      this.#world.broken("evicted", `${key} is gone although it may not be evicted`, key);
    }
  }

  #repeat(perSecond: number, act: () => void): void {
    this.#world.clock.after(untilNextMs(this.#random, perSecond), () => {
      if (this.#working) {
        act();
        this.#repeat(perSecond, act);
      }
    });
  }

  #fillNode(): void {
    const world = this.#world;
    const { process } = world.machine(between(this.#random, 0, world.machines.length - 1));
    const excess = pick(this.#random, EXCESS);
    if (process !== undefined) {
      const { memory } = process.node;
      const bytes = memory.limitDataBytes + Math.ceil(excess * marginDataBytes(memory.limitBytes));
      world.trace.log(
        `${process.name} ${excess < 0 ? "has room" : `is full by ${excess} margins`}`,
      );
      this.#setBallast(memory, excess < 0 ? 0 : bytes);
    }
  }

  #setBallast(memory: Memory, bytes: number): void {
    memory.add(bytes - (this.#ballast.get(memory) ?? 0));
    this.#ballast.set(memory, bytes);
  }

  #write(): void {
    // Under any other policy than `lru`, the database of the cache is like all others.
    const database = this.#count % 2 === 0 || this.#hasCache ? 0 : CACHE_DATABASE;
    const key = storedKey(database, `session${this.#count++}`);
    const persists = chance(this.#random, 0.5);
    this.#send([{ do: "put", key, value: "1", ttlMs: TTL_MS }], () => {
      const keep = () => void this.#persisted.push(key);
      if (persists) this.#send([{ do: "renew", key, ttlMs: null }], keep);
      else if (this.#hasCache) keep();
    });
  }

  /** The reads make the nodes exchange the usage codes of keys. */
  #useCache(): void {
    const anyKey = () => storedKey(CACHE_DATABASE, `page${between(this.#random, 1, PAGES.all)}`);
    const keys = new Set(Array.from({ length: PAGES.perWrite }, anyKey));
    this.#send(Array.from(keys, (key) => ({ do: "put", key, value: "1" })));
    pick(this.#random, this.#world.machines).process?.node.group.reads.peek(anyKey());
  }

  #send(operations: Operation[], acknowledged = () => {}): void {
    const world = this.#world;
    callNode(world, {
      slot: world.leader?.slot ?? 0,
      latency: this.#random.next(),
      perform: (process) => world.serviceOf(process).execute({ conditions: [], operations }),
      ended: (end) => typeof end === "object" && "answer" in end && acknowledged(),
    });
  }
}
