/** Resource limits of real nodes under many, slow or misbehaving clients. */
import { describe, expect, test } from "bun:test";
import { once } from "node:events";
import { connect } from "node:net";
import { setImmediate } from "node:timers/promises";
import { times } from "../redis/wire.ts";
import { metricIn } from "../support/checks/figures.ts";
import { openSlowClients } from "../support/faults/slow-clients.ts";
import { call } from "../support/http/call.ts";
import { type GroupNode, runKvnode, waitUntilReady } from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { startAlone } from "../support/processes/long-command.ts";
import { PATIENT } from "../support/processes/nodes.ts";
import { MEMORY_AS_SHIPPED } from "../support/processes/runtime-tuning.ts";
import { byTier } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const PARTIAL_HEADERS = "PUT /kv/slow HTTP/1.1\r\nHost: node\r\nX-Padding: ";
const PARTIAL_BODY =
  'PUT /kv/slow HTTP/1.1\r\nHost: node\r\nContent-Length: 1000\r\n\r\n{"value":"';
const COMPLETE_READ = "GET /health HTTP/1.1\r\nHost: node\r\n\r\n";

const SLOW_CLIENTS = byTier({ all: 400, long: 2_000 });
const CHECKS = byTier({ all: 4, long: 100 });

const portOf = (node: GroupNode) => Number(new URL(node.url).port);

async function metricOf(node: GroupNode, name: string): Promise<number> {
  const { text } = await call("GET", `${node.url}/metrics`);
  return metricIn(text, name);
}

/** Writes one megabyte to this key `count` times. The final value starts with `last`. */
async function writeMegabytes(node: GroupNode, key: string, count: number): Promise<void> {
  for (let left = count; left > 0; left--) {
    const value = (left === 1 ? "last" : "").padEnd(1_000_000, "x");
    expect((await call("PUT", `${node.url}/kv/${key}`, { value })).status).toBe(200);
  }
}

test("a watcher that stops reading uses bounded memory and gets the newest value", async () => {
  const node = await startAlone(MEMORY_AS_SHIPPED);
  await writeMegabytes(node, "watched", 100);
  const watcher = connect(portOf(node), "127.0.0.1");
  watcher.write("GET /watch?after=now HTTP/1.1\r\nHost: node\r\n\r\n");
  await once(watcher, "data");
  watcher.pause();
  const before = await metricOf(node, "process_resident_memory_bytes");
  await writeMegabytes(node, "watched", byTier({ all: 200, long: 400 }));
  const after = await metricOf(node, "process_resident_memory_bytes");
  expect((after - before) / 1e6).toBeLessThan(150);
  let text = "";
  watcher.on("data", (chunk) => {
    text = text.slice(-20) + chunk.toString("latin1");
    if (text.includes('"value":"last')) watcher.destroy();
  });
  watcher.resume();
  await once(watcher, "close");
  await node.stop();
});

describe("a node with many slow clients", () => {
  test("serves others, reconnects followers and times the slow clients out", async () => {
    const env = { WRITE_QUORUM: "1", IDLE_TIMEOUT: "1s" };
    await using group = await startGroup({ followers: 2, env });
    const [follower, other] = group.followers as [GroupNode, GroupNode];
    const slow = await openSlowClients(portOf(group.leader), SLOW_CLIENTS, (index) =>
      index % 4 === 0 ? PARTIAL_BODY : PARTIAL_HEADERS,
    );
    const idle = await openSlowClients(portOf(group.leader), 1, () => COMPLETE_READ);
    const dribble = setInterval(() => slow.send("x"), 500);

    for (let index = 0; index < 200; index++) {
      const { status } = await call("PUT", `${group.leader.url}/kv/${index}`, { value: index });
      expect(status).toBe(200);
    }

    // A restarted follower reconnects to its leader despite the slow clients.
    const slowAtFollower = await openSlowClients(
      portOf(other),
      SLOW_CLIENTS / 4,
      () => PARTIAL_HEADERS,
    );
    await follower.stop("SIGKILL");
    const again = group.nodes.restart(follower.id);
    await waitUntilReady(again);
    await waitUntilReady(other);

    // More bytes do not extend the time for the headers.
    await waitUntil(() => slow.open() + idle.open() === 0, {
      what: "all slow connections to be closed",
      timeoutMs: 25_000,
    });
    expect(idle.received[0]).toStartWith("HTTP/1.1 200");
    clearInterval(dribble);
    slowAtFollower.close();
    expect((await call("GET", `${group.leader.url}/kv?prefix=slow`)).body.items).toEqual([]);
    await again.stop();
  });
});

describe("more connections than MAX_CONNECTIONS", () => {
  test("cause idle connections to be closed and excess requests to be refused", async () => {
    const env = { WRITE_QUORUM: "1", MAX_CONNECTIONS: "60", REPLICATION_TIMEOUT: "3s" };
    await using group = await startGroup({ followers: 1, env });
    const { leader } = group;
    const [follower] = group.followers as [GroupNode];

    const idle = await openSlowClients(portOf(leader), 300, () => COMPLETE_READ);
    await waitUntil(() => idle.open() <= 60, { what: "the idle connections to be closed" });
    expect(idle.received.every((text) => text.startsWith("HTTP/1.1 200"))).toBe(true);
    idle.close();
    expect(await metricOf(leader, "kvnode_http_connections_closed_total")).toBeGreaterThan(200);
    expect(leader.stdout() + leader.stderr()).toContain("connections.crowded");

    follower.kill("SIGSTOP");
    const write = (index: number) =>
      `PUT /kv/w${index} HTTP/1.1\r\nHost: node\r\nContent-Length: 11\r\n\r\n{"value":1}`;
    const writers = await openSlowClients(portOf(leader), 90, write);
    const answered = (status: string) =>
      writers.received.filter((text) => text.startsWith(`HTTP/1.1 ${status}`)).length;
    await waitUntil(() => answered("503") === 30, { what: "the excess writes to be refused" });
    const refusal = writers.received.find((text) => text.startsWith("HTTP/1.1 503")) ?? "";
    expect(refusal.toLowerCase()).toContain("connection: close");
    expect(JSON.parse(refusal.slice(refusal.indexOf("{")))).toMatchObject({
      error: "overloaded",
      outcome: "refused",
      maxConnections: 60,
    });
    expect((await call("GET", `${leader.url}/health`)).status).toBe(200);
    expect((await call("GET", `${leader.url}/kv/w0`)).body.error).toBe("overloaded");

    follower.kill("SIGCONT");
    await waitUntil(() => answered("200") === 60, { what: "the other writes to be acknowledged" });
    expect((await call("GET", `${leader.url}/kv?prefix=w`)).body.items).toHaveLength(60);
    writers.close();
  });
});

test("many runs of kvnode check at once all succeed, and leave no work behind", async () => {
  await using group = await startGroup({ followers: 1, env: { ...PATIENT, WRITE_QUORUM: "1" } });
  const { leader, followers } = group;
  const batches = byTier({ all: 2, long: 200 });
  for (let batch = 0; batch < batches; batch++) {
    const puts = times(500, (at) => ({ put: `${batch}/${at}`, value: "x".repeat(100) }));
    expect((await call("POST", `${leader.url}/batch`, { do: puts })).status).toBe(200);
  }
  const args = ["check", "--wait", "1m", "--node", leader.url];
  const stdout = expect.stringContaining(`All 2 nodes are equal: ${500 * batches} keys.`);
  const checks = await Promise.all(times(CHECKS, () => runKvnode(args)));
  expect(checks).toMatchObject(times(CHECKS, () => ({ code: 0, stdout })));
  for (const node of [leader, ...followers]) {
    const isIdle = async () => (await metricOf(node, "kvnode_http_requests_under_way")) === 1;
    await waitUntil(isIdle, { what: "the requests to end" });
  }
});

describe("one connection", () => {
  const write = (key: string) =>
    `PUT /kv/${key} HTTP/1.1\r\nHost: node\r\nContent-Length: 11\r\n\r\n{"value":1}`;

  /** Sends two writes at once. The first stays in flight until the follower continues. */
  async function pipelineWrites({ leader, followers }: Awaited<ReturnType<typeof startGroup>>) {
    const [follower] = followers as [GroupNode];
    follower.kill("SIGSTOP");
    const client = await openSlowClients(portOf(leader), 1, () => write("a") + write("b"));
    const statusOf = async (key: string) =>
      (await call("GET", `${leader.url}/kv/${key}?level=local`)).status;
    await waitUntil(async () => (await statusOf("a")) === 200, { what: "the first write" });
    return { client, follower, statusOf };
  }

  test("has at most one write in flight, and a pipelined write waits for its turn", async () => {
    await using group = await startGroup({ followers: 1, env: { ...PATIENT, WRITE_QUORUM: "1" } });
    const { client, follower, statusOf } = await pipelineWrites(group);
    expect(await statusOf("b")).toBe(404);
    follower.kill("SIGCONT");
    const keys = () => client.received[0]?.match(/(?<="key":")\w/g) ?? [];
    await waitUntil(() => keys().length === 2, { what: "both responses" });
    expect([...keys()]).toEqual(["a", "b"]);
    expect(await statusOf("b")).toBe(200);
    client.close();
  });

  test("is closed if too many pipelined requests wait, and none of them is applied", async () => {
    await using group = await startGroup({ followers: 1, env: { ...PATIENT, WRITE_QUORUM: "1" } });
    const { client, follower, statusOf } = await pipelineWrites(group);
    // About 640 KiB, in parts that the socket takes whole.
    for (let part = 0; part < 100; part++) {
      client.send(write("b").repeat(100));
      await setImmediate();
    }
    await waitUntil(() => client.open() === 0, { what: "the connection to be closed" });
    expect(client.received).toEqual([""]);
    follower.kill("SIGCONT");
    expect((await call("PUT", `${group.leader.url}/kv/c`, { value: 1 })).status).toBe(200);
    expect(await statusOf("b")).toBe(404);
  });
});

describe("links from other nodes", () => {
  test("are limited in number, and further links are refused", async () => {
    await using group = await startGroup({ followers: 1 });
    const [follower] = group.followers as [GroupNode];
    const url = `${follower.url.replace("http", "ws")}/peer`;
    const sockets = Array.from({ length: 80 }, () => new WebSocket(url));
    const open = () => sockets.filter(({ readyState }) => readyState === WebSocket.OPEN).length;
    const closed = () => sockets.filter(({ readyState }) => readyState === WebSocket.CLOSED).length;
    await waitUntil(() => open() + closed() === 80, { what: "every link to open or close" });
    // The leader uses one of the 64 links.
    expect(open()).toBe(63);
    const upgrade = { connection: "upgrade", upgrade: "websocket" };
    const key = { "sec-websocket-version": "13", "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==" };
    const refused = await call("GET", `${follower.url}/peer`, undefined, { ...upgrade, ...key });
    expect([refused.status, refused.body.error]).toEqual([503, "overloaded"]);
    expect((await call("PUT", `${group.leader.url}/kv/a`, { value: 1 })).status).toBe(200);
    for (const socket of sockets) socket.terminate();
  });
});
