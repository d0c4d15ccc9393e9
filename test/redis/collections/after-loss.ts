/**
 * Judges a store after an election that lost writes: a copy of what it shows must from then on give
 * the same replies. The first letter of a key names its type.
 */
import type { Random } from "#base/random.ts";
import { type Line, times } from "../wire.ts";

export type Ask = (line: Line) => Promise<string>;
type Reply = string | null | Reply[];

export const KEYS = [..."lxhzus"].flatMap((type) => [`${type}0`, `${type}1`]);

/** Random commands whose elements are all distinct. */
export class Workload {
  /** Whether keys may be renamed, copied or divided, which may cost confirmed elements. */
  reshapes = true;
  readonly #random: Random;
  #elements = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  take(count: number): string[] {
    return times(count, () => this.#next()).flat();
  }

  below(limit: number): number {
    return Math.floor(this.#random.next() * limit);
  }

  #pick<T>(...choices: T[]): T {
    return choices[this.below(choices.length)] as T;
  }

  #fresh(): string {
    const name = `e${this.#elements++}`;
    // Some are too long for a chunk, and some fill it early.
    return name.padEnd(this.below(40) === 0 ? this.#pick(200, 300) : 0, ".");
  }

  #next(): string[] {
    const type = this.#pick(..."lllllxxxxxhzus");
    const [key, other] = this.#pick([`${type}0`, `${type}1`], [`${type}1`, `${type}0`]);
    if (this.reshapes && this.below(15) === 0) {
      return [this.#pick(`RENAME ${key} ${other}`, `RENAME ${key} ${other}`, `DEL ${key}`)];
    }
    const size = this.#pick(1, 3, 40, 70, 200);
    const many = (make = () => this.#fresh()) => times(size, make).join(" ");
    const old = () => `e${this.below(this.#elements)}`;
    // About 60 such fields unpack a hash.
    const field = () => `${old()} ${String(size).padEnd(30, ".")}`;
    const id = () => `1-${this.below(400)}`;
    const [group, consumer] = [this.#pick("g", "h"), this.#pick("a", "b")];
    const adds = () => times(Math.min(size, 70), () => `XADD ${key} 1-* f ${this.#fresh()}`);
    const pushes = () => `${this.#pick("RPUSH", "RPUSH", "LPUSH")} ${key} ${many()}`;
    const commands: Record<string, (() => string | string[])[]> = {
      l: [
        pushes,
        pushes,
        () => `${this.#pick("LPOP", "RPOP")} ${key} ${this.#pick(1, 5, 70)}`,
        () => times(20, () => `LREM ${key} 1 ${old()}`),
        () => `LSET ${key} ${this.below(200)} e${this.#elements++}`,
        () => `LTRIM ${key} ${this.reshapes ? this.#pick(1, 70, -100) : 60} -1`,
        () => times(this.reshapes ? 20 : 0, () => `LINSERT ${key} AFTER ${old()} ${this.#fresh()}`),
      ],
      x: [
        adds,
        adds,
        () => `XDEL ${key} ${times(9, id).join(" ")}`,
        () => `XTRIM ${key} MAXLEN ${this.reshapes ? "=" : "~"} ${this.#pick(100, 200, 400)}`,
        () => `XGROUP ${this.#pick(`DESTROY ${key} h`, `DELCONSUMER ${key} h a`)}`,
        () => [
          `XGROUP CREATE ${key} ${group} 0 MKSTREAM`,
          `XREADGROUP GROUP ${group} ${consumer} COUNT ${size} STREAMS ${key} >`,
        ],
        () => `XACK ${key} ${group} ${many(id)}`,
        () => `XAUTOCLAIM ${key} ${group} ${consumer} 0 ${id()} COUNT 9 JUSTID`,
      ],
      h: [() => `HSET ${key} ${many(field)}`, () => `HDEL ${key} ${many(old)}`],
      z: [() => `ZADD ${key} ${many(() => `${size} ${old()}`)}`, () => `ZPOPMIN ${key} ${size}`],
      u: [() => `SADD ${key} ${many()}`, () => `SREM ${key} ${many(old)}`],
      s: [
        () => `SETRANGE ${key} ${this.below(30_000)} ${this.#fresh()}`,
        () => `APPEND ${key} ${"+".repeat(20 * size)}`,
        () => [`SET ${key} ${this.#fresh().padEnd(20_000, "=")}`, `EXPIRE ${key} 5000`],
      ],
    };
    return [this.#pick(...(commands[type] ?? []))()].flat();
  }
}

function parse(text: string): Reply {
  let at = 0;
  function next(): Reply {
    const end = text.indexOf("\r\n", at);
    const [kind, line] = [text[at], text.slice(at + 1, end)];
    at = end + 2;
    if (line === "-1" && kind !== ":") return null;
    if (kind === "*") return times(Number(line), next);
    if (kind !== "$") return line;
    at += Number(line) + 2;
    return text.slice(end + 2, at - 2);
  }
  return next();
}

async function read(ask: Ask, line: Line): Promise<string[]> {
  const reply = parse(await ask(line));
  return Array.isArray(reply) ? (reply as string[]) : reply === null ? [] : [reply];
}

function pairs(flat: readonly string[]): [string, string][] {
  return times(flat.length / 2, (at) => flat.slice(2 * at, 2 * at + 2) as [string, string]);
}

/** The elements of a list or stream, in order. */
export async function elementsOf(ask: Ask, key: string): Promise<string[]> {
  if (key[0] === "l") return await read(ask, `LRANGE ${key} 0 -1`);
  return (await read(ask, `XRANGE ${key} - +`)).map((entry) => entry[1]?.[1] as string);
}

const SIZE = { l: "LLEN", x: "XLEN", h: "HLEN", z: "ZCARD", u: "SCARD", s: "STRLEN" };

/** The commands that create this key as the store shows it. */
export async function copyOf(ask: Ask, key: string): Promise<Line[]> {
  if ((await ask(`EXISTS ${key}`)) === ":0\r\n") return [];
  switch (key[0]) {
    case "l":
      return [["RPUSH", key, ...(await elementsOf(ask, key))]];
    case "h":
      return [
        [
          "HSET",
          key,
          ...pairs(await read(ask, `HGETALL ${key}`))
            .sort()
            .flat(),
        ],
      ];
    case "u":
      return [["SADD", key, ...(await read(ask, `SMEMBERS ${key}`)).sort()]];
    case "z":
      return [["ZADD", key, ...(await read(ask, `ZRANGE ${key} 0 -1 WITHSCORES`)).reverse()]];
    case "s":
      return [["SET", key, ...(await read(ask, `GET ${key}`))]];
    default:
      return await copyOfStream(ask, key);
  }
}

async function copyOfStream(ask: Ask, key: string): Promise<Line[]> {
  const entries = await read(ask, `XRANGE ${key} - +`);
  const records: string[] = [];
  const claimed = new Set<string>();
  for (const fields of await read(ask, `XINFO GROUPS ${key}`)) {
    const { name, "last-delivered-id": lastId } = Object.fromEntries(pairs([...fields]));
    records.push(`XGROUP CREATE ${key} ${name} ${lastId}`);
    for (const [, consumer] of await read(ask, `XINFO CONSUMERS ${key} ${name}`)) {
      records.push(`XGROUP CREATECONSUMER ${key} ${name} ${consumer}`);
    }
    for (const [id = "", consumer, , count] of await read(
      ask,
      `XPENDING ${key} ${name} - + 9999`,
    )) {
      records.push(`XCLAIM ${key} ${name} ${consumer} 0 ${id} FORCE JUSTID RETRYCOUNT ${count}`);
      claimed.add(id);
    }
  }
  // Only an entry that exists can be claimed, so those that are gone are added for a moment.
  const gone = [...claimed.difference(new Set(entries.map(([id]) => id)))];
  const adds = entries.map(([id, fields]) => `XADD ${key} ${id} ${[...(fields ?? [])].join(" ")}`);
  for (const id of gone) {
    const sequenceOf = (text = "") => Number(/1-(\d+)/.exec(text)?.[1]);
    const at = adds.findLastIndex((line) => sequenceOf(line) < sequenceOf(id)) + 1;
    adds.splice(at, 0, `XADD ${key} ${id} f gone`);
  }
  const info = Object.fromEntries(pairs(await read(ask, `XINFO STREAM ${key}`)));
  return [
    `XGROUP CREATE ${key} creator 0 MKSTREAM`,
    `XGROUP DESTROY ${key} creator`,
    ...adds,
    ...records,
    ...gone.map((id) => `XDEL ${key} ${id}`),
    `XSETID ${key} ${info["last-generated-id"]} ENTRIESADDED ${info["entries-added"]}`,
  ];
}

/** Copies the store, and returns the errors of that and the first reply that differs afterward. */
export async function differences(store: Ask, copy: Ask, commands: string[]): Promise<string[]> {
  const found: string[] = [];
  for (const key of KEYS) {
    for (const line of await copyOf(store, key)) {
      const reply = await copy(line);
      if (reply.startsWith("-")) found.push(`${String(line).slice(0, 80)} → ${reply}`);
    }
  }
  const sizes = KEYS.map((key) => `${SIZE[key[0] as keyof typeof SIZE]} ${key}`);
  const counts = ["x0 g", "x0 h", "x1 g", "x1 h"].map((group) => `XPENDING ${group}`);
  for (const line of [...sizes, ...counts, ...commands, ...sizes, ...counts]) {
    const [ours, theirs] = [await store(line), await copy(line)];
    if (ours !== theirs) return [...found, `${line.slice(0, 80)} → ${ours}, not ${theirs}`];
  }
  for (const key of KEYS) {
    const [ours, theirs] = [await copyOf(store, key), await copyOf(copy, key)];
    if (!Bun.deepEquals(ours, theirs)) found.push(`${key} ends with other contents`);
  }
  return found;
}
