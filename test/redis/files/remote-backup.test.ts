/** `redis-cli --rdb`. The unit tests of serving/rdb have the timeouts and the bounds on memory. */
import { beforeAll, describe, expect, test } from "bun:test";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { readRdbFile, ScratchRdb } from "../../support/data/rdb-files.ts";
import { dumpServer, fillServer, runCommands } from "../../support/data/redis-dataset.ts";
import { canMount, mountSmallDisk, type SmallDisk } from "../../support/faults/small-disk.ts";
import { start, visit } from "../../support/processes/beside-files.ts";
import { HOST } from "../../support/processes/free-port.ts";
import { type GroupNode, runKvnode } from "../../support/processes/kvnode-process.ts";
import { logged } from "../../support/processes/nodes.ts";
import { startRedisServer } from "../../support/processes/redis-server.ts";
import { hasReference, REFERENCES } from "../../support/processes/references.ts";
import { LONG_SUITE } from "../../support/runner/tier.ts";
import { startGroupShard } from "../cluster/shards.ts";
import { dial, hasRedis, portOf, redisNodes } from "../nodes.ts";
import { encode, OK, times, Wire } from "../wire.ts";

const { nodes, directory } = redisNodes();
const REDIS = REFERENCES["Redis 7.4"].program;
const OPTIONS = "REPLCONF capa eof rdb-only 1";
/** Together, they are more than the buffers of two sockets hold. */
const LARGE = { keys: 96, bytes: 256 * 1024 };

/** A program that is installed with this server. */
const toolOf = (server: string, name: string) => server.replace(/server$/, name);

async function backUp(port: number, flags = ["--rdb"], server = REDIS) {
  const path = join(directory(), "dump.rdb");
  const command = [toolOf(server, "cli"), "-h", HOST, "-p", `${port}`];
  return { path, ...(await runKvnode([...flags, path], { command })) };
}

async function loadedBy(
  program: string,
  { path, code, stderr }: Awaited<ReturnType<typeof backUp>>,
) {
  expect(code, stderr).toBe(0);
  const checked = await runKvnode([path], { command: [toolOf(program, "check-rdb")] });
  expect(checked.stdout).toContain("Checksum OK");
  await using server = await startRedisServer({ program, directory: dirname(path) });
  return await dumpServer(server.port);
}

async function fillLarge(port: number): Promise<void> {
  const value = "v".repeat(LARGE.bytes);
  await runCommands(port, [["FLUSHALL"], ...times(LARGE.keys, (at) => ["SET", at, value])]);
}

/** Stops reading once the file has begun. */
async function stalledAt(port: number): Promise<Wire> {
  const wire = new Wire(port);
  expect(await wire.ask(OPTIONS)).toBe(OK);
  void wire.send(encode("SYNC"));
  while (/^\n+$/.test(`${await once(wire.socket, "data")}`));
  wire.socket.pause();
  return wire;
}

/** The fields of INFO that backup tools check. */
async function lastSaveAt(port: number) {
  const info = `${await runCommands(port, [["INFO", "persistence"]])}`;
  const field = (name: string) => new RegExp(`^rdb_${name}:(.*)\r`, "m").exec(info)?.[1];
  return {
    inProgress: field("bgsave_in_progress"),
    status: field("last_bgsave_status"),
    time: field("last_save_time"),
  };
}

/** Undefined if the closing delimiter is missing. */
async function fileFrom(wire: Wire): Promise<Buffer | undefined> {
  wire.socket.resume();
  const text = await wire.rest();
  const [head = "", delimiter = ""] = /^\n*\$EOF:(\w{40})\r\n/.exec(text) ?? [];
  expect(delimiter).not.toBe("");
  if (!text.endsWith(delimiter)) return undefined;
  return Buffer.from(text.slice(head.length, -delimiter.length), "latin1");
}

describe.if(hasRedis())("in cluster mode,", () => {
  nodes.endWith("this block");

  test("redis-cli --cluster backup saves every type, but other bare SYNCs fail", async () => {
    const [owner, replica] = await startGroupShard(nodes);
    await fillServer(owner, { keysPerType: 2, largeSize: 100, hasFieldTtls: true });
    const folder = directory();
    const command = [toolOf(REDIS, "cli"), "--cluster", "backup", `${HOST}:${replica}`];
    const finished = await runKvnode([folder], { command });
    const [file = ""] = readdirSync(folder).filter((name) => name.endsWith(".rdb"));
    const path = join(directory(), "dump.rdb");
    expect(finished.code, finished.stderr).toBe(0);
    writeFileSync(path, readFileSync(join(folder, file)));
    expect(await loadedBy(REDIS, { ...finished, path })).toEqual(await dumpServer(owner));
    for (const lines of [["SYNC"], ["CLUSTER NODES", "REPLCONF listening-port 1", "SYNC"]]) {
      using wire = new Wire(owner);
      expect((await wire.oneByOne(lines)).at(-1)).toContain("Redis can't be a replica");
    }
  });
});

describe.if(hasRedis())("in a group,", () => {
  let leader: GroupNode;
  let follower: GroupNode;

  nodes.endWith("this block");
  beforeAll(async () => {
    ({ leader, follower } = await nodes.pair({ MAX_VALUE_BYTES: "1MiB" }));
    await nodes.upgraded(leader, follower);
  });

  test("Redis loads every type from the file of any node", async () => {
    await fillServer(portOf(leader), { keysPerType: 2, largeSize: 100, hasFieldTtls: true });
    const expected = await dumpServer(portOf(leader));
    for (const node of [leader, follower]) {
      expect(await loadedBy(REDIS, await backUp(portOf(node)))).toEqual(expected);
    }
    const functions = await loadedBy(REDIS, await backUp(portOf(follower), ["--functions-rdb"]));
    expect(functions).toEqual({ keys: {}, libraries: expected.libraries });
    expect(functions.libraries).not.toBeEmpty();
  });

  test.each([
    [["SYNC"], "Redis can't be a replica"],
    [["REPLCONF listening-port 1 capa eof", "SYNC"], "Redis can't be a replica"],
    [["REPLCONF rdb-only 1", "SYNC"], "capa eof"],
    [[OPTIONS, "MULTI", "SYNC"], "inside a transaction"],
    [[OPTIONS, "HELLO 3", "CLIENT TRACKING ON", "SYNC"], "on a new connection"],
  ])("%j is refused", async (lines, advice) => {
    using wire = dial(follower);
    expect((await wire.oneByOne(lines)).at(-1)).toMatch(new RegExp(`^-ERR .*${advice}`));
  });

  test("a refused BGSAVE counts as a failed save until a file has been sent", async () => {
    const before = await lastSaveAt(portOf(follower));
    expect(before).toEqual({ inProgress: "0", status: "ok", time: expect.any(String) });
    using wire = dial(follower);
    expect(await wire.ask("BGSAVE")).toStartWith("-ERR unknown command");
    expect(await lastSaveAt(portOf(follower))).toEqual({ ...before, status: "err" });
    expect(await backUp(portOf(follower))).toMatchObject({ code: 0 });
    expect(await lastSaveAt(portOf(follower))).toEqual(before);
  });

  test("a slow client gets the data of one moment, and no end if the leader dies", async () => {
    await fillLarge(portOf(leader));
    using slow = await stalledAt(portOf(follower));
    const leaving = await stalledAt(portOf(follower));
    leaving.socket.destroy();
    await follower.until(() => logged(follower, "redis.rdb_unsent").length === 1);
    expect(await lastSaveAt(portOf(follower))).toMatchObject({ inProgress: "1", status: "ok" });
    using failing = await stalledAt(portOf(follower));
    await runCommands(portOf(follower), [["FLUSHALL"], ["SET", "later", 1]]);

    using scratch = new ScratchRdb();
    const { records } = scratch.read((await fileFrom(slow)) as Buffer);
    const sizes = records.flatMap((it) => (it.kind === "string" ? it.value.length : []));
    expect(sizes).toEqual(times(LARGE.keys, () => LARGE.bytes));
    await leader.stop("SIGKILL");
    expect(await fileFrom(failing)).toBeUndefined();
    expect(await lastSaveAt(portOf(follower))).toMatchObject({ inProgress: "0", status: "err" });
  });
});

test.if(hasRedis())("a node that has yet to join its group reports the failed backup", async () => {
  const node = nodes.start({ ROLE: "follower", REPLICATION_TIMEOUT: "100ms" });
  await node.until(() => node.stdout().includes("node.started"));
  expect(await backUp(portOf(node))).toMatchObject({ code: 1 });
  expect(await lastSaveAt(portOf(node))).toMatchObject({ inProgress: "0", status: "err" });
});

describe.if(hasRedis() && hasReference("Valkey"))("kvnode redis-server", () => {
  test("serves ten clients at once, in the dialect of the files that it loaded", async () => {
    const [path, { program }] = [directory(), REFERENCES.Valkey];
    await visit(path, ["HSETEX h EX 9000 FIELDS 1 f v"], { program });
    await using node = await start(path, ["--save", ""]);
    const [expected, names] = [await dumpServer(node.port), readdirSync(path)];
    const backups = await Promise.all(times(10, () => backUp(node.port, ["--rdb"], program)));
    for (const { path } of backups) expect(readRdbFile(path).records).toHaveLength(1);
    expect(await loadedBy(program, await backUp(node.port))).toEqual(expected);
    expect(readdirSync(path)).toEqual(names);
    const time = `${await node.ask("LASTSAVE")}`;
    expect(await lastSaveAt(node.port)).toEqual({ inProgress: "0", status: "ok", time });

    const fields = times(5_000, (at) => [`f${at}`, "v"]).flat();
    await runCommands(node.port, [["HSET", "h", ...fields], "HPERSIST h FIELDS 1 f".split(" ")]);
    expect(readFileSync((await backUp(node.port)).path, "latin1")).toStartWith("REDIS0010");
  });

  test.if(LONG_SUITE)("neither times out nor waits for a client that does not read", async () => {
    await using node = await start(directory(), ["--timeout", "1"]);
    await fillLarge(node.port);
    using slow = await stalledAt(node.port);
    using stalled = await stalledAt(node.port);
    using idle = new Wire(node.port);
    await idle.rest();
    expect(await node.ask("SAVE")).toBe("OK");
    expect(await fileFrom(slow)).toBeDefined();
    expect(await node.stop()).toMatchObject({ code: 0 });
    expect(await fileFrom(stalled)).toBeUndefined();
  });

  test.if(LONG_SUITE && canMount())("needs no space on its disk", async () => {
    const disk = mountSmallDisk(32 * 1024) as SmallDisk;
    using _ = { [Symbol.dispose]: disk.unmount };
    await using node = await start(disk.path);
    await node.ask("SET a 1");
    expect(() => writeFileSync(join(disk.path, "filler"), Buffer.alloc(2 ** 25))).toThrow("ENOSPC");
    expect((await loadedBy(REDIS, await backUp(node.port))).keys).toContainAllKeys(["0:a"]);
  });

  test.if(LONG_SUITE)("tells a real replica what to do", async () => {
    await using node = await start(directory());
    const flags = ["--replicaof", HOST, `${node.port}`];
    await using replica = await startRedisServer({ program: REDIS, directory: directory(), flags });
    await replica.untilPrinted("Redis can't be a replica of kvnode");
    expect(`${await runCommands(replica.port, [["INFO"]])}`).toContain("master_link_status:down");
  });
});

test.if(hasRedis() && hasReference("Redis 8") && hasReference("Valkey"))(
  "each redis-cli gets a file over TLS, but only with an admin token without a prefix",
  async () => {
    const { env, tls, tokens, authority } = nodes.credentials;
    const node = LONG_SUITE ? (await nodes.pair(env)).follower : await nodes.alone(env);
    using wire = dial(node, { ca: authority.cert });
    const writes = times(LONG_SUITE ? 100 : 1, (at) => `SET ${at} ${"v".repeat(50_000)}`);
    await wire.pipelined([`AUTH ${tokens.admin}`, ...writes]);
    const backUpWith = (token: string, server?: string) =>
      backUp(portOf(node), ["--tls", "--cacert", tls.TLS_CA, "-a", token, "--rdb"], server);
    for (const server of ["redis-server", ...Object.values(REFERENCES).map((it) => it.program)]) {
      const { keys } = await loadedBy(server, await backUpWith(tokens.admin, server));
      expect(Object.keys(keys)).toHaveLength(writes.length);
    }
    for (const token of Object.values(tokens).filter((it) => it !== tokens.admin)) {
      const refusal = { code: 1, stderr: expect.stringContaining("NOPERM") };
      expect(await backUpWith(token)).toMatchObject(refusal);
      using other = dial(node, { ca: authority.cert });
      await other.oneByOne(["BGSAVE", `AUTH ${token}`, "BGSAVE"]);
    }
    expect(await wire.ask("INFO persistence")).toContain("rdb_last_bgsave_status:ok");
  },
);

test.if(LONG_SUITE && hasRedis())("a partitioned cluster names the command to use", async () => {
  const { workers } = await nodes.cluster(directory(), {});
  await nodes.upgraded(...workers);
  const { code, stderr, path } = await backUp(portOf(workers[0]));
  expect({ code, files: readdirSync(dirname(path)) }).toEqual({ code: 1, files: [] });
  expect(stderr).toContain("kvnode export");
  expect(await lastSaveAt(portOf(workers[0]))).toMatchObject({ inProgress: "0", status: "err" });
  using wire = dial(workers[0]);
  expect(await wire.ask("REPLICAOF NO ONE")).toStartWith("-ERR The controller chooses");
});
