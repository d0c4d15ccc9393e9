/**
 * The states that one release leaves in its nodes, backups and exports for another. A change that
 * stores something in a new way adds an entry to STATES; see docs/develop/releasing.md.
 */
import { expect } from "bun:test";
import { libraryOf, load } from "../redis/function-corpus.ts";
import { encode, type Line, OK, times, Wire } from "../redis/wire.ts";
import { datasetCommands } from "../support/data/redis-dataset.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { SEED } from "../support/runner/seed.ts";
import { byTier, LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import type { Fleet, Place } from "./fleet.ts";
import type { Release } from "./releases.ts";

/** One pass through all states. The release changes only between stages. */
export interface Stage {
  /** It counts from 0. */
  readonly number: number;
  /** The release that runs the writes. */
  readonly release: Release;
  readonly fleet: Fleet;
  /** The leader, or a worker. */
  readonly entry: Place;
  /**
   * Runs the commands in this database of both the fleet and Redis, whose data is compared after
   * the next change of the release. The samples of samples.ts own the databases 0, 2 and 3.
   */
  write(database: number, lines: readonly Line[]): Promise<void>;
}

export interface State {
  enter(stage: Stage): Promise<void>;
}

/** A Unix time in the year 2100. Unlike a TTL, it is the same for Redis and the fleet. */
const farMs = (hours: number) => 4_102_444_800_000 + 3_600_000 * hours;

/** Sizes on both sides of the limits up to which a collection is packed, or is one chunk. */
const SIZES = byTier({ all: [5, 70, 520], long: [5, 60, 70, 130, 500, 600] });

/** The tag keeps the keys in one partition. */
const flushedKeys = (count: number) => times(count, (index) => `{flushed}${index}`);
/** More than a single node or a group deletes in one batch. */
const SWEPT_KEYS = flushedKeys(20_100);
/** In later stages, more entries survive a flush than a node copies into a new store. */
const LAST_STAGE_WITH_DROP = byTier({ all: 1, long: 0 });

type Members = readonly string[];

/** How to add members to each type, and how to change the first and remove the second. */
const COLLECTIONS = {
  hash: {
    add: (key: string, members: Members) => ["HSET", key, ...members.flatMap((it) => [it, it])],
    change: (key: string) => [`HSET ${key} m0 changed`, `HDEL ${key} m1`],
  },
  set: {
    add: (key: string, members: Members) => ["SADD", key, ...members],
    change: (key: string) => [`SREM ${key} m1`],
  },
  zset: {
    add: (key: string, members: Members) => ["ZADD", key, ...members.flatMap((it) => ["1", it])],
    change: (key: string) => [`ZINCRBY ${key} 0.5 m0`, `ZREM ${key} m1`],
  },
  list: {
    add: (key: string, members: Members) => ["RPUSH", key, ...members],
    change: (key: string) => [`LSET ${key} 0 changed`, `LREM ${key} 1 m1`],
  },
};

/** A stage enters these in order, and its nodes stop right after the last. */
export const STATES: Readonly<Record<string, State>> = {
  "collections that one stage creates, the next changes, and the third deletes": {
    enter: ({ number, write }) =>
      write(
        1,
        Object.entries(COLLECTIONS).flatMap(([type, { add, change }]) =>
          SIZES.flatMap((size) => {
            const keyOf = (age: number) => `${type}:${size}:${number - age}`;
            const members = times(size, (index) => `m${index}`);
            const changes = [...change(keyOf(1)), add(keyOf(1), ["late"])];
            return [add(keyOf(0), members), ...(number > 0 ? changes : []), `DEL ${keyOf(2)}`];
          }),
        ),
      ),
  },

  // Release 0.9 packs only 64 members, and keeps a larger collection packed only in a removal.
  "hashes and sets of hundreds of packed members, which the next stage changes in one way each": {
    enter({ number, write }) {
      const hash = (key: string) => ["HSET", key, ...times(300, (at) => [`m${at}`, "1"]).flat()];
      const set = (key: string) => ["SADD", key, ...times(511, (at) => `${510 - at}`)];
      const changes = [
        { create: hash, change: "HDEL # m0" },
        { create: hash, change: "HSET # late 1" },
        { create: hash, change: `HPEXPIREAT # ${farMs(number)} FIELDS 1 m299` },
        { create: set, change: "SADD # late" },
      ];
      return write(
        1,
        changes.flatMap(({ create, change }, index) => {
          const keyOf = (age: number) => `packed:${index}:${number - age}`;
          return [create(keyOf(0)), change.replace("#", keyOf(1)), `DEL ${keyOf(2)}`];
        }),
      );
    },
  },

  // Releases before 1.0.0-rc.2 pack only 2 KiB, and only 64 members of a sorted set. Those before
  // 1.0.0-rc.3 unpack a larger hash when a field gets a TTL.
  "packed collections of up to 6 KiB, which the next stage changes in one way each": {
    enter({ number, write }) {
      const padded = (size: number, length: number) =>
        times(size, (at) => `m${at}`.padEnd(at < 2 ? 0 : length, "x"));
      const hash = (key: string) => COLLECTIONS.hash.add(key, padded(48, 64));
      const set = (key: string) => COLLECTIONS.set.add(key, padded(500, 12));
      const zset = (key: string) => COLLECTIONS.zset.add(key, padded(127, 40));
      const expire = `HPEXPIREAT # ${farMs(number)} FIELDS 1 m0`;
      const changes = [
        { create: hash, change: "HDEL # m0" },
        { create: hash, change: "HSET # m0 changed" },
        { create: hash, change: expire },
        { create: set, change: "SREM # m0" },
        { create: set, change: "SADD # late" },
        { create: zset, change: "ZPOPMIN #" },
        { create: zset, change: "ZINCRBY # 0.5 m0" },
        { create: zset, change: "COPY # {large}copy REPLACE" },
      ];
      return write(
        1,
        changes.flatMap(({ create, change }, index) => {
          const keyOf = (age: number) => `{large}${index}:${number - age}`;
          return [create(keyOf(0)), change.replace("#", keyOf(1)), `DEL ${keyOf(2)}`];
        }),
      );
    },
  },

  "strings that every stage changes": {
    enter: ({ number, write }) =>
      write(4, [
        "INCR counter",
        `APPEND text ${number}`,
        `SETRANGE chunks ${30_000 * number} stage${number}`,
        `SETBIT bitmap ${800_000 - number} 1`,
        `SET replaced ${number}`,
        `SET string:${number} \x00\xff`,
        `DEL string:${number - 1}`,
      ]),
  },

  "a stream whose entries are delivered in one stage, and acknowledged in the next": {
    enter: ({ number, write }) =>
      write(4, [
        ...(number === 0 ? ["XGROUP CREATE jobs workers 0 MKSTREAM"] : []),
        ...times(3, (index) => `XADD jobs ${number + 1}-${index} job ${index}`),
        `XREADGROUP GROUP workers worker${number} STREAMS jobs >`,
        `XACK jobs workers ${number}-0 ${number}-1`,
        `XDEL jobs ${number}-0`,
      ]),
  },

  "TTLs of keys and fields, which later stages change and remove": {
    enter: ({ number, write }) =>
      write(5, [
        `SET string:${number} 1 PXAT ${farMs(number)}`,
        `PEXPIREAT string:${number - 1} ${farMs(100 + number)}`,
        `PERSIST string:${number - 2}`,
        `SET expired:${number} 1 PX 1`,
        ...SIZES.flatMap((size) => {
          const keyOf = (age: number) => `hash:${size}:${number - age}`;
          const fields = times(size, (index) => `m${index}`);
          return [
            COLLECTIONS.hash.add(keyOf(0), fields),
            `HPEXPIREAT ${keyOf(0)} ${farMs(number)} FIELDS 2 m0 m${size - 1}`,
            `HPEXPIREAT ${keyOf(1)} ${farMs(100 + number)} FIELDS 2 m0 m1`,
            `HPERSIST ${keyOf(1)} FIELDS 1 m${size - 1}`,
            `PEXPIREAT ${keyOf(1)} ${farMs(200 + number)}`,
            `DEL ${keyOf(2)}`,
          ];
        }),
      ]),
  },

  "function libraries that are loaded, replaced and deleted": {
    enter({ number, write }) {
      const library = (age: number) => {
        const name = `stage${number - age}`;
        return load(libraryOf(name, { [name]: `return ${number}` }), "REPLACE");
      };
      return write(4, [
        library(0),
        ...(number >= 1 ? [library(1)] : []),
        ...(number >= 2 ? [`FUNCTION DELETE stage${number - 2}`] : []),
      ]);
    },
  },

  "a save, which the following writes leave behind": {
    async enter({ fleet, write }) {
      if (fleet.isSingleRedisServer) await write(4, ["SAVE"]);
    },
  },

  "random data of every encoding, in a database that is flushed two stages later": {
    async enter({ number, write }) {
      if (!LONG_SUITE) return;
      const database = 6 + (number % 2);
      const options = { seed: SEED + number, databases: [database], hasLibraries: false };
      const commands = datasetCommands({
        ...options,
        hasFieldTtls: true,
        keysPerType: 4,
        largeSize: 300,
      });
      await write(database, ["FLUSHDB", ...commands.map((words) => words.map(String))]);
    },
  },

  "a store that a single node has dropped after a flush": {
    async enter({ number, release, fleet, entry, write }) {
      if (fleet.places.length > 1 || release === "0.9" || number > LAST_STAGE_WITH_DROP) return;
      await write(9, ["FLUSHDB", ...toStore(SWEPT_KEYS)]);
      // Wait for the reply. A digest that begins before the flush entry's commit would prevent the
      // drop.
      await write(9, ["FLUSHDB"]);
      // A digest includes hidden keys.
      const { body } = await untilStatus(200, "GET", `${entry.url}/digest`);
      expect(body.keys).toBeLessThan(SWEPT_KEYS.length / 2);
      await write(9, [`SET ${SWEPT_KEYS[0]} ${number}`]);
    },
  },

  // This state lasts only until its sweep ends, so it must stay the last.
  "a flush entry": {
    async enter({ number, fleet, entry, write }) {
      const isSingle = fleet.places.length === 1;
      const isChosenStage = number === 1;
      // A cluster needs ten times as many keys for a flush entry, and three nodes store those of a
      // group.
      const isDue = LONG_SUITE ? isSingle || isChosenStage : isSingle && isChosenStage;
      if (!isDue) return;
      const keys = fleet.isPartitioned ? flushedKeys(200_100) : SWEPT_KEYS;
      await write(8, ["FLUSHDB"]);
      // Beside a watcher, a single node sweeps its store instead of dropping it.
      const watch = await fetch(`${entry.url}/watch?prefix=unused`);
      expect(watch.status).toBe(200);
      void watch.text().catch(() => {});
      await beginFlush(entry, 8, keys);
      await write(8, [`SET ${keys[0]} ${number}`, `SADD {flushed}later ${number}`]);
    },
  },
};

function toStore(keys: readonly string[]): Line[] {
  return times(Math.ceil(keys.length / 1_000), (at) => {
    return ["MSET", ...keys.slice(1_000 * at, 1_000 * (at + 1)).flatMap((key) => [key, "1"])];
  });
}

/** Stores the keys, and resolves once a flush hides them. A cluster replies after the sweep. */
async function beginFlush({ redisPort }: Place, database: number, keys: readonly string[]) {
  using flusher = new Wire(redisPort);
  using reader = new Wire(redisPort);
  for (const wire of [flusher, reader]) expect(await wire.ask(`SELECT ${database}`)).toBe(OK);
  for (const line of toStore(keys)) expect(await flusher.ask(line)).toBe(OK);
  await flusher.send(encode("FLUSHDB"));
  const isHidden = async () => (await reader.ask(`EXISTS ${keys[0]}`)) === ":0\r\n";
  await waitUntil(isHidden, { what: "the flush to take effect", intervalMs: 1 });
}
