/** Fields with a TTL over HTTP, and through backup, restore, export and import. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createHash } from "node:crypto";
import { Redis } from "ioredis";
import {
  type GroupNode,
  KVNODE_COMMAND,
  runKvnode,
} from "../../support/processes/kvnode-process.ts";
import { hasReference } from "../../support/processes/references.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { portOf, redisNodes } from "../nodes.ts";
import { attempt, run } from "../transfers.ts";
import { times } from "../wire.ts";
import { LONG, MANY } from "./all-types.ts";

const { nodes, directory } = redisNodes();
const PATIENT = { REPLICATION_TIMEOUT: "20s" };
const HOUR_MS = 3_600_000;
const BINARY = Buffer.from([0, 255, 10, 34]);
const SMALL = times(8, (at) => `small${at}`);
const KEYS = [...SMALL, "large", "plain"];
const clients: Redis[] = [];
let leader: GroupNode;
let follower: GroupNode;
let worker: GroupNode;

async function emptied(at: GroupNode | number): Promise<Redis> {
  const client = new Redis(typeof at === "number" ? at : portOf(at), "127.0.0.1");
  clients.push(client.on("error", () => {}));
  await client.flushall();
  return client;
}

function expire(redis: Redis, key: string, hours: number, fields: (string | Buffer)[]) {
  return redis.call("HPEXPIRE", key, (hours + 0.5) * HOUR_MS, "FIELDS", fields.length, ...fields);
}

async function fill(redis: Redis): Promise<void> {
  for (const key of KEYS) await redis.hset(key, "kept", '"ttl":', "a", "1", BINARY, BINARY);
  await redis.hset("large", LONG, LONG, ...MANY.flatMap((name) => [name, name]));
  for (const key of [...SMALL, "large"]) await expire(redis, key, 1, ["a", BINARY]);
  await expire(redis, "large", 2, [LONG, ...MANY.filter((_, at) => at % 3 === 0)]);
  await redis.expire("small0", 5.5 * 3_600);
}

/** The values and TTLs, in whole hours, of the keys that `fill` writes. */
async function stateOf(redis: Redis, unordered = ["large"]) {
  const hours = (ms: number) => Math.floor(ms / HOUR_MS);
  const state = [];
  for (const key of KEYS) {
    const fields = await redis.hkeysBuffer(key);
    if (unordered.includes(key)) fields.sort(Buffer.compare);
    const ttls = (await redis.call("HPTTL", key, "FIELDS", fields.length, ...fields)) as number[];
    const values = await redis.hmgetBuffer(key, ...fields);
    state.push({ fields, values, ttls: ttls.map(hours), ttl: hours(await redis.pttl(key)) });
  }
  return state;
}

beforeAll(async () => {
  const [pair, cluster] = await Promise.all([
    nodes.pair(PATIENT),
    nodes.cluster(directory(), PATIENT),
  ]);
  [{ leader, follower }, [worker]] = [pair, cluster.workers];
  for (const node of [leader, worker]) {
    const redis = await emptied(node);
    await waitUntil(() => fill(redis).then(() => true), { what: "the feature level" });
  }
});

afterAll(() => {
  for (const client of clients) client.disconnect();
});

test("HTTP shows a field's TTL, and hides an expired field before its removal", async () => {
  await emptied(leader);
  const brief = { field: "brief", value: "", ttl: "1500ms" };
  const lasting = { field: "lasting", value: "", ttl: "1h" };
  const others = times(300, (at) => ({ field: `${at}`, value: "" }));
  const loads = Object.entries({ small: [], large: others }).map(([load, more]) => {
    return { load, type: "hash", members: [brief, lasting, ...more] };
  });
  await nodes.ask(leader, "POST /batch", { body: { do: loads } });
  const timedAt = async (key: string) => {
    const answer = await nodes.open(follower, `GET /kv/${key}?level=local&limit=1000`);
    const { size, members } = (await answer.json()) as { size: number; members: (typeof brief)[] };
    expect(answer.headers.get("cache-control")).toBe("no-store");
    return { size, members: members.filter(({ ttl }) => ttl) };
  };
  // Only a leader removes them.
  leader.kill("SIGSTOP");
  try {
    for (const { load, members } of loads) {
      const isHidden = async () => (await timedAt(load)).members.length === 1;
      await waitUntil(isHidden, { what: "the field to expire" });
      const left = { ...lasting, ttl: expect.stringMatching(/^35\d\ds$/) };
      expect(await timedAt(load)).toEqual({ size: members.length, members: [left] });
    }
  } finally {
    leader.kill("SIGCONT");
  }
});

test.each([
  ["hash", { field: "a", value: "", ttl: "0s" }, '"ttl": "30s"'],
  ["hash", { field: "a", value: "", ttl: 30 }, '"ttl": "30s"'],
  ["hash", { field: "a", value: "", ttl: "99999999h" }, "8000 years"],
  ["set", { member: "a", ttl: "1h" }, "only the fields of a hash"],
])("a %s refuses the member %j", async (type, member, words) => {
  const body = { do: [{ load: "bad", type, members: [member] }] };
  expect((await nodes.ask(leader, "POST /batch", { body })).body.message).toContain(words);
  const file = JSON.stringify([{ key: "bad", type, members: [member] }]);
  const { stderr } = await runKvnode(["import", "-", "--dry-run"], { stdin: file });
  expect(stderr).toContain(words);
});

test("TTLs survive a restore into a cluster and back, also with level=local", async () => {
  const [group, cluster] = [await emptied(leader), await emptied(worker)];
  await fill(group);
  const expected = await stateOf(group);
  const saved = await run(follower, ["backup", "-"]);
  await run(worker, ["restore", "-"], saved.stdout);
  expect([await stateOf(cluster), await cluster.dbsize()]).toEqual([expected, KEYS.length]);
  await run(worker, ["check", "--wait", "1m"]);
  for (const query of ["", "?level=local"]) {
    const backup = await (await nodes.open(worker, `GET /backup${query}`)).text();
    await group.flushall();
    await run(leader, ["restore", "-"], backup);
    expect(await stateOf(group)).toEqual(expected);
  }
});

test("a hash and a set that were once large keep their order in a restore", async () => {
  const redis = await emptied(leader);
  const names = times(600, (at) => `name${600 - at}`);
  await redis.hset("hash", ...names.flatMap((name) => [name, name]));
  await redis.sadd("set", names);
  await redis.hdel("hash", ...names.slice(10));
  await redis.srem("set", names.slice(10));
  const read = async () => ({ hash: await redis.hkeys("hash"), set: await redis.smembers("set") });
  const before = await read();
  const saved = await run(leader, ["backup", "-"]);
  await redis.flushall();
  await run(leader, ["restore", "-"], saved.stdout);
  expect(await read()).toEqual(before);
});

/** A backup of the moment 1,000 that has one collection with these lines. */
function backupOf(type: "hash" | "set", members: readonly object[]): string {
  const id = `${type[0]?.toUpperCase()}00000000000`;
  const head = { kvnode: "backup", format: 3, made: "" };
  const lines = [head, ...members.map((it) => ({ in: id, ...it })), { db: 0, key: "h", type, id }];
  const text = lines.map((line) => `${JSON.stringify(line)}\n`).join("");
  const sha256 = createHash("sha256").update(text).digest("hex");
  const counts = { entries: 0, others: 1, expiring: members.length, resets: 0 };
  return `${text}${JSON.stringify({ moment: 1_000, ...counts, sha256 })}\n`;
}

test("a field's last line in a backup decides, and a wrong line stops the restore", async () => {
  const redis = await emptied(leader);
  const line = (field: string, ends?: unknown) => ({ member: { field, value: "" }, ends });
  for (const [backup, words] of [
    [backupOf("hash", [line("a"), line("b", "soon")]), '"ends" must be a number'],
    [backupOf("set", [{ member: { member: "a" }, ends: 5_000 }]), "only the fields of a hash"],
  ] as const) {
    const refused = await attempt(leader, ["restore", "-"], backup);
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining(words) });
  }
  expect(await redis.dbsize()).toBe(0);
  const lines = [line("gone"), line("gone", 900), line("past", -5), line("far", 1e300)];
  await run(leader, ["restore", "-"], backupOf("hash", [...lines, line("b", 9e6), line("b")]));
  const ttls = await redis.call("HTTL", "h", "FIELDS", 4, "gone", "past", "b", "far");
  expect(ttls).toEqual([-2, -2, -1, expect.closeTo(8_000 * 365 * 86_400, -3)]);
});

test("TTLs survive an export as JSON, and an import from another kvnode", async () => {
  const [group, cluster] = [await emptied(leader), await emptied(worker)];
  await fill(group);
  await run(worker, ["import", "-"], (await run(leader, ["export"])).stdout);
  const expected = await stateOf(group);
  expect(await stateOf(cluster)).toEqual(expected);
  await group.flushall();
  await run(leader, ["import", "--from", `redis://127.0.0.1:${portOf(worker)}`]);
  expect(await stateOf(group)).toEqual(expected);
});

for (const server of ["Redis 8", "Valkey"] as const) {
  describe.if(hasReference(server))(server, () => {
    test("TTLs are imported, and exported again", async () => {
      const port = await nodes.reference(server);
      const [source, copy] = [await emptied(port), await emptied(worker)];
      await fill(source);
      // Valkey keeps every hash with TTLs in a hash table.
      const unordered = server === "Valkey" ? [...SMALL, "large"] : ["large"];
      const expected = await stateOf(source, unordered);
      await run(worker, ["import", "--from", `redis://127.0.0.1:${port}`]);
      expect(await stateOf(copy, unordered)).toEqual(expected);

      await source.flushall();
      const script = `"$@" | redis-cli -h 127.0.0.1 -p ${port} --pipe`;
      const command = ["bash", "-o", "pipefail", "-c", script, "-", ...KVNODE_COMMAND];
      const words = ["export", "--format", "resp", "--node", worker.url];
      const stderr = expect.stringContaining("needs Redis 7.4");
      expect(await runKvnode(words, { command })).toMatchObject({ code: 0, stderr });
      expect(await stateOf(source, unordered)).toEqual(expected);
    });

    test("a user who may not read the TTLs is told", async () => {
      const port = await nodes.reference(server);
      const source = await emptied(port);
      await source.hset("h", "a", "1");
      await source.call("ACL", "SETUSER u on >p ~* +@read +@connection -hpexpiretime".split(" "));
      const from = ["import", "--from", `redis://u:p@127.0.0.1:${port}`];
      const stderr = expect.stringContaining("+hpexpiretime");
      expect(await attempt(leader, from)).toMatchObject({ code: 1, stderr });
    });
  });
}
