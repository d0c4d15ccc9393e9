/**
 * Random transactions of all types run on a group with tokens and TLS, while its leader and the
 * archive's writer are killed. Each restored state must be that of a real Redis after a prefix of
 * the transactions, and that prefix must fit the time.
 */
import { expect, test } from "bun:test";
import { join } from "node:path";
import type { Random } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import { EXACT_MS } from "#tools/cli/archive/archive.ts";
import { showTime } from "#tools/cli/archive/times.ts";
import { between, chance, pick } from "../../simulation/draw.ts";
import { expectExit } from "../../support/checks/expect-outcome.ts";
import { type Dump, dumpServer, runCommands } from "../../support/data/redis-dataset.ts";
import { Credentials } from "../../support/processes/credentials.ts";
import { freePorts, HOST } from "../../support/processes/free-port.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { Nodes } from "../../support/processes/nodes.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { has } from "../../support/runner/needs.ts";
import { SEED } from "../../support/runner/seed.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { byTier } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { Archived, startSingle } from "./archived.ts";

const newDirectory = temporaryDirectories();
const ROUNDS = byTier({ all: 1, long: 4 });
const program = process.env.TEST_REDIS_7 ?? "";

/** It applies each transaction once, however often it is sent. Errors of commands are ignored. */
const SCRIPT = `
  if tonumber(redis.call("GET", "step") or 0) + 1 ~= tonumber(ARGV[1]) then return end
  for _, command in ipairs(cjson.decode(ARGV[2])) do redis.pcall(unpack(command)) end
  redis.call("SELECT", 0)
  redis.call("SET", "step", ARGV[1])`;

function transaction(random: Random, step: number): string[] {
  const number = (max: number) => `${between(random, 1, max)}`;
  const key = (type: string) => `${type}:${number(3)}`;
  const name = () => `m${number(900)}`;
  const many = (make: () => string[]) =>
    Array.from({ length: chance(random, 0.1) ? 300 : 2 }, make).flat();
  const makers = [
    () => ["SET", key("string"), "v".repeat(between(random, 1, 50))],
    () => ["SETRANGE", key("string"), number(100_000), name()],
    () => ["SETBIT", key("string"), number(800_000), "1"],
    () => ["HSET", key("hash"), ...many(() => [name(), `${step}`])],
    () => ["HDEL", key("hash"), ...many(() => [name()])],
    () => ["SADD", key("set"), ...many(() => [name()])],
    () => ["SREM", key("set"), ...many(() => [name()])],
    () => ["ZADD", key("zset"), ...many(() => [number(50), name()])],
    () => ["ZPOPMIN", key("zset"), number(20)],
    () => [pick(random, ["LPUSH", "RPUSH"]), key("list"), ...many(() => [name()])],
    () => [pick(random, ["LPOP", "RPOP"]), key("list"), number(20)],
    () => ["LREM", key("list"), "0", name()],
    () => ["XADD", key("stream"), `${step}-*`, "field", name()],
    () => ["XTRIM", key("stream"), "MAXLEN", number(40)],
    () => ["XGROUP", "CREATE", key("stream"), `g${number(2)}`, "0"],
    () => ["RENAME", key("hash"), key("hash")],
    () => ["DEL", key(pick(random, ["string", "hash", "set", "zset", "list", "stream"]))],
    () => (chance(random, 0.03) ? ["FLUSHDB"] : ["SELECT", pick(random, ["0", "3"])]),
  ];
  const commands = Array.from({ length: between(random, 1, 5) }, () => pick(random, makers)());
  return ["EVAL", SCRIPT, "0", `${step}`, JSON.stringify(commands)];
}

const stepIn = ({ keys }: Dump) => Number(keys["0:step"]?.value ?? 0);
/** Redis and kvnode each have their own order for large hashes and sets. */
const contentsOf = ({ keys }: Dump) =>
  Object.entries(keys).map(([key, { type, value }]) => {
    return [key, type === "set" || type === "hash" ? (value as unknown[]).toSorted() : value];
  });

test.if(has("TEST_REDIS_7", program !== ""))(
  "every restored state existed at its time, despite kills of the leader and of the writer",
  async () => {
    const random = createSeededRandom(SEED);
    const credentials = new Credentials(newDirectory());
    const [ports, redisPorts] = [freePorts(3), freePorts(3)];
    const urls = ports.map((port) => `https://${HOST}:${port}`);
    await using group = new Nodes();
    const shared = { ...credentials.env, MEMBERS: urls.join(), FAILOVER_TIMEOUT: "2s" };
    const nodes = ports.map((port, at) => {
      const own = { PORT: `${port}`, REDIS_PORT: `${redisPorts[at]}`, DATA_DIR: newDirectory() };
      return group.start({ ...shared, ...own, ADDRESS: urls[at] as string });
    });
    const tls = { ca: credentials.authority.cert };
    const addressOf = (port: number) => ({ port, tls, password: credentials.tokens.admin });
    const as = (holder: "read" | "write") => ({
      env: { KVNODE_TOKEN: credentials.tokens[holder], KVNODE_CA: credentials.tls.TLS_CA },
    });
    const archive = new Archived(join(newDirectory(), "archive"));
    const follow = () => archive.follow(urls.join(), [], as("read"));

    const sent: { command: string[]; sentMs: number; ackedMs: number }[] = [];
    const anyNode = () => addressOf(redisPorts[sent.length % 3] as number);
    async function write(count: number): Promise<void> {
      for (let left = count; left > 0; left--) {
        const [command, sentMs] = [transaction(random, sent.length + 1), Date.now()];
        const tries = [...redisPorts];
        const attempt = () => {
          tries.push(tries.shift() as number);
          return runCommands(addressOf(tries[0] as number), [command]);
        };
        await waitUntil(attempt, { what: "a write", timeoutMs: 60_000 });
        sent.push({ command, sentMs, ackedMs: Date.now() });
      }
    }
    async function killLeader(): Promise<void> {
      const leads = async (port: number) =>
        `${await runCommands(addressOf(port), [["INFO"]])}`.includes("kvnode_role:leader");
      const [at] = await waitUntil(async () => {
        const found = (await Promise.all(redisPorts.map(leads))).indexOf(true);
        return found >= 0 ? [found] : undefined;
      });
      const leader = nodes[at as number];
      await leader?.stop("SIGKILL");
      await write(10);
      nodes[at as number] = group.start(leader?.env ?? {});
    }

    await write(30);
    let writer = follow();
    await using _writer = { [Symbol.asyncDispose]: () => writer[Symbol.asyncDispose]() };
    await writer.untilPrinted("Following the changes");
    for (let round = 0; round < ROUNDS; round++) {
      await write(40);
      await killLeader();
      await write(40);
      await writer.caughtUp();
      await write(10);
      await writer.stop("SIGKILL");
      await write(20);
      writer = follow();
      await write(40);
    }
    const from = await writer.caughtUp();
    const good = await dumpServer(anyNode());
    const goodSteps = sent.length;
    await write(60);
    await writer.caughtUp();
    expectExit(await writer.stop(), 0);

    await using target = await startSingle();
    await using model = await startRedisServer({ directory: newDirectory(), program });
    const ranges = await archive.ranges();
    const isCovered = (ms: number) => ranges.some((it) => it.from <= ms && ms <= it.to);
    const busy = sent.map(({ ackedMs }) => ackedMs).filter(isCovered);
    const samples = Array.from({ length: 4 * ROUNDS }, () => pick(random, [...busy, from]));
    const times = [...samples, ...ranges.slice(0, 3).map((it) => it.from)].sort((a, b) => a - b);
    for (const ms of times) {
      const restored = await archive.restore(ms, target);
      const step = stepIn(restored);
      expect(sent[step - 1]?.sentMs).toBeLessThanOrEqual(ms);
      expect(sent[step]?.ackedMs ?? Infinity).toBeGreaterThanOrEqual(ms - EXACT_MS);
      const commands = sent.slice(0, step).map(({ command }) => command);
      await runCommands(model.port, commands);
      expect(contentsOf(restored)).toEqual(contentsOf(await dumpServer(model.port)));
    }

    const window = ["--from", showTime(from + 1), "--to", "latest", "--node", urls.join()];
    expectExit(await runKvnode(["undo", archive.place, ...window, "--apply"], as("write")), 0);
    const undone = await dumpServer(anyNode());
    expect(stepIn(undone)).toBe(goodSteps);
    expect(contentsOf(undone)).toEqual(contentsOf(good));
  },
  ROUNDS * 240_000,
);
