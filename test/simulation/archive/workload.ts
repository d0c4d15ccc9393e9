/**
 * The archive's own client. It writes keys of all types in two databases that no other client uses,
 * in bursts, so that one round of commits often creates a collection and replaces it.
 */
import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { INLINE_LENGTH } from "#core/entries/collections/member-entry.ts";
import { storedKey } from "#core/entries/keys/databases.ts";
import { createStream } from "#playground/simulation/draw.ts";
import { FLUSH_OPTIONS } from "#server/redis/commands/keys/flush-call.ts";
import { COUNTERS, call, padded, requestOf } from "../collections/workload.ts";
import { between, chance, logUniform, pick, untilNextMs } from "../draw.ts";
import { asScript } from "../transactions/scripts.ts";
import { callNode } from "../world/node-call.ts";
import type { World } from "../world/world.ts";
import { TTL_UNIT_MS } from "./contents.ts";
import type { ArchiveParameters } from "./parameters.ts";

export const DATABASES = [3, 4];
/** The first letters of the keys. */
export const PREFIXES = ["a:", "b:"];
const TYPES = ["plain", "large", "list", "set", "hash", "zset", "stream"] as const;
/** The long one turns a packed collection into one entry per member. */
const NAMES = ["a", "b", "\xff", "f".repeat(INLINE_LENGTH + 1)];
const BURST_MAX = 5;

export const OWN_KEYS = DATABASES.flatMap((database) =>
  PREFIXES.flatMap((prefix) => TYPES.map((type) => storedKey(database, prefix + type))),
);

export class ArchiveWorkload {
  /** Whether a flush may delete the keys of the other clients too. */
  flushesAll = false;
  readonly #world: World;
  readonly #parameters: ArchiveParameters;
  readonly #random: Random;
  #unique = 0;
  #stop = () => {};

  constructor(world: World, parameters: ArchiveParameters) {
    this.#world = world;
    this.#parameters = parameters;
    this.#random = createStream(world.parameters.seed, "archive workload");
  }

  start(): void {
    const pauseMs = untilNextMs(this.#random, 1_000 / this.#parameters.thinkMs);
    this.#stop = this.#world.clock.after(pauseMs, () => {
      this.burst();
      this.start();
    });
  }

  stop(): void {
    this.#stop();
  }

  /** Half of the requests of a burst are for one key. */
  burst(): void {
    const [world, random] = [this.#world, this.#random];
    const favorite = this.#anyKey();
    const draw = () => this.#operation(chance(random, 0.5) ? favorite : this.#anyKey());
    for (let left = between(random, 1, BURST_MAX); left > 0; left--) {
      const flushes = chance(random, this.#parameters.flushShare);
      const length = chance(random, 0.8) ? 1 : between(random, 2, 3);
      const request = requestOf(...(flushes ? [this.#flush()] : Array.from({ length }, draw)));
      callNode(world, {
        slot: world.leader?.slot ?? 0,
        latency: random.next(),
        perform: ({ service }) => service.execute(request),
        ended: () => {},
      });
    }
  }

  #anyKey(): Key {
    const random = this.#random;
    const type = pick(random, TYPES);
    return { database: pick(random, DATABASES), name: pick(random, PREFIXES) + type, type };
  }

  /** With a limit of 0 keys, a flush writes a mark. */
  #flush(): Operation {
    const random = this.#random;
    const name = this.flushesAll && chance(random, 0.3) ? "FLUSHALL" : "FLUSHDB";
    const keysMax = pick(random, ["0", "0", "1000"]);
    const args = [name, FLUSH_OPTIONS.mayHide, keysMax, keysMax];
    return { ...asScript([]), args, database: pick(random, DATABASES), script: undefined };
  }

  #operation({ database, name, type }: Key): Operation {
    const random = this.#random;
    const key = storedKey(database, name);
    const inDatabase = (args: string[]): Operation => {
      const made = call(...args) as Extract<Operation, { do: "call" }>;
      return { ...made, key, keys: made.keys.map((own) => storedKey(database, own)), database };
    };
    if (chance(random, 0.25)) {
      const twin = `${pick(random, PREFIXES)}${type}`;
      return pick<Operation>(random, [
        { do: "delete", key },
        { do: "delete", key },
        { do: "renew", key, ttlMs: chance(random, 0.7) ? this.#ttlMs() : null },
        inDatabase(chance(random, 0.5) ? ["RENAME", name, twin] : ["COPY", name, twin, "REPLACE"]),
      ]);
    }
    if (type !== "plain") return inDatabase(this.#command(type, name));
    // A value may return, and an undo then has nothing to write.
    const value = `${chance(random, 0.3) ? 0 : this.#unique++}`;
    return chance(random, 0.5)
      ? { do: "put", key, value, ...(chance(random, 0.3) && { ttlMs: this.#ttlMs() }) }
      : { do: "put", key, value: `\xff\n${value}`, type: "string" };
  }

  #ttlMs(): number {
    const random = this.#random;
    if (chance(random, 0.3)) return Math.ceil(logUniform(random, 1, 1_000));
    return between(random, 1, 3) * TTL_UNIT_MS;
  }

  #command(type: Exclude<Key["type"], "plain">, key: string): string[] {
    const random = this.#random;
    const any = <T>(...items: T[]) => pick(random, items);
    const names = [...new Set([1, 2, 3].map(() => pick(random, NAMES)))];
    const element = () => padded(`e${this.#unique++}`, random);
    const field = ["FIELDS", "1", pick(random, NAMES)];
    // invariants/bounds.ts allows only small messages on top of a short queue.
    const offsets = this.#world.parameters.linkQueueBytes > 2 ** 20 ? COUNTERS : ["0"];
    switch (type) {
      case "large":
        return ["BITFIELD", key, "INCRBY", "u32", pick(random, offsets), "1"];
      case "list":
        return any(
          [any("RPUSH", "LPUSH"), key, ...Array.from({ length: any(1, 3, 11) }, element)],
          [any("LPOP", "RPOP"), key, any("1", "5")],
          any(["LSET", key, `${between(random, 0, 9)}`, element()], ["LTRIM", key, "-9", "-1"]),
        );
      case "set":
        return [any("SADD", "SADD", "SREM"), key, ...names];
      case "hash":
        return any(
          ["HSET", key, ...names.flatMap((name) => [name, `v${this.#unique++}`])],
          ["HSET", key, pick(random, NAMES), "v"],
          ["HDEL", key, ...names],
          any(["HPEXPIRE", key, `${this.#ttlMs()}`, ...field], ["HPERSIST", key, ...field]),
        );
      case "zset":
        return any(
          ["ZADD", key, ...names.flatMap((name) => [`${between(random, 1, 9)}`, name])],
          ["ZPOPMIN", key],
        );
      case "stream":
        return any(
          ["XADD", key, "MAXLEN", "8", "*", "f", element()],
          ["XADD", key, "*", "f", element()],
          ["XGROUP", "CREATE", key, "g", "0", "MKSTREAM"],
          ["XREADGROUP", "GROUP", "g", any("c", "d"), "COUNT", "2", "STREAMS", key, ">"],
          any(["XGROUP", "DELCONSUMER", key, "g", "c"], ["XGROUP", "DESTROY", key, "g"]),
        );
    }
  }
}

interface Key {
  readonly database: number;
  readonly name: string;
  readonly type: (typeof TYPES)[number];
}
