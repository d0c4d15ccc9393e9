/** Blocked clients while leaders, followers and links fail, on real processes. */
import { expect, test } from "bun:test";
import { CuttingProxy } from "../../support/faults/cutting-proxy.ts";
import { freePort } from "../../support/processes/free-port.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { PATIENT } from "../../support/processes/nodes.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { dial, redisNodes } from "../nodes.ts";
import { bulk, encode, times } from "../wire.ts";
import { blockAt, blockedAt, NIL, untilBlocked } from "./blocked.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");

/** Sends the command until it is not refused. */
async function accepted(node: GroupNode, line: string): Promise<string> {
  using wire = dial(node);
  let reply = "";
  const isAccepted = async () => {
    reply = await wire.ask(line);
    return !/^-(TRYAGAIN|NOREPLICAS)/.test(reply);
  };
  await waitUntil(isAccepted, { what: line, timeoutMs: 60_000 });
  return reply;
}

/** A leader whose followers forward through a proxy. They elect no leader by themselves. */
async function proxiedGroup(proxy: CuttingProxy) {
  const port = freePort();
  const ADDRESS = await proxy.listen(port);
  const follower = nodes.start({ ...PATIENT, ROLE: "follower" });
  const heir = nodes.start({ ...PATIENT, ROLE: "follower" });
  const own = { PORT: String(port), ADDRESS, WRITE_QUORUM: "1" };
  const leader = nodes.start({ ...PATIENT, ...own, FOLLOWERS: `${follower.url},${heir.url}` });
  await nodes.ready(leader, follower, heir);
  return { leader, follower, heir };
}

test("a pop whose reply is lost returns the same element, also at the next leader", async () => {
  using proxy = new CuttingProxy();
  const { leader, follower, heir } = await proxiedGroup(proxy);
  using wire = dial(leader);
  using first = await blockAt(follower, "BLPOP jobs 0");
  proxy.losesReplies = true;
  expect(await wire.oneByOne(["RPUSH jobs a b", "LLEN jobs"])).toEqual([":2\r\n", ":1\r\n"]);
  proxy.cut();
  expect(await first.reply()).toBe(encode("jobs a"));
  expect(await wire.ask("LPOP jobs")).toBe(bulk("b"));

  using second = await blockAt(follower, "BLMOVE jobs active LEFT LEFT 0");
  using reader = await blockAt(follower, "XREAD BLOCK 0 STREAMS events $");
  using idle = await blockAt(follower, "BLPOP changed later 0");
  proxy.losesReplies = true;
  await wire.oneByOne(["RPUSH jobs c d", "XADD events 1-0 f v", "SET changed x"]);
  await leader.stop("SIGKILL");
  using timed = dial(follower);
  expect(await timed.ask("BLPOP none 0.05")).toBe(NIL);
  expect(await blockedAt(follower)).toBe(3);
  expect(await nodes.ask(heir, "POST /admin/promote")).toMatchObject({ status: 200 });
  expect(await second.reply()).toBe(bulk("c"));
  expect(await reader.reply()).toContain(bulk("1-0"));
  expect(await accepted(heir, "RPUSH later e")).toBe(":1\r\n");
  expect(await idle.reply()).toBe(encode("later e"));
  const lists = await second.oneByOne(["LRANGE jobs 0 -1", "LRANGE active 0 -1"]);
  expect(lists).toEqual([encode("d"), encode("c")]);
});

test.each(["SIGKILL", "SIGSTOP", "SIGTERM"] as const)(
  "clients stay blocked when the leader gets %s",
  async (signal) => {
    const [leader, one, other] = await nodes.group({ FAILOVER_TIMEOUT: "2s" });
    using first = await blockAt(one, "BLPOP first 0");
    using second = await blockAt(other, "BZPOPMIN second 0");
    using local = await blockAt(leader, "BLPOP local 0");
    leader.kill(signal);
    // A write that is sent to the frozen leader would wait for its whole timeout.
    const heir = await nodes.leaderAmong([one, other]);
    await accepted(heir, "RPUSH first job");
    await accepted(heir, "ZADD second 1 job");
    expect(await first.reply()).toBe(encode("first job"));
    expect(await second.reply()).toBe(encode("second job 1"));
    if (signal === "SIGSTOP") {
      leader.kill("SIGCONT");
      await accepted(heir, "RPUSH local job");
      expect(await local.reply()).toBe(encode("local job"));
    } else {
      expect(await local.rest()).toBe("");
      await leader.finished;
    }
    for (const node of [leader, one, other]) node.kill("SIGKILL");
  },
);

test("the clients of a follower that has crashed take nothing", async () => {
  const [leader, follower] = await nodes.group({ FAILOVER_TIMEOUT: "30s" });
  using gone = await blockAt(follower, "BLPOP jobs 0");
  using next = await blockAt(leader, "BLPOP jobs 0");
  follower.kill("SIGKILL");
  await Promise.all([follower.finished, gone.rest()]);
  using wire = dial(leader);
  await wire.oneByOne(["SET turn 1", "RPUSH jobs job"]);
  expect(await next.reply()).toBe(encode("jobs job"));
});

test("in a cluster, clients stay blocked when their partitions move", async () => {
  const quick = { CHECK_INTERVAL: "200ms" };
  const { controller, workers } = await nodes.cluster(directory(), quick);
  const [worker] = workers;
  using stack = new DisposableStack();
  const wires = times(24, () => stack.use(dial(worker)));
  await Promise.all(wires.map((wire, at) => wire.send(encode(`BLPOP jobs${at} 0`))));
  await untilBlocked(worker, wires.length);
  expect(await accepted(worker, "BLPOP a b c d e f g 0")).toStartWith("-CROSSSLOT ");
  // Its clients' partitions move away from this worker, which then holds no replica.
  await nodes.ask(controller, "POST /admin/drain", { body: { worker: "w1" } });
  const isDrained = async () => {
    const { partitions } = (await nodes.ask(controller, "GET /map")).body;
    const isPlaced = partitions.every(({ state }: { state: string }) => state === "ok");
    return isPlaced && !JSON.stringify(partitions).includes('"w1"');
  };
  await waitUntil(isDrained, { what: "the partitions to move", timeoutMs: 60_000 });
  for (const [at, wire] of wires.entries()) {
    await accepted(worker, `RPUSH jobs${at} job`);
    expect(await wire.reply()).toBe(encode(`jobs${at} job`));
  }
});

test("4,000 clients that are blocked at a follower starve nobody, and share one push", async () => {
  const { leader, follower } = await nodes.pair();
  using stack = new DisposableStack();
  const wires = [];
  while (wires.length < 4_000) {
    const more = times(200, () => stack.use(dial(follower)));
    await Promise.all(more.map((wire) => wire.send(encode("BLPOP jobs 0"))));
    wires.push(...more);
  }
  await untilBlocked(follower, wires.length);
  using wire = dial(follower);
  expect(await wire.ask("INCR unrelated")).toBe(":1\r\n");
  const jobs = times(wires.length + 1, String);
  const replies = await wire.oneByOne([["RPUSH", "jobs", ...jobs], "LPOP jobs"]);
  expect(replies).toEqual([":4001\r\n", bulk("4000")]);
  const served = await Promise.all(wires.map((one) => one.reply()));
  expect(new Set(served)).toEqual(new Set(jobs.slice(0, -1).map((job) => encode(`jobs ${job}`))));

  await Promise.all(wires.map((one) => one.send(encode("BLPOP none 0"))));
  await untilBlocked(follower, wires.length);
  for (const node of [follower, leader]) {
    expect((await node.stop()).code).toBe(0);
  }
});
