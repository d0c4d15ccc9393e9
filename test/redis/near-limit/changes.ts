/** The changes that an application makes to its data. None takes the live data into the margin. */
import { type Random, randomBelow } from "#base/random.ts";
import { chance, pick } from "../../simulation/draw.ts";
import { DATABASES, type Keyspace, NAMES } from "./keyspace.ts";
import {
  bytesOf,
  COLLECTIONS,
  drawSeries,
  type Expiry,
  entriesOf,
  keyOf,
  keysOf,
  membersOf,
  type Series,
  split,
  type Words,
} from "./series.ts";

export interface Change {
  /** For the report of a failure. */
  readonly text: string;
  readonly database: number;
  readonly commands: readonly Words[];
  /** It writes more than a transaction may. */
  readonly needsOwnRequest?: boolean;
}

/** Records the change in the keyspace, and returns it. Returns nothing if it is impossible now. */
type Draw = (keyspace: Keyspace, random: Random) => Change | undefined;

/** Below what one request may write in a full node; see docs/reference/limits.md. */
const ATOMIC_ENTRIES_MAX = 50_000;
const ATOMIC_COPIED_BYTES_MAX = 10 * 1024 ** 2;
/** These keep a sequence quick. */
const RENAMED_KEYS_MAX = 2_000;
const ADDED_MEMBERS_MAX = 5_000;

export function describeSeries(series: Series): string {
  const { database, name, keys, type, first, end, valueBytes, expiry } = series;
  const size = type === "string" ? `${valueBytes} B` : `${end - first} × ${valueBytes} B`;
  const until = expiry ? `, until ${new Date(expiry.atMs).toISOString()}` : "";
  return `${name} in db ${database} (${keys} × ${type} of ${size}${until})`;
}

function changeOf(verb: string, series: Series, commands: readonly Words[]): Change {
  return { text: `${verb} ${describeSeries(series)}`, database: series.database, commands };
}

function setOf(pair: Words, expiry: Expiry | undefined): Words {
  if (expiry === undefined) return ["SET", ...pair];
  const { atMs, ttlMs } = expiry;
  return ["SET", ...pair, ...(ttlMs === undefined ? ["PXAT", `${atMs}`] : ["PX", `${ttlMs}`])];
}

function expireOf(key: string, { atMs, ttlMs }: Expiry): Words {
  return ttlMs === undefined ? ["PEXPIREAT", key, `${atMs}`] : ["PEXPIRE", key, `${ttlMs}`];
}

/** The commands that create one key of the series. */
export function creationOf(series: Series, index: number): Words[] {
  const { type, first, end, expiry } = series;
  const key = keyOf(series, index);
  if (type === "string") {
    return membersOf(series, index, index + 1).map(([, value]) => setOf([key, value], expiry));
  }
  const adds = COLLECTIONS[type].add(key, membersOf(series, first, end));
  return expiry ? [...adds, expireOf(key, expiry)] : adds;
}

/** Writes the series over the old one, whose place it takes. */
export function store(series: Series, old: Series | undefined, random: Random): Change {
  const { type, expiry } = series;
  // A string simply overwrites a key of any type.
  const doomed = (old ? keysOf(old) : []).slice(type === "string" ? series.keys : 0);
  const deletes = split(["DEL"], doomed, (key) => [key]);
  const verb = old ? `replace ${describeSeries(old)} with` : "fill";
  if (type === "string" && !expiry && !(series.keys < 5_000 && chance(random, 1 / 2))) {
    const pairs = membersOf(series, 0, series.keys).map(([at, it]) => [keyOf(series, at), it]);
    return changeOf(verb, series, [...deletes, ...split(["MSET"], pairs, (pair) => pair)]);
  }
  const creations = keysOf(series).flatMap((_, index) => creationOf(series, index));
  return changeOf(verb, series, [...deletes, ...creations]);
}

export function drawPlace(keyspace: Keyspace, random: Random) {
  const place = { database: pick(random, DATABASES), name: pick(random, NAMES) };
  const generation = keyspace.nextGeneration();
  return { ...place, generation, expiry: keyspace.drawExpiry(generation, random) };
}

/** Larger series are likelier, because they leave more to reclaim. */
export function drawLive(keyspace: Keyspace, random: Random): Series | undefined {
  const { live } = keyspace;
  if (live.length === 0) return undefined;
  const sizeOf = pick(random, [bytesOf, entriesOf]);
  const largest = live.reduce((one, other) => (sizeOf(other) > sizeOf(one) ? other : one));
  return chance(random, 2 / 3) ? largest : pick(random, live);
}

function fillAt(place: ReturnType<typeof drawPlace>, keyspace: Keyspace, random: Random) {
  const old = keyspace.at(place.database, place.name);
  const share = pick(random, [1, 1, 1, 1, 0.7, 0.2, 0.02]);
  const bytes = share * (keyspace.roomBytes + (old ? bytesOf(old) : 0));
  const series = drawSeries(random, place, keyspace.drawRoom(bytes, random));
  if (series.keys <= 0) return undefined;
  keyspace.put(series);
  return store(series, old, random);
}

export function remove(series: Series, keyspace: Keyspace, random: Random): Change {
  const command = pick(random, ["DEL", "UNLINK"]);
  const commands = split([command], keysOf(series), (key) => [key]);
  keyspace.remove(series);
  return changeOf(command, series, commands);
}

/** Without a database, it flushes all. */
export function flush(database: number | undefined, keyspace: Keyspace, random: Random): Change {
  const all = [...keyspace.live, ...keyspace.doubtful];
  const flushed = all.filter((it) => database === undefined || it.database === database);
  const keys = flushed.reduce((sum, series) => sum + series.keys, 0);
  const name = database === undefined ? "FLUSHALL" : "FLUSHDB";
  const words = [name, ...pick(random, [[], [], ["ASYNC"], ["SYNC"]])];
  for (const series of flushed.toSorted((one, other) => entriesOf(one) - entriesOf(other))) {
    keyspace.remove(series);
  }
  return {
    text: `${words.join(" ")} in db ${database ?? 0} (${keys} keys)`,
    database: database ?? 0,
    commands: [words],
    needsOwnRequest: keys > ATOMIC_ENTRIES_MAX,
  };
}

/** A new TTL or name may write a string again. */
function copiesTooMuch(series: Series): boolean {
  return series.type === "string" && bytesOf(series) > ATOMIC_COPIED_BYTES_MAX;
}

export function expire(series: Series, keyspace: Keyspace, ttlMs: number): Change {
  const commands = keysOf(series).map((key) => ["PEXPIRE", key, `${ttlMs}`]);
  keyspace.remove(series);
  const change = changeOf(`expire in ${ttlMs} ms`, series, commands);
  return { ...change, needsOwnRequest: copiesTooMuch(series) };
}

/** Lets a change choose one of the live series. */
function ofLive(draw: (series: Series, ...others: Parameters<Draw>) => Change | undefined): Draw {
  return (keyspace, random) => {
    const series = drawLive(keyspace, random);
    return series && draw(series, keyspace, random);
  };
}

export const REMOVALS: Record<string, { weight: number; draw: Draw }> = {
  delete: { weight: 2, draw: ofLive(remove) },
  "flush a database": {
    weight: 5,
    draw: ofLive(({ database }, ...rest) => flush(database, ...rest)),
  },
  "flush all": { weight: 1, draw: (keyspace, random) => flush(undefined, keyspace, random) },
  trim: {
    weight: 1,
    draw: ofLive((series, keyspace, random) => {
      const { type, first, end } = series;
      const count = Math.min(randomBelow(random, end - first), ATOMIC_ENTRIES_MAX);
      if (type === "string" || count === 0) return undefined;
      const members = membersOf(series, first, first + count);
      const trim = (key: string) => COLLECTIONS[type].trim(key, members, end - first - count);
      keyspace.put({ ...series, first: first + count });
      return changeOf(`trim ${count} members of`, series, keysOf(series).flatMap(trim));
    }),
  },
};

export const CHANGES: typeof REMOVALS = {
  ...REMOVALS,
  fill: {
    weight: 12,
    draw: (keyspace, random) => fillAt(drawPlace(keyspace, random), keyspace, random),
  },
  replace: {
    weight: 4,
    draw: ofLive(({ database, name }, keyspace, random) =>
      fillAt({ ...drawPlace(keyspace, random), database, name }, keyspace, random),
    ),
  },
  grow: {
    weight: 2,
    draw: ofLive((series, keyspace, random) => {
      const { type, keys, end } = series;
      const grown = { ...series, end: end + pick(random, [1, 1, 60, 500, end]) };
      const added = keys * (grown.end - end);
      const fits =
        added <= ADDED_MEMBERS_MAX && bytesOf(grown) - bytesOf(series) <= keyspace.roomBytes;
      if (type === "string" || !fits) return undefined;
      const members = membersOf(series, end, grown.end);
      const add = (key: string) => COLLECTIONS[type].add(key, members);
      keyspace.put(grown);
      return changeOf(`add ${members.length} members to`, series, keysOf(series).flatMap(add));
    }),
  },
  rename: {
    weight: 1,
    draw: ofLive((series, keyspace, random) => {
      const renamed = { ...series, name: pick(random, NAMES) };
      if (renamed.name === series.name || series.keys > RENAMED_KEYS_MAX) return undefined;
      const old = keyspace.at(series.database, renamed.name);
      const deletes = split(["DEL"], (old ? keysOf(old) : []).slice(series.keys), (key) => [key]);
      const renames = keysOf(series).map((key, at) => ["RENAME", key, keyOf(renamed, at)]);
      keyspace.remove(series);
      keyspace.put(renamed);
      const verb = `rename to ${old ? describeSeries(old) : renamed.name}:`;
      const change = changeOf(verb, series, [...deletes, ...renames]);
      return { ...change, needsOwnRequest: copiesTooMuch(series) };
    }),
  },
};
