/**
 * One short test per feature, on a real group and a real partitioned cluster with disks. The tests
 * share those nodes and build on each other. A feature's details belong in its own test files.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Redis } from "ioredis";
import { connect } from "#tools/client/connect.ts";
import { dial, portOf, redisNodes } from "../redis/nodes.ts";
import { playScript, RECORDED } from "../redis/play.ts";
import { bulk, OK, times } from "../redis/wire.ts";
import { type GroupNode, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { startLabCluster } from "../support/processes/lab-cluster.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { SAMPLES } from "../upgrade/samples.ts";

const { nodes, directory } = redisNodes();
/** Strings, bytes, TTLs, batches, idempotency keys, collections, databases and scripts. */
const SAMPLE = SAMPLES["0.3"];
const own = () => ({ DATA_DIR: directory(), MAX_MEMORY: "1GiB" });

const DEPLOYMENTS = {
  group: () => nodes.group(own),
  "partitioned cluster": async () => {
    const settings = { REPLICAS: "3", HEARTBEAT_TIMEOUT: "4s", CHECK_INTERVAL: "200ms" };
    return (await nodes.cluster(directory(), settings, own)).workers;
  },
};

const endpointOf = (node: GroupNode) => ({ url: node.url, redisPort: portOf(node) });

/** Runs a command at this node, expects it to succeed, and returns its output. */
async function cli({ url }: GroupNode, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runKvnode(args, { env: { KVNODE_URL: url } });
  expect(code, stderr).toBe(0);
  return stdout;
}

describe.each(Object.entries(DEPLOYMENTS))("a %s", (kind, start) => {
  /** The leader of the group. */
  let first: GroupNode;
  let second: GroupNode;
  let third: GroupNode;

  beforeAll(async () => {
    [first, second, third] = await start();
    await nodes.upgraded(first, second, third);
  });
  afterAll(() => nodes[Symbol.asyncDispose]());

  // Both kinds run the same code for these commands, so once is enough here.
  test.if(kind === "group")("gives the recorded replies of Redis", async () => {
    expect(await playScript(portOf(second), "pipelined")).toEqual(await Bun.file(RECORDED).json());
  });

  test("stores every kind of data through one node, and returns it at another", async () => {
    await SAMPLE.store(endpointOf(second), "sample");
    await SAMPLE.check(endpointOf(third), "sample", endpointOf(third));
  });

  test("delivers a message to a subscriber at another node", async () => {
    using subscriber = dial(third);
    using publisher = dial(second);
    await subscriber.ask("SUBSCRIBE news");
    await publisher.ask("PUBLISH news hello");
    expect(await subscriber.reply()).toEndWith(bulk("hello"));
  });

  test("wakes a blocking pop of ioredis with a push at another node", async () => {
    const client = new Redis({ host: "127.0.0.1", port: portOf(third) });
    using _ = { [Symbol.dispose]: () => client.disconnect() };
    using producer = dial(second);
    await client.ping();
    const job = client.blpop("jobs", 0);
    await producer.ask("RPUSH jobs one");
    expect(await job).toEqual(["jobs", "one"]);
  });

  test("shows a write of the TypeScript client to kvnode watch", async () => {
    const kv = connect(second.url);
    await kv.put("seen/before", 1);
    const watch = startKvnode(["watch", "seen/", "--state", "--node", third.url]);
    await watch.untilPrinted("seen/before");
    await kv.put("seen/after", 2);
    await watch.untilPrinted("seen/after");
    watch.kill("SIGTERM");
  });

  test("runs a command under a lock", async () => {
    const output = await cli(second, "lock", "job", "--", "printenv", "KVNODE_LOCK_TOKEN");
    expect(output).toMatch(/^\d/);
  });

  test("is copied to another node with backup and restore, and export and import", async () => {
    const target = await nodes.alone();
    using wire = dial(target);
    for (const [save, load, name] of [
      ["backup", "restore", "all.kvbackup"],
      ["export", "import", "all.jsonl"],
    ] as const) {
      const file = join(directory(), name);
      await cli(second, save, file);
      await cli(target, load, file);
      expect(await wire.oneByOne(["SCARD {sample}members", "FLUSHALL"])).toEqual([":300\r\n", OK]);
    }
  });

  test("reports its state in commands, metrics and pages", async () => {
    expect(await cli(second, "status")).toContain(third.url);
    await cli(second, "check");
    expect((await nodes.ask(second, "GET /metrics")).text).toMatch(/^kvnode_memory_limit\w+ 1073/m);
    for (const path of ["/", "/swagger"]) {
      const page = await nodes.ask(second, `GET ${path}`, { headers: { accept: "text/html" } });
      expect(page.text).toContain("<script");
    }
  });

  test("survives a killed node, which then catches up from its disk", async () => {
    await first.stop("SIGKILL");
    // Some of these keys were led by the killed node.
    for (const key of times(12, (index) => `after${index}`)) {
      const put = () => nodes.ask(second, `PUT /kv/${key}`, { body: { value: 1 } });
      await waitUntil(async () => (await put()).status === 200, { what: "a new leader" });
    }
    await SAMPLE.check(endpointOf(third), "sample", endpointOf(third));
    const restarted = nodes.start(first.env);
    await nodes.ready(restarted);
    await cli(restarted, "check", "--wait", "60s");
  });
});

test("a group adds a member, and removes its leader", async () => {
  const leader = await nodes.alone({ NODE_ID: "old" });
  const added = nodes.start({ NODE_ID: "new", ROLE: "follower" });
  await cli(leader, "put", "kept", "1");
  await waitUntil(() => nodes.ask(added, "GET /health"), { what: "the new node to listen" });
  await cli(leader, "member", "add", added.url);
  await cli(leader, "member", "remove", "old");
  expect(await cli(added, "get", "kept", "--level", "linearizable")).toBe("1\n");
});

test("nodes with TLS, tokens and a peer secret replicate, and refuse strangers", async () => {
  const { leader, follower } = await nodes.pair({ ...nodes.credentials.env, WRITE_QUORUM: "1" });
  const put = (key: string) =>
    nodes.ask(leader, `PUT /kv/${key}`, { as: "app", body: { value: 1 } });
  expect([(await put("app/a")).status, (await put("other")).status]).toEqual([200, 403]);
  expect((await nodes.ask(follower, "GET /kv/app/a")).status).toBe(401);
});

test("kvnode cluster starts a group with a faults page, and stops it", async () => {
  const lab = await startLabCluster();
  await lab.post("/lab/write", { node: "leader", key: "a", value: "1" });
  expect((await lab.see("a")).leader?.held?.value).toBe("1");
  await lab.stop();
});
