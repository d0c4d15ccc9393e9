/** Every kind of reader. Each starts at once, because background work soon hides a stale key. */
import { expect } from "bun:test";
import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { dumpServer, runCommands } from "../../support/data/redis-dataset.ts";
import { call } from "../../support/http/call.ts";
import { EventReader } from "../../support/http/event-stream.ts";
import { HOST } from "../../support/processes/free-port.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { REFERENCES } from "../../support/processes/references.ts";
import { newDirectory } from "../../upgrade/deployments.ts";
import type { Place } from "../../upgrade/fleet.ts";
import { expectExpiryTimes } from "./expiries.ts";
import { DATABASES, type Probe } from "./keyspace.ts";
import { expectOutline, type Item, outlineAt, outlineOf } from "./outlines.ts";
import type { Sequence } from "./sequence.ts";
import { bytesOf, keyOf } from "./series.ts";
import { type Servers, startRedis } from "./servers.ts";
import { MIB } from "./setup.ts";
import { itemsIn } from "./watcher.ts";

type Compared = Pick<Sequence, "servers" | "keyspace">;

/** What is left of the node's volume. */
export type DiskRoom = "ample" | "reserve" | "none";

export interface Reading extends Compared {
  readonly room?: DiskRoom;
  readonly node: Place;
  /** Recently changed keys come first. */
  readonly probes: readonly Probe[];
  /** That of the last change. */
  readonly database: number;
}

export interface Reader {
  readonly weight: number;
  /** It reads the node's own replica. */
  readonly isLocal?: boolean;
  /** It needs one of the few places for backups, which a stalled client may hold. */
  readonly isCopy?: boolean;
  /** It needs a single node, and room on its volume. */
  readonly isSave?: boolean;
  /** It shows only stored writes, so a node refuses it while its disk has failed. */
  readonly needsDisk?: boolean;
  read(reading: Reading): Promise<void>;
}

/** Below what one request may read. The copies compare larger collections. */
const DUMPED_BYTES_MAX = 7 * MIB;
/** Each of these probes may wait for its timeout. */
const WAITING_PROBES = 6;
const PAGE = 1_000;
/** It reads TTLs over HTTP. */
const EXPORT = "an export";

const PROBING_SCRIPT = `return {
  redis.call('TYPE', KEYS[1]), redis.call('EXISTS', ARGV[1]), redis.call('DBSIZE') }`;

function compareAtProbes(linesOf: (key: string) => (string | string[])[], count?: number) {
  return ({ servers, node, probes }: Reading) => {
    const chosen = probes.slice(0, count);
    const lines = chosen.flatMap(({ database, key }) => [`SELECT ${database}`, ...linesOf(key)]);
    return servers.expectSameReplies(node, [lines]);
  };
}

async function compareOverHttp(query: string, { servers, node, probes }: Reading) {
  const compare = async ({ database, key }: Probe) => {
    const url = `${node.url}/kv/${key}?db=${database}&${query}`;
    const { status, body, text } = await call("GET", url);
    expect([200, 404], text).toContain(status);
    const outline = outlineOf(status === 200 ? [body] : []);
    expectOutline(`GET ${url}`, outline, await outlineAt(servers.redis.port, database, key));
  };
  await Promise.all(probes.slice(0, WAITING_PROBES).map(compare));
}

/** `list` resolves to the names of all keys in the database. */
async function compareNames(name: string, reading: Reading, list: () => Promise<string[]>) {
  const { servers, database } = reading;
  const named = (keys: string[]) => new Map(keys.map((key) => [key, "listed"]));
  const actual = await list();
  const expected = await askIn<string[]>(servers.redis.port, database, "KEYS", "*");
  expectOutline(name, named(actual), named(expected));
  expect(actual.length, `the keys of ${name}, with repeats`).toBe(expected.length);
}

async function askIn<T>(port: number, database: number, ...words: (string | number)[]) {
  return (await runCommands(port, [["SELECT", database], words]))[1] as T;
}

/** Another Redis loads `dump.rdb` from the directory. Its digest covers every value and member. */
export async function expectRdb(
  name: string,
  directory: string,
  compared: Compared,
  digest?: unknown,
) {
  const { servers } = compared;
  await using loaded = await startRedis(directory, { clock: servers.clocks?.wall });
  rmSync(directory, { recursive: true });
  const actual = await loaded.ask("DEBUG DIGEST");
  if (actual === digest) return;
  if (digest === undefined && actual === (await servers.redis.ask("DEBUG DIGEST"))) {
    return await expectExpiryTimes(compared, {
      name,
      port: loaded.port,
      isConverted: name === EXPORT,
    });
  }
  for (const database of digest === undefined ? DATABASES : []) {
    const expected = await outlineAt(servers.redis.port, database);
    expectOutline(name, await outlineAt(loaded.port, database), expected);
  }
  throw new Error(`${name} differs from Redis in its digest`);
}

export function copyOfSave(servers: Servers, node: Place): string {
  const directory = newDirectory();
  copyFileSync(join(servers.directoryOf(node), "dump.rdb"), join(directory, "dump.rdb"));
  return directory;
}

/** Runs a program that writes an RDB file to the path after its arguments. */
async function compareOutput(name: string, compared: Compared, command: readonly string[]) {
  const directory = newDirectory();
  const { code, stderr } = await runKvnode([join(directory, "dump.rdb")], { command });
  expect(code, stderr).toBe(0);
  await expectRdb(name, directory, compared);
}

/** See src/core/contracts/api/backup.ts. */
interface BackupLine extends Item {
  readonly db?: number;
  readonly id?: string;
  readonly in?: string;
}

/** Nothing is written meanwhile, so even a line that a later one overrides must be current. */
async function compareBackup(query: string, { servers, node }: Reading): Promise<void> {
  const { status, text } = await call("GET", `${node.url}/backup${query}`);
  expect(status, text.slice(0, 300)).toBe(200);
  const lines: BackupLine[] = JSON.parse(`[${text.trim().replaceAll("\n", ",")}]`);
  expect(lines.at(-1)).toHaveProperty("sha256");
  const members = Map.groupBy(lines, (line) => ("member" in line ? line.in : undefined));
  const stored = lines.filter((line) => "key" in line && ("value" in line || "type" in line));
  for (const database of DATABASES) {
    const items = stored
      .filter(({ db = 0 }) => db === database)
      .map((line) => ({ ...line, size: members.get(line.id)?.length ?? 0 }));
    expectOutline("a backup", outlineOf(items), await outlineAt(servers.redis.port, database));
  }
  for (const { id } of stored) members.delete(id);
  members.delete(undefined);
  if (members.size > 0) throw new Error(`a backup has members of ${members.size} deleted keys`);
}

export const READERS: Record<string, Reader> = {
  "plain reads": {
    weight: 2,
    read: compareAtProbes((key) => [`TYPE ${key}`, `MGET ${key}`, `HGET ${key} f0`, `LLEN ${key}`]),
  },
  "whole values": {
    weight: 2,
    async read({ servers, keyspace, node }) {
      const small = keyspace.live.filter((it) => bytesOf(it) / it.keys <= DUMPED_BYTES_MAX);
      const keysIn = async (database: number) =>
        small
          .filter((series) => series.database === database)
          .map((series) => keyOf(series, series.keys - 1));
      const { keys } = await dumpServer(node.redisPort, { all: true }, keysIn);
      const expected = await dumpServer(servers.redis.port, { all: true }, keysIn);
      await expectExpiryTimes({ servers, keyspace }, { name: node.id, port: node.redisPort });
      for (const [name, key] of Object.entries(expected.keys)) {
        expect(Bun.deepEquals(keys[name]?.value, key.value), `${name} equals Redis's`).toBeTrue();
      }
    },
  },
  "blocking reads": {
    weight: 2,
    read(reading) {
      // BLMOVE is a write, which Redis too refuses on a full disk.
      const moveOf = (key: string) =>
        reading.room === "none" ? [] : [`BLMOVE ${key} ${key} LEFT RIGHT 0.005`];
      const linesOf = (key: string) => [...moveOf(key), `XREAD COUNT 2 BLOCK 5 STREAMS ${key} 0`];
      return compareAtProbes(linesOf, WAITING_PROBES)(reading);
    },
  },
  scripts: { weight: 2, read: compareAtProbes((key) => [["EVAL", PROBING_SCRIPT, "1", key, key]]) },
  "HTTP reads": { weight: 1, read: (reading) => compareOverHttp("level=linearizable", reading) },
  "local reads": { weight: 1, isLocal: true, read: (it) => compareOverHttp("level=local", it) },
  "waiting reads": {
    weight: 3,
    isLocal: true,
    needsDisk: true,
    read: (it) => compareOverHttp("wait=20ms", it),
  },
  KEYS: {
    weight: 1,
    read: (it) =>
      compareNames("KEYS", it, () => askIn(it.node.redisPort, it.database, "KEYS", "*")),
  },
  SCAN: {
    weight: 1,
    read: (reading) =>
      compareNames("SCAN", reading, async () => {
        const { node, database } = reading;
        const pages: [cursor: string, keys: string[]][] = [];
        do {
          const cursor = pages.at(-1)?.[0] ?? 0;
          pages.push(await askIn(node.redisPort, database, "SCAN", cursor, "COUNT", 5 * PAGE));
        } while (pages.at(-1)?.[0] !== "0");
        return pages.flatMap(([, keys]) => keys);
      }),
  },
  "an HTTP listing": {
    weight: 1,
    isLocal: true,
    read: (reading) =>
      compareNames("GET /kv", reading, async () => {
        const url = `${reading.node.url}/kv?db=${reading.database}&limit=${PAGE}`;
        const pages: { items: Item[]; next: string | null }[] = [];
        do {
          const after = pages.length > 0 ? `&after=${pages.at(-1)?.next}` : "";
          const { status, body, text } = await call("GET", url + after);
          expect(status, text.slice(0, 300)).toBe(200);
          pages.push(body);
        } while (pages.at(-1)?.next !== null);
        return pages.flatMap(({ items }) => items.map(({ key }) => key));
      }),
  },
  RANDOMKEY: {
    weight: 1,
    async read({ servers: { redis }, node, database }) {
      const key = await askIn<string | null>(node.redisPort, database, "RANDOMKEY");
      const check = key === null ? ["DBSIZE"] : ["EXISTS", key];
      const what = `Redis's ${check[0]}, after RANDOMKEY has returned ${key}`;
      expect(await askIn<number>(redis.port, database, ...check), what).toBe(key === null ? 0 : 1);
    },
  },
  DBSIZE: { weight: 1, read: compareAtProbes(() => ["DBSIZE"], WAITING_PROBES) },
  "INFO keyspace": {
    weight: 2,
    isLocal: true,
    async read({ servers, node }) {
      const replies = await servers.send(node, [["INFO keyspace"]]);
      const [actual, expected] = replies.map((it) => `${it}`.match(/db\d+:keys=\d+,expires=\d+/g));
      expect(actual, "INFO keyspace").toEqual(expected);
    },
  },
  "a new watch": {
    weight: 2,
    isLocal: true,
    needsDisk: true,
    async read({ servers, node, database }) {
      const reader = new EventReader(`${node.url}/watch?db=${database}`);
      const events = await reader.upTo("caught-up").finally(() => reader.close());
      const puts = events.flatMap(itemsIn).filter((it) => "value" in it || "type" in it);
      expectOutline("a new watch", outlineOf(puts), await outlineAt(servers.redis.port, database));
    },
  },
  "a backup": {
    weight: 3,
    isCopy: true,
    needsDisk: true,
    read: (reading) => compareBackup("", reading),
  },
  "a local backup": {
    weight: 1,
    isLocal: true,
    isCopy: true,
    read: (reading) => compareBackup("?level=local", reading),
  },
  [EXPORT]: {
    weight: 1,
    needsDisk: true,
    isCopy: true,
    read: (it) =>
      compareOutput(EXPORT, it, [...it.servers.command, "export", "--node", it.node.url]),
  },
  "redis-cli --rdb": {
    weight: 1,
    isCopy: true,
    read(reading) {
      const cli = REFERENCES["Redis 7.4"].program.replace(/server$/, "cli");
      const command = [cli, "-h", HOST, "-p", `${reading.node.redisPort}`, "--rdb"];
      return compareOutput("a download", reading, command);
    },
  },
  SAVE: {
    weight: 2,
    isSave: true,
    async read({ servers, keyspace, node }) {
      await servers.save(node, "SAVE");
      await expectRdb("a save", copyOfSave(servers, node), { servers, keyspace });
    },
  },
};
