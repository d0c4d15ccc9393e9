/**
 * The commands before and after a loss. They build collections of several chunks, and then change
 * them at their ends and in the middle. Each is chosen for what the leader has under its key.
 */

import type { Random } from "#base/random.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { parseRecord } from "#core/entries/collections/group-records.ts";
import { INLINE_LENGTH } from "#core/entries/collections/member-entry.ts";
import { formatId, idOfName } from "#core/entries/collections/stream-entry.ts";
import { CHUNKED_ABOVE } from "#core/entries/formats/chunks.ts";
import { primaryOf, type Replica, readStored, type Stored } from "../collections/stored.ts";
import { COUNTERS, call, LASTING_MS, readAll } from "../collections/workload.ts";
import { between, chance, pick } from "../draw.ts";

/** The type that each key is created with, in the order of the keys. The last key is a spare. */
const TYPES = ["list", "list", "set", "hash", "zset", "stream", "chunks"] as const;
const GROUP = "workers";
const CONSUMERS = ["ann", "bob", "cy"];
const NAMES = Array.from({ length: 30 }, (_, at) => `m${at + 10}`);
/** A collection with this member is not packed. */
const LONG_NAME = "z".repeat(INLINE_LENGTH + 1);

type Choices = (() => Operation | Operation[])[];

export class LossWorkload {
  /** Set once the model judges the replies. It does not know all commands. */
  isJudged = false;
  readonly #random: Random;
  readonly #keys: readonly string[];
  /** A few keys get all commands, so that the lost ones and the others depend on each other. */
  readonly #used: readonly string[];
  readonly #elementLength: number;
  /** How many elements fill a chunk. */
  readonly #perChunk: number;
  readonly #wholeShare: number;
  /** In such a run, the confirmed elements survive, and many chunks change more than once. */
  readonly #sparesEnds: boolean;
  #unique = 0;

  constructor(random: Random, keys: readonly string[]) {
    this.#random = random;
    this.#keys = keys;
    const drawn = [1, 2, 3].map(() => keys[pick(random, [0, 0, 1, 2, 3, 4, 5, 5, 6])] as string);
    this.#used = [...new Set(drawn)];
    [this.#elementLength, this.#perChunk] = pick(random, [
      [240, 4],
      [240, 4],
      [100, 9],
      [0, 64],
    ]);
    this.#wholeShare = pick(random, [0, 0, 0.05, 0.2]);
    this.#sparesEnds = chance(random, 0.4);
  }

  /** The requests that create the collections. */
  creations(): Operation[][] {
    return this.#used.map((key) => this.#create(key));
  }

  /** One request, which may have several operations. */
  draw(replica: Replica): Operation[] {
    const random = this.#random;
    const spare = this.#keys.at(-1) as string;
    const key = pick(random, replica.get(spare)?.value ? [...this.#used, spare] : this.#used);
    if (replica.get(key)?.value === undefined)
      return this.isJudged ? [this.#push(key)] : this.#create(key);
    if (chance(random, this.#wholeShare)) {
      const target = pick(random, [spare, spare, pick(random, this.#used)]);
      return [chance(random, 0.85) ? call("RENAME", key, target) : { do: "delete", key }];
    }
    return [pick(random, this.#choicesFor(key, readStored(replica, key)))()].flat();
  }

  /** Reads the contents and the size of each key. */
  reads(): Operation[] {
    const sizes = ["LLEN", "SCARD", "HLEN", "ZCARD", "XLEN"];
    const keys = [...this.#used, this.#keys.at(-1) as string];
    const more = keys.flatMap((key) => [
      ...sizes.map((name) => call(name, key)),
      call("XRANGE", key, "-", "+"),
      call("XPENDING", key, GROUP),
    ]);
    return [...readAll(keys).operations, ...more];
  }

  /** The requests that empty a list with single pops, or let a group read all of its stream. */
  drain(replica: Replica): Operation[][] {
    const key = pick(this.#random, this.#used);
    const { type, members = [] } = readStored(replica, key) ?? {};
    if (type === "stream") return [[this.#add(key)], [this.#readGroup(key, members.length + 1)]];
    if (type !== "list") return [];
    const pop = call(pick(this.#random, ["LPOP", "RPOP"]), key, "1");
    return [
      [this.#push(key)],
      Array.from({ length: members.length + 2 * this.#perChunk }, () => pop),
    ];
  }

  #create(key: string): Operation[] {
    const random = this.#random;
    const type = TYPES[this.#keys.indexOf(key)] ?? "list";
    // One in five stays packed or undivided, so that a later command converts it.
    const isLarge = chance(random, 0.8);
    const length = isLarge ? between(random, 4, this.#perChunk > 9 ? 5 : 10) * this.#perChunk : 3;
    if (type === "list") return [call("RPUSH", key, ...this.#elements(length))];
    if (type === "stream") {
      const adds = Array.from({ length }, () => this.#add(key));
      return [this.#createGroup(key), ...adds, this.#readGroup(key, 3)];
    }
    if (type === "chunks") {
      const set = call("SET", key, `s${this.#unique++}`.padEnd(CHUNKED_ABOVE + 2_000, "."));
      return isLarge ? [set, this.#count(key)] : [set];
    }
    const names = NAMES.filter(() => chance(random, 0.6));
    return [this.#insert(type, key, isLarge ? [...names, LONG_NAME] : names)];
  }

  #choicesFor(key: string, stored: Stored | undefined): Choices {
    const random = this.#random;
    if (stored === undefined || stored.type === "chunks") {
      const append = () =>
        call("APPEND", key, `a${this.#unique++}`.padEnd(between(random, 1, 1_500), "."));
      return [() => this.#count(key), ...(this.isJudged ? [] : [append])];
    }
    const { type } = stored;
    if (type === "list") return this.#onList(stored);
    if (type === "stream") return this.#onStream(stored);
    const names = () => [...new Set([1, 2, 3].map(() => pick(random, [...NAMES, LONG_NAME])))];
    const remove = type === "set" ? "SREM" : type === "hash" ? "HDEL" : "ZREM";
    const field = () => ["FIELDS", "1", pick(random, NAMES.slice(0, 2)), `v${this.#unique++}`];
    const timed =
      type === "hash" ? [() => call("HSETEX", key, "PX", `${LASTING_MS}`, ...field())] : [];
    return [() => this.#insert(type, key, names()), () => call(remove, key, ...names()), ...timed];
  }

  #onList({ key, members }: Stored): Choices {
    const random = this.#random;
    const any = () => pick(random, members).value;
    const count = () => `${this.#some()}`;
    const inside: Choices = [
      () => call("LREM", key, "1", any()),
      () => call("LREM", key, "1", any()),
      () => call("LINSERT", key, "BEFORE", any(), this.#element()),
      () => call("LSET", key, `${between(random, 0, members.length - 1)}`, this.#element()),
    ];
    if (this.#sparesEnds) return inside;
    return [
      ...inside,
      () => this.#push(key),
      () => this.#push(key),
      () => call("LPUSH", key, ...this.#elements(this.#some())),
      () => call("LPOP", key, count()),
      () => call("RPOP", key, count()),
      () => call("LTRIM", key, `-${Math.max(1, members.length - this.#some())}`, "-1"),
    ];
  }

  #onStream({ key, members, records }: Stored): Choices {
    const random = this.#random;
    const pending = primaryOf(records)
      .map(parseRecord)
      .flatMap((it) => ("id" in it ? it.id : []));
    const anyOf = (ids: string[]) => (ids.length === 0 ? "1-0" : pick(random, ids));
    const kept = () => `${Math.max(1, members.length - this.#some())}`;
    const adds = () => Array.from({ length: this.#some() }, () => this.#add(key));
    const ids = members.map(({ name }) => formatId(idOfName(name)));
    const remove = () => call("XDEL", key, anyOf(ids));
    if (this.#sparesEnds && chance(random, 0.7)) return [remove];
    const judged: Choices = [
      adds,
      adds,
      () => this.#readGroup(key, between(random, 1, 4)),
      () => (records.length === 0 ? this.#createGroup(key) : this.#readGroup(key, this.#some())),
      () => call("XACK", key, GROUP, anyOf(pending)),
      remove,
      () => call("XTRIM", key, "MAXLEN", kept()),
    ];
    if (this.isJudged) return judged;
    const consumer = pick(random, CONSUMERS);
    const removal = chance(random, 0.6)
      ? ["DELCONSUMER", key, GROUP, consumer]
      : ["DESTROY", key, GROUP];
    return [
      ...judged,
      () => call("XTRIM", key, "MAXLEN", "~", kept()),
      () => call("XCLAIM", key, GROUP, consumer, "0", anyOf(pending)),
      () => (chance(random, 0.4) ? call("XGROUP", ...removal) : adds()),
    ];
  }

  #insert(type: string, key: string, names: readonly string[]): Operation {
    if (type === "set") return call("SADD", key, ...names);
    if (type === "hash")
      return call("HSET", key, ...names.flatMap((it) => [it, `v${this.#unique++}`]));
    return call("ZADD", key, ...names.flatMap((name) => [`${between(this.#random, 1, 99)}`, name]));
  }

  #push(key: string): Operation {
    return call("RPUSH", key, ...this.#elements(this.#some()));
  }

  #add(key: string): Operation {
    const element = this.#element();
    return call("XADD", key, `${this.#unique}-0`, "f", element);
  }

  #createGroup(key: string): Operation {
    return call("XGROUP", "CREATE", key, GROUP, "0", "MKSTREAM");
  }

  #readGroup(key: string, count: number): Operation {
    const reader = ["GROUP", GROUP, pick(this.#random, CONSUMERS), "COUNT", `${count}`];
    return call("XREADGROUP", ...reader, "STREAMS", key, ">");
  }

  #count(key: string): Operation {
    const random = this.#random;
    return call(
      "BITFIELD",
      key,
      "INCRBY",
      "u32",
      pick(random, COUNTERS),
      `${between(random, 1, 999)}`,
    );
  }

  /** How many elements a command adds or removes: one, or up to two chunks. */
  #some(): number {
    return chance(this.#random, 0.4) ? 1 : between(this.#random, 1, 2 * this.#perChunk);
  }

  #elements(length: number): string[] {
    return Array.from({ length }, () => this.#element());
  }

  /** A few are too long for a chunk. No ordinary client writes one with this prefix. */
  #element(): string {
    const isLong = chance(this.#random, 0.1 / this.#perChunk);
    return `x${this.#unique++}`.padEnd(isLong ? 300 : this.#elementLength, ".");
  }
}
