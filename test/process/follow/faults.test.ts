/** After a fault, a follow ends with an equal copy, or says that it has none and fails. */
import { describe, expect, test } from "bun:test";
import type { Redis } from "ioredis";
import { call } from "../../support/http/call.ts";
import { type Finished, waitUntilReady } from "../../support/processes/kvnode-process.ts";
import { hasReference } from "../../support/processes/references.ts";
import { byTier } from "../../support/runner/tier.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { contentsOf } from "./contents.ts";
import { churn, followServers, HOST, keepWriting, repeat } from "./servers.ts";

const { redis, redisCluster, kvnode, relay, start, follow, repeating, fleet } = followServers();
const KEYS = 100;

async function expectFailure(finished: Promise<Finished>, ...texts: string[]) {
  const { code, stderr } = await finished;
  for (const text of texts) expect(stderr).toContain(text);
  expect(code).toBe(1);
}

async function following(flags = "", ...target: Parameters<typeof kvnode>) {
  const [from, to] = await Promise.all([redis(flags), kvnode(...target)]);
  await from.client.call("debug", "populate", KEYS);
  const running = await follow(from, to);
  const expectEqual = async (text = "the copy is current") => {
    const { code, stderr } = await running.stop();
    expect([code, stderr]).toEqual([0, expect.stringContaining(text)]);
    expect(await contentsOf(to.client)).toEqual(await contentsOf(from.client));
  };
  const expectKept = async (reason: string) => {
    await expectFailure(running.finished, reason, "The copy is incomplete");
    expect(await to.client.dbsize()).toBe(KEYS);
  };
  return { from, to, running, expectEqual, expectKept };
}

describe.if(hasReference())("the source", () => {
  test("never returns", async () => {
    const { from, expectKept } = await following();
    from.child.kill("SIGKILL");
    await expectKept("is gone");
  });

  test("restarts empty", async () => {
    const { from, expectKept } = await following();
    from.child.kill("SIGKILL");
    await from.child.finished;
    await redis("", "Redis 7.4", from.port);
    await expectKept("has restarted");
  });

  test.each([false, true])("becomes an empty server's replica; briefly: %p", async (isBrief) => {
    const { from, to, running, expectKept } = await following();
    const empty = await redis("--repl-diskless-sync-delay 0");
    running.kill("SIGSTOP");
    await from.client.replicaof(HOST, empty.port);
    await waitUntil(async () => (await from.client.dbsize()) === 0);
    await expectFailure(start(from, to).finished, "is a replica");
    if (isBrief) await from.client.replicaof("NO", "ONE");
    running.kill("SIGCONT");
    await expectKept(isBrief ? "was a replica" : "is no longer the primary");
  });

  test("swaps its databases", async () => {
    const { from, expectKept } = await following();
    await from.client.swapdb(0, 1);
    await expectKept("SWAPDB");
  });

  test("moves a slot, after a flush of the other primary", async () => {
    const [from, to] = await Promise.all([redisCluster(), kvnode()]);
    const { first, second } = from;
    await Promise.all([from.client.set("a", 1), from.client.set("b", 1)]);
    const running = await follow(from, to);
    await second.client.flushall();
    await waitUntil(async () => !(await to.client.exists("a")));
    await second.client.cluster("SETSLOT", 3_300, "IMPORTING", await first.client.cluster("MYID"));
    await first.client.cluster("SETSLOT", 3_300, "MIGRATING", await second.client.cluster("MYID"));
    await first.client.migrate(HOST, second.port, "b", 0, 10_000);
    await expectFailure(running.finished, "moving slots");
    expect(await to.client.keys("*")).toEqual(["b"]);
  });

  test.each(["pubsub", "normal"])("closes its %s connections", async (type) => {
    const { from, expectEqual } = await following();
    await from.client
      .multi()
      .call("client", "KILL", "TYPE", type)
      .del("key:1")
      .set("key:2", 1)
      .exec();
    await expectEqual("The connection to Redis was lost");
  });

  test("changes more keys than the import can remember", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await from.client.call("debug", "populate", KEYS);
    let isDue = false;
    const via = await relay(from, async (_, awaitsNames) => {
      if (!awaitsNames || !isDue) return;
      isDue = false;
      await from.client.del("key:1");
      await churn(from.client, 7_000, 10_000);
    });
    const running = await follow(via, to);
    isDue = true;
    const stderr = expect.stringContaining("Too many keys changed");
    expect(await running.stop()).toMatchObject({ code: 0, stderr });
    expect(await contentsOf(to.client)).toEqual(await contentsOf(from.client));
  });

  test("evicts", async () => {
    const { from, expectEqual } = await following(
      "--maxmemory 4mb --maxmemory-policy allkeys-random",
    );
    for (let at = 0; at < 1_000; at++) await from.client.set(`large:${at}`, "x".repeat(8_000));
    await from.client.config("SET", "maxmemory", 0);
    expect((await from.client.keys("key:*")).length).toBeLessThan(KEYS);
    await expectEqual();
  });

  test("lacks or forbids tracking, and then allows no more than reading", async () => {
    const [from, old, to] = await Promise.all([
      redis(),
      redis("--rename-command CLIENT other"),
      kvnode(),
    ]);
    await expectFailure(start(old, to).finished, "Redis 6 or later");
    const allow = (rules: string) => from.client.call("acl", "setuser", "u", ...rules.split(" "));
    await allow("on >secret ~* +@read +info");
    await from.client.multi().rpush("list", 1).xgroup("CREATE", "s", "g", 0, "MKSTREAM").exec();
    const user = { url: `valkey://u:secret@${HOST}:${from.port}` };
    const { stderr } = await start(user, to).finished;
    await allow(/the ACL rules (.*?);/.exec(stderr)?.[1] ?? stderr);
    expect((await (await follow(user, to)).stop()).code).toBe(0);
    expect(await contentsOf(to.client)).toEqual(await contentsOf(from.client));
  });
});

describe.if(hasReference())("a long list that keeps changing", () => {
  async function rotating(length: number) {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await repeat(from.client, length, "'RPUSH', 'jobs', i");
    const { via, stopWriting } = await repeating(from, "rpoplpush", "jobs", "jobs");
    return { from, to, stopWriting, running: await follow(via, to) };
  }

  test("is named, holds up no other key, and ends equal", async () => {
    const length = byTier({ all: 20_000, long: 1_000_000 });
    const { from, to, stopWriting, running } = await rotating(length);
    await from.client.set("small", 1);
    await waitUntil(() => to.client.get("small"));
    await running.untilPrinted('large and changing: "jobs"');
    await stopWriting();
    expect((await running.stop()).code).toBe(0);
    for (let at = 0; at <= length; at += 50_000) {
      const part = async ({ client }: { client: Redis }) =>
        `${await client.lrange("jobs", at, at + 49_999)}`;
      expect(await part(to)).toBe(await part(from));
    }
  });

  test("is reported as inconsistent if it changes during the last pass", async () => {
    const { stopWriting, running } = await rotating(10_000);
    const { code, stderr } = await running.stop();
    await stopWriting();
    expect([code, stderr]).toEqual([0, expect.stringContaining('may be inconsistent: "jobs"')]);
    expect(stderr).not.toContain("the copy is current");
  });

  test("stays whole if the source dies while it is read again", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    await repeat(from.client, 30_000, "'RPUSH', 'jobs', i");
    let pagesLeft = Number.POSITIVE_INFINITY;
    const via = await relay(from, async (request) => {
      if (!request.includes("\r\nlrange\r\n") || --pagesLeft !== 0) return;
      from.child.kill("SIGKILL");
      await from.child.finished;
    });
    const running = await follow(via, to);
    pagesLeft = 10;
    await from.client.rpoplpush("jobs", "jobs");
    running.kill("SIGINT");
    await from.child.finished;
    // A new server ends the attempts to reconnect, so the copy needs no short timeout.
    await redis("", "Redis 7.4", from.port);
    await expectFailure(running.finished, "has restarted");
    expect(pagesLeft).toBe(0);
    expect(await to.client.llen("jobs")).toBe(30_000);
  });
});

describe.if(hasReference())("the target", () => {
  test.each(["group", "cluster"] as const)(
    "is a %s that loses the node in --node",
    async (kind) => {
      const { from, to, expectEqual } = await following("", kind);
      const stopWriting = keepWriting((turn) => from.client.rpush(`list:${turn % 50}`, turn));
      await waitUntil(() => to.client.exists("list:49"));
      await to.first.stop("SIGKILL");
      await from.client.multi().flushdb().set("later", 1).exec();
      await waitUntil(() => to.client.get("later"));
      await stopWriting();
      await expectEqual();
    },
  );

  test.each([
    ["none", "MAX_MEMORY"],
    ["lru", "has evicted keys"],
  ])("is full, with EVICTION=%s", async (EVICTION, reason) => {
    const { from, running } = await following("", "node", { MAX_MEMORY: "128MiB", EVICTION });
    // The node holds about 11 MiB of data.
    for (let at = 0; at < 300; at++) await from.client.set(`${at}`, "x".repeat(100_000));
    await expectFailure(running.stop(), reason, "The copy is incomplete");
  });

  test.each(["group", "cluster"] as const)(
    "is a %s that remembers batches cheaply",
    async (kind) => {
      const to = await kvnode(kind);
      const operations = new Array(1_000).fill({ add: "k".repeat(1_000) });
      const headers = { "idempotency-key": "once", prefer: "return=minimal" };
      const used = async () =>
        (await call("GET", `${to.url}/status?data=false`)).body.memory.usedBytes;
      const before = await used();
      for (const { url } of [...to.nodes, to.first]) {
        const { status, body } = await call("POST", `${url}/batch`, { do: operations }, headers);
        expect([status, body.results]).toEqual([200, []]);
      }
      expect(await to.client.get("k".repeat(1_000))).toBe("1000");
      expect((await used()) - before).toBeLessThan(500_000);
    },
  );

  test("restarts without its data", async () => {
    const { to, running } = await following();
    await to.first.stop("SIGKILL");
    await waitUntilReady(fleet.start(to.first.env));
    await expectFailure(running.stop(), "may have lost keys");
  });

  test("cannot hold a key's new value", async () => {
    const { from, to, running } = await following("", "node", { MAX_VALUE_BYTES: "1024" });
    await from.client.mset("key:1", "x".repeat(2_000), "key:2", "x".repeat(2_000));
    await running.untilPrinted("Skipping");
    await from.client.set("key:2", "fits");
    await expectFailure(running.stop(), "1 key cannot be imported");
    expect(await to.client.mget("key:1", "key:2")).toEqual([null, "fits"]);
  });
});

describe.if(hasReference())("the operator", () => {
  test("leaves a writer running", async () => {
    const [from, to] = await Promise.all([redis(), kvnode()]);
    const { via, stopWriting } = await repeating(from, "incr", "counter");
    const running = await follow(via, to);
    const before = Number(await from.client.get("counter"));
    const { code, stderr } = await running.stop();
    await stopWriting();
    expect([code, stderr]).toEqual([0, expect.stringMatching(/still being written.*"counter"/)]);
    expect(Number(await to.client.get("counter"))).toBeGreaterThanOrEqual(before);
  });

  test("presses Ctrl-C twice", async () => {
    const { from, running } = await following();
    from.child.kill("SIGSTOP");
    running.kill("SIGINT");
    await running.untilPrinted("again to abort");
    await expectFailure(running.stop("SIGINT"), "The copy is incomplete");
  });

  test("closes the terminal", async () => {
    await expectFailure((await following()).running.stop("SIGHUP"), "The copy is incomplete");
  });
});
