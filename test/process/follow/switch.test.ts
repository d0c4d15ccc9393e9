/** The end of a follow: the guide's rehearsal and switch, and what counts as a late write. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { call } from "../../support/http/call.ts";
import { startKvnode } from "../../support/processes/kvnode-process.ts";
import { hasReference, type Reference } from "../../support/processes/references.ts";
import { runShell } from "../../support/processes/shell.ts";
import { byTier } from "../../support/runner/tier.ts";
import { contentsOf } from "./contents.ts";
import { FOLLOWING, followServers, HOST, keepWriting, repeat } from "./servers.ts";

const { connect, redis, kvnode, relay, start, follow, repeating } = followServers();
const GUIDE = readFileSync(`${import.meta.dir}/../../../docs/redis/moving-to-a-group.md`, "utf8");
const [CURRENT, WRITTEN] = ["the copy is current", "Keys were still being written"];

test.if(hasReference())("the guide's commands move in and out beside live queues", async () => {
  const [from, back, to] = await Promise.all([redis(), redis(), kvnode()]);
  const { via, stopWriting: stopRotating } = await repeating(from, "rpoplpush", "jobs", "jobs");
  const [dryRun = "", first = "", second = "", moveBack = "", ...others] = Array.from(
    GUIDE.matchAll(/```shell\n(.*?)\n```/gs),
    ([, command = ""]) =>
      command
        .replace("old-redis:6379", `${HOST}:${from.port}`)
        .replace("-h new-redis", `-p ${back.port}`)
        .replace("db1:5000", to.url),
  );
  expect(others).toEqual([]);
  const following = async (command: string) => {
    const words = command.replace(`:${from.port}`, `:${via.port}`).split(" ").slice(1);
    const running = startKvnode([...words, ...via.flags]);
    await running.untilPrinted(FOLLOWING);
    return running;
  };
  await repeat(from.client, 5_000, "'RPUSH', 'jobs', i");
  await repeat(from.client, 5_000, "'XADD', 'events', '*', 'job', i");
  await from.client.xgroup("CREATE", "events", "workers", 0);
  await from.client.lastsave();
  expect((await runShell(dryRun)).stderr).toMatch(
    /refuses 1 command .*\n +LASTSAVE .*kvnode backup/,
  );
  const stopWorking = keepWriting(async (turn) => {
    await from.client.xadd("events", "MAXLEN", 5_000, "*", "job", turn);
    await from.client.xreadgroup("GROUP", "workers", "one", "COUNT", 1, "STREAMS", "events", ">");
    const reused = from.client.multi().del("reused");
    await (turn % 2 ? reused.set("reused", turn) : reused.rpush("reused", turn)).exec();
  });

  const rehearsal = await (await following(first)).stop("SIGINT");
  expect([rehearsal.code, rehearsal.stderr]).toEqual([0, expect.stringContaining(WRITTEN)]);
  expect(rehearsal.stderr).toMatch(/may be inconsistent: .*"jobs"/);
  expect(rehearsal.stderr).not.toMatch(/Skipp|the copy is current/);
  await to.client.pipeline().set("trial", 1).del("jobs").exec();

  const running = await following(second);
  await Promise.all([stopRotating(), stopWorking()]);
  const { code, stderr } = await running.stop("SIGINT");
  expect([code, stderr]).toEqual([0, expect.stringContaining(CURRENT)]);
  const contents = await contentsOf(from.client);
  expect(await contentsOf(to.client)).toEqual(contents);

  const moved = await runShell(moveBack);
  expect(moved.stderr + moved.stdout).toMatch(/Exported.*errors: 0/s);
  expect(await contentsOf(back.client)).toEqual(contents);
  for (const text of [FOLLOWING, CURRENT, WRITTEN]) expect(GUIDE).toContain(`\`${text}\``);
});

/**
 * For a minute, something of each kind expires at least every 100 ms, and so during any last pass.
 * Small keys take most of the first copy's time.
 */
const EXPIRING = `for i = 1, 3000 do
  redis.call('HSET', 'online', 'lasting:' .. i, 1)
  redis.call('HSETEX', 'online', 'PX', 20 * i, 'FIELDS', 1, 'field:' .. i, 1)
end
for i = 1, 3000, ${byTier({ all: 5, long: 1 })} do
  redis.call('SET', 'session:' .. i, 1, 'PX', 20 * i)
  redis.call('HSET', 'cart:' .. i, 'owner', 1)
  for _, key in ipairs({ 'cart:' .. i, 'code:' .. i }) do
    redis.call('HSETEX', key, 'PX', 20 * i, 'FIELDS', 1, 'field:' .. i, 1)
  end
end`;

describe.if(hasReference("Redis 8"))("expiring keys and fields", () => {
  async function expiring(source: Reference = "Redis 8") {
    const [from, to] = await Promise.all([redis("--hz 100", source), kvnode()]);
    await from.client.eval(EXPIRING, 0);
    // On a slow machine, the other fields with a TTL may all expire before the test ends.
    await from.client.call("hsetex", "online", "EX", 3_600, "FIELDS", 1, "late", 1);
    return { from, to };
  }

  test.each(byTier<Reference[]>({ all: ["Redis 8"], long: ["Redis 8", "Valkey"] }))(
    "do not keep the copy from being current",
    async (source) => {
      const { from, to } = await expiring(source);
      const running = await follow(from, to);
      // Neither do readers, or the writers of another database.
      const other = connect(from.port, 1);
      const stop = keepWriting(() => Promise.all([from.client.hlen("online"), other.incr("n")]));
      const { code, stderr } = await running.stop();
      await stop();
      expect([code, stderr]).toEqual([0, expect.stringContaining(CURRENT)]);
      expect(stderr).not.toContain("another client");
      const ttl = Number(await to.client.call("httl", "online", "FIELDS", 1, "late"));
      expect(ttl).toBeWithin(3_400, 3_602);
      expect(await to.client.hget("online", "field:1")).toBeNull();
    },
  );

  const WRITERS = [
    "hexpire online 3600 FIELDS 1 lasting:1",
    "hincrby online lasting:1 1",
    "incr online:count",
  ];
  test.each(WRITERS.slice(0, byTier({ all: 1, long: 3 })))("do not hide %s", async (command) => {
    const { from, to } = await expiring();
    const [name = "", ...args] = command.split(" ");
    const { via, stopWriting } = await repeating(from, name, ...args);
    const running = await follow(via, to);
    const { code, stderr } = await running.stop();
    await stopWriting();
    expect([code, stderr]).toEqual([0, expect.stringContaining(WRITTEN)]);
  });
});

test.if(hasReference())("a queue that is empty whenever it is read has a late writer", async () => {
  const [from, to] = await Promise.all([redis(), kvnode()]);
  const script = "redis.call('RPUSH', 'jobs', 1) redis.call('LPOP', 'jobs')";
  const { via, stopWriting } = await repeating(from, "eval", script, "0");
  const running = await follow(via, to);
  const { code, stderr } = await running.stop();
  await stopWriting();
  expect([code, stderr]).toEqual([0, expect.stringMatching(/still being written.*"jobs"/)]);
});

test("a source that is kvnode must lead, and its HTTP writers count as late", async () => {
  const [from, to] = await Promise.all([kvnode("group"), kvnode()]);
  const refused = await start({ url: `redis://${HOST}:${from.port}` }, to).finished;
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining("is a follower")]);

  const add = () => call("PATCH", `${from.nodes[1]?.url}/kv/orders`, { add: 1 });
  const via = await relay({ port: Number(from.first.env.REDIS_PORT) }, add);
  const { code, stderr } = await (await follow(via, to)).stop();
  expect([code, stderr]).toEqual([0, expect.stringMatching(/still being written.*"orders"/)]);
});
