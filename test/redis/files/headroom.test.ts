/** A switch from Redis leaves at least half of the headroom that Redis had. */
import { describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { toDataBytes, toProcessBytes } from "#core/replication/resources/memory-units.ts";
import { limitsOf } from "#server/redis-server/config/limits.ts";
import { limitsFor, shortageAt } from "#server/redis-server/files/load-limits.ts";
import { runShell } from "../../support/processes/beside-files.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { encode, times } from "../wire.ts";
import { start } from "./in-process.ts";
import {
  APPEND_ONLY,
  IN_MEMORY,
  keysAfterStart,
  limit,
  MIB,
  pages,
  refusalOf,
  VALUE,
  withFile,
} from "./switch-files.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
/** These values take 2.9 MiB in kvnode. If Redis used 1 MiB, they need a limit of 4.7 MiB. */
const PAGES = 30;
const TIGHT = limit("allkeys-lru", "4mb");

const dumpWith = (rdb = pages(PAGES, MIB)) => withFile(newDirectory(), "dump.rdb", [rdb]);

test.each([
  [undefined, 60, 20, true],
  ["headroom", 61, 20, true],
  [undefined, 99, 20, false],
  [undefined, 99, 0, true],
  [undefined, 99, 150, true],
  ["room", 100, 150, false],
] as const)(
  "below a limit of 100, the shortage is %p for %d, which took %d in Redis (persistence: %p)",
  (shortage, dataBytes, redisBytes, persists) => {
    const sizes = { dataBytes, estimatedBytes: 0, redisBytes };
    expect(shortageAt(sizes, { limitBytes: 100, persists })).toBe(shortage);
  },
);

test.each([
  [10, 4, 0, 16],
  [10, 0, 0, 20],
  [18, 18, 0, 20],
  [10, 4, 10, 18],
])(
  "data of %d MiB that took %d in Redis, with %d estimated, needs a limit of %d",
  (data, redis, estimated, maxmemoryMib) => {
    const sizes = {
      dataBytes: data * MIB,
      redisBytes: redis * MIB,
      estimatedBytes: estimated * MIB,
    };
    expect(limitsFor(sizes)).toMatchObject({ maxmemoryMib });
  },
);

test.each([
  "allkeys-lru",
  "allkeys-lfu",
  "allkeys-random",
  "volatile-lru",
  "volatile-lfu",
  "volatile-random",
  "volatile-ttl",
])(
  "%s refuses a switch that leaves little headroom, and names a limit that passes",
  async (policy) => {
    const [directory, flags] = [dumpWith(), limit(policy, "4mb")];
    const { message, fitting } = await refusalOf(directory, flags);
    expect(message).toContain("less than half of Redis's headroom below kvnode's limit of 4MiB");
    expect(fitting).toEqual(["--maxmemory", "5mb"]);
    expect(await keysAfterStart(directory, [...flags, ...fitting])).toBe(PAGES);
  },
);

test("a refusal of data that does not fit names a limit with enough headroom", async () => {
  const [directory, flags] = [dumpWith(), limit("allkeys-lru", "2mb")];
  const { message, fitting } = await refusalOf(directory, flags);
  expect(message).toContain("does not fit");
  expect(fitting).toEqual(["--maxmemory", "5mb"]);
  expect(await keysAfterStart(directory, [...flags, ...fitting])).toBe(PAGES);
});

test("without maxmemory, the headroom is below the limit of the process", async () => {
  const [directory, flags] = [dumpWith(pages(100, 5 * MIB)), ["--maxmemory-policy", "allkeys-lru"]];
  const small = { KVNODE_MAX_MEMORY: `${toProcessBytes(12 * MIB)}` };
  const { message, fitting } = await refusalOf(directory, flags, small);
  expect(message).toContain("headroom below kvnode's limit of 12MiB");
  expect(await keysAfterStart(directory, [...flags, ...fitting], small)).toBe(100);
});

test("the named maxmemory is in effect in the named container, and passes exactly", () => {
  for (let mib = 2; mib < 20_000; mib += 7) {
    const sizes = { dataBytes: mib * MIB, redisBytes: MIB, estimatedBytes: 0 };
    const { maxmemoryMib, containerMib } = limitsFor(sizes);
    const container = { bytes: containerMib * MIB, source: "the cgroup limit" } as const;
    const { MAX_MEMORY = 0 } = limitsOf({ maxmemory: maxmemoryMib * MIB }, container, []);
    const node = { limitBytes: toDataBytes(MAX_MEMORY), persists: true };
    expect(shortageAt(sizes, node), `${mib} MiB`).toBeUndefined();
  }
});

test("the risk can be accepted, and later starts do not ask again", async () => {
  const directory = dumpWith();
  runShell((await refusalOf(directory, TIGHT)).accept);
  expect(await keysAfterStart(directory, TIGHT)).toBe(PAGES);
  expect(readdirSync(directory).filter((name) => name.startsWith("kvnode.tight"))).toEqual([]);
  expect(await keysAfterStart(directory, TIGHT)).toBe(PAGES);
});

test("accepting the risk does not let a start with a lower limit drop keys", async () => {
  const directory = dumpWith();
  runShell((await refusalOf(directory, TIGHT)).accept);
  const { message } = await refusalOf(directory, limit("allkeys-lru", "2mb"));
  expect(message).toContain("To lose the keys that do not fit instead");
});

test.each([
  ["noeviction", pages(PAGES, MIB), limit("noeviction", "4mb")],
  [
    "keys that the policy protects",
    pages(PAGES, MIB, { expires: false }),
    limit("volatile-lru", "4mb"),
  ],
  ["a full cache", pages(PAGES, 0.9 * 3_050_000), limit("allkeys-lru", "3050000")],
  ["a node without persistence", pages(PAGES, MIB), [...TIGHT, ...IN_MEMORY]],
  ["a file of kvnode", pages(PAGES), TIGHT],
  ...[null, 0, -MIB, "many", 2 ** 60].map(
    (used) => [`a used-mem of ${used}`, pages(PAGES, used), TIGHT] as const,
  ),
] as const)("no headroom is required with %s", async (_, rdb, flags) => {
  await using node = await start(dumpWith(rdb), [...flags]);
  expect(await node.ask("DBSIZE")).toBe(PAGES);
});

test("files that kvnode already owns need no headroom when it loads them again", async () => {
  const directory = dumpWith();
  await using first = await start(directory);
  await first.ask("SET unsaved 1");
  await first.ask("SHUTDOWN NOSAVE").catch(() => undefined);
  await first.ended;
  await using second = await start(directory, TIGHT);
  expect(await second.ask("DBSIZE")).toBe(PAGES);
});

describe("append-only files", () => {
  const flags = [...TIGHT, ...APPEND_ONLY];
  const logWith = (...parts: (Buffer | string)[]) =>
    withFile(newDirectory(), "appendonly.aof", parts);
  const sets = (count: number) => times(count, (at) => encode(`SET new:${at} ${VALUE}`));

  test.each([
    ["only a base", () => logWith(pages(PAGES, MIB))],
    ["data that has changed", () => logWith(pages(PAGES, MIB), encode(`SET 0 ${VALUE}`))],
    // A third of the base remains, so a third of its `used-mem` counts.
    [
      "data that has shrunk",
      () => logWith(pages(3 * PAGES, 3 * MIB), encode(`DEL ${times(2 * PAGES, String).join(" ")}`)),
    ],
  ])("with %s need headroom", async (_, create) => {
    const directory = create();
    const { fitting } = await refusalOf(directory, flags);
    expect(fitting).toEqual(["--maxmemory", "5mb"]);
    expect(await keysAfterStart(directory, [...flags, ...fitting])).toBe(PAGES);
  });

  test.each([
    ["data that has grown", () => logWith(pages(PAGES - 1, MIB), ...sets(1))],
    ["no base", () => logWith(...sets(PAGES))],
  ])("with %s must only fit, and a refusal names twice their size", async (_, create) => {
    expect(await keysAfterStart(create(), flags)).toBe(PAGES);
    const directory = create();
    const { fitting } = await refusalOf(directory, [...flags, "--maxmemory", "2mb"]);
    expect(fitting).toEqual(["--maxmemory", "6mb"]);
    expect(await keysAfterStart(directory, [...flags, ...fitting])).toBe(PAGES);
  });
});
