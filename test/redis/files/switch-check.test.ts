/** The dry run predicts what the first start does with Redis's files. */
import { describe, expect, spyOn, test } from "bun:test";
import { SwitchCheck } from "#tools/cli/import/redis/switch-check.ts";
import { numberInInfo } from "../../support/checks/figures.ts";
import { copyDirectory } from "../../support/data/directories.ts";
import { runCommands } from "../../support/data/redis-dataset.ts";
import { commandsFor } from "../../support/data/shapes.ts";
import { HOST } from "../../support/processes/free-port.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { hasReference, REFERENCES, type Reference } from "../../support/processes/references.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { start } from "./in-process.ts";
import {
  APPEND_ONLY,
  followers,
  IN_MEMORY,
  keysAfterStart,
  limit,
  MIB,
  refusalOf,
  VALUE,
} from "./switch-files.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const SAVES = ["--save", "3600 1"];
const SETS = 40;
/** The one value of 100 kB needs a limit of 150 kB. */
const TIGHT = { maxmemory: 140_000, used_memory: 50_000 };
const LOGGED = { ...TIGHT, aof_enabled: 1, aof_base_size: 1_000, aof_current_size: 2_000 };

test.each([
  ["fits", { maxmemory: 0 }],
  ["fits", { maxmemory: 200_000 }],
  ["full", { maxmemory_policy: "noeviction" }],
  ["full", { maxmemory_policy: "volatile-ttl", db0: "keys=1,expires=0" }],
  ["refuses", { maxmemory_policy: "volatile-ttl" }],
  ["refuses", { used_memory: 89_999 }],
  ["drops", {}],
  ["refuses", TIGHT],
  ["fits", { ...TIGHT, maxmemory: 151_000 }],
  ["fits", { ...TIGHT, maxmemory_policy: "noeviction" }],
  ["fits", { maxmemory: 101_000, used_memory: 91_000 }],
  ["refuses", LOGGED],
  ["fits", { ...LOGGED, aof_base_size: 88 }],
] as const)("a dry run says %s for the INFO fields %j", async (outcome, fields) => {
  const cache = { maxmemory: 100_000, used_memory: 90_000, maxmemory_policy: "allkeys-lfu" };
  const lines = Object.entries({ ...cache, db0: "keys=1,expires=1", ...fields });
  const info = lines.map((field) => field.join(":")).join("\r\n");
  const check = new SwitchCheck({ info, keyCount: 1, saves: true, hasPreamble: true });
  await check.add({ key: "page", value: JSON.stringify(VALUE) });
  using _ = spyOn(process.stderr, "write").mockReturnValue(true);
  expect(check.report()).toMatchObject({ neededMaxmemory: MIB, switchOutcome: outcome });
});

async function redisWith(flags: readonly string[], reference: Reference = "Redis 7.4") {
  const directory = newDirectory();
  const server = await startRedisServer({
    directory,
    program: REFERENCES[reference].program,
    flags,
  });
  const run = (...commands: (string | number)[][]) => runCommands(server.port, commands);
  const field = async (name: string) => numberInInfo(await run(["INFO"]), name);
  return {
    run,
    field,
    async rewrite() {
      await run(["BGREWRITEAOF"]);
      await waitUntil(async () => (await field("aof_base_size")) > 1_000);
    },
    async check(maxmemory: number, database = 0) {
      await run(["CONFIG", "SET", "maxmemory", maxmemory]);
      const from = `redis://${HOST}:${server.port}/${database}`;
      const { stdout, stderr } = await runKvnode(["import", "--dry-run", "--json", "--from", from]);
      return { ...JSON.parse(stdout), stderr };
    },
    /** A new directory with Redis's current files. */
    async files() {
      await run(["SAVE"]);
      return copyDirectory(directory, newDirectory());
    },
    [Symbol.asyncDispose]: server[Symbol.asyncDispose],
  };
}

/** The memory that the keys in these files take in kvnode. */
async function sizeInKvnode(directory: string): Promise<number> {
  await using node = await start(directory, IN_MEMORY);
  return numberInInfo(await node.ask("INFO memory"), "used_memory");
}

describe("with a real server", () => {
  for (const [reference, policy, persistence] of [
    ["Redis 7.4", "volatile-lru", SAVES],
    ["Redis 7.4", "allkeys-lru", APPEND_ONLY],
    ["Redis 8", "allkeys-lfu", SAVES],
    ["Valkey", "volatile-ttl", SAVES],
    ["Valkey", "allkeys-random", APPEND_ONLY],
  ] as const) {
    test.if((LONG_SUITE || policy === "volatile-lru") && hasReference(reference))(
      `the dry run and the start agree on the headroom of ${reference}, ${policy} ${persistence}`,
      async () => {
        const flags = [...limit(policy, "0"), ...persistence];
        await using redis = await redisWith(flags, reference);
        await redis.run(...followers(SETS));
        if (persistence === APPEND_ONLY) await redis.rewrite();
        const neededBytes =
          2 * (await sizeInKvnode(await redis.files())) - (await redis.field("used_memory"));
        const [below = 0, above = 0] = [0.9, 1.1].map((share) => Math.round(share * neededBytes));
        const withLimit = (bytes: number) => [...flags, "--maxmemory", `${bytes}`];

        const { switchOutcome, neededMaxmemory, stderr } = await redis.check(below);
        expect(switchOutcome).toBe("refuses");
        expect(stderr).toContain("less than half of Redis's headroom");
        const directory = await redis.files();
        const { message, fitting } = await refusalOf(directory, withLimit(below));
        expect(message).toContain("less than half of Redis's headroom");
        expect(await keysAfterStart(directory, [...flags, ...fitting])).toBe(2 * SETS);

        expect(await redis.check(above)).toMatchObject({ switchOutcome: "fits" });
        for (const bytes of [above, neededMaxmemory]) {
          expect(await keysAfterStart(await redis.files(), withLimit(bytes))).toBe(2 * SETS);
        }
      },
    );
  }

  test.if(LONG_SUITE && hasReference()).each([
    ["no persistence", IN_MEMORY, false],
    ["append-only data that has grown", APPEND_ONLY, false],
    ["no RDB preamble", [...APPEND_ONLY, "--aof-use-rdb-preamble", "no"], true],
  ])("both require only that the data fits with %s", async (_, persistence, rewrites) => {
    const flags = [...limit("volatile-lru", "5mb"), ...persistence];
    await using redis = await redisWith(flags);
    await redis.run(...followers(SETS));
    if (rewrites) await redis.rewrite();
    expect(await redis.check(5 * MIB)).toMatchObject({ switchOutcome: "fits" });
    expect(await keysAfterStart(await redis.files(), flags)).toBe(2 * SETS);

    const { switchOutcome, stderr } = await redis.check(3 * MIB);
    expect(switchOutcome).toBe("refuses");
    expect(stderr).toContain("it would evict keys that Redis has room for");
    const { message } = await refusalOf(await redis.files(), [...flags, "--maxmemory", "3mb"]);
    expect(message).toContain("does not fit");
  });

  test.if(LONG_SUITE && hasReference())(
    "the limits of the databases add up to one that passes",
    async () => {
      const flags = [...limit("allkeys-lru", "0"), ...SAVES];
      await using redis = await redisWith(flags);
      const documents = commandsFor("documents", 6 * MIB);
      await redis.run(
        ...documents,
        ["SELECT", 1],
        ...followers(SETS),
        ["SELECT", 2],
        ...followers(SETS),
      );
      let bytes = 0;
      for (const database of [0, 1, 2]) bytes += (await redis.check(0, database)).neededMaxmemory;
      const limited = [...flags, "--maxmemory", `${bytes}`];
      expect(await keysAfterStart(await redis.files(), limited)).toBe(documents.length);
    },
  );
});
