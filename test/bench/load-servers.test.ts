/**
 * Runs the driver against Redis and etcd, if installed, and checks that served writes are stored.
 */
import { afterAll, describe, expect, test } from "bun:test";
import { LoadProcess } from "../../bench/load/load-process.ts";
import type { LoadSpec, ProtocolSpec } from "../../bench/load/load-spec.ts";
import { NO_FAILURES } from "../../bench/load/protocol.ts";
import { runLoad } from "../../bench/load/run-load.ts";
import { keyOf, valueFor } from "../../bench/load/workload.ts";
import { call } from "../support/http/call.ts";
import { type EtcdServer, startEtcd } from "../support/processes/etcd.ts";
import { endProcesses } from "../support/processes/kvnode-process.ts";
import { startRedisServer } from "../support/processes/redis-server.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const hostname = "127.0.0.1";
const directory = temporaryDirectories();
afterAll(endProcesses);

const KEYS = 50;

function load(protocol: ProtocolSpec, port: number, more: Partial<LoadSpec["workload"]>): LoadSpec {
  return {
    protocol,
    targets: [{ hostname, port }],
    clients: 4,
    seconds: 10,
    requests: 200,
    workload: { keys: KEYS, valueBytes: 100, ...more },
  };
}

/** Runs a fill, a mixed load and reads of missing keys, and checks the counts. */
async function expectKnownCounts(protocol: ProtocolSpec, port: number): Promise<void> {
  const filled = await runLoad(load(protocol, port, { fill: true, valueBytes: 70_000 }));
  expect(filled).toMatchObject({ served: KEYS, failures: NO_FAILURES, errorText: undefined });
  const mixed = await runLoad(load(protocol, port, { readShare: 0.9 }));
  expect(mixed).toMatchObject({ served: 200, failures: NO_FAILURES });
  expect(mixed.writes.count + mixed.reads.count).toBe(200);
  expect(mixed.reads.count).toBeGreaterThan(160);
  expect(mixed.reads.count).toBeLessThan(198);
  const many = await runLoad(load(protocol, port, { readShare: 1, keys: 10 * KEYS }));
  expect(many.failures.wrong).toBeGreaterThan(100);
  expect(many.served + many.failures.wrong).toBe(200);
  expect(many.errorText).toMatch(/absent/);
}

describe.if(has("redis-server"))("Redis", () => {
  async function startRedis(...flags: readonly string[]): Promise<number> {
    return (await startRedisServer({ directory: directory(), flags })).port;
  }

  /** Returns Redis's raw reply to a command. */
  async function sendCommand(port: number, command: string): Promise<string> {
    const reply = Promise.withResolvers<string>();
    const socket = await Bun.connect({
      hostname,
      port,
      socket: { data: (_, chunk) => reply.resolve(chunk.toString()) },
    });
    socket.write(`${command}\r\n`);
    const received = await reply.promise;
    socket.end();
    return received;
  }

  test("serves the requests and stores the written values", async () => {
    const port = await startRedis();
    await expectKnownCounts({ name: "redis", replicas: 0 }, port);
    const value = valueFor(3, 70_000);
    expect([value, valueFor(3, 100)].map((each) => each.length)).toContain(
      Number(/^\$(\d+)/.exec(await sendCommand(port, `GET ${keyOf(3)}`))?.[1]),
    );
  });

  test("counts each delivered message, and stops when the server refuses to publish", async () => {
    const port = await startRedis();
    const spec = load({ name: "redis", replicas: 0 }, port, { subscribers: 3, pipeline: 2 });
    const delivered = await runLoad({ ...spec, requests: 5 });
    expect(delivered).toMatchObject({ served: 30, failures: NO_FAILURES });
    expect(await sendCommand(port, "INFO commandstats")).toContain("publish:calls=10,");
    await sendCommand(port, "ACL SETUSER default -publish");
    const refused = await runLoad(spec);
    expect(refused).toMatchObject({ served: 0, failures: { ...NO_FAILURES, wrong: 1 } });
    expect(refused.errorText).toContain("NOPERM");
  });

  test("a write whose WAIT reports too few replicas does not count as served", async () => {
    const port = await startRedis("--repl-diskless-sync-delay", "0");
    await startRedis("--replicaof", hostname, `${port}`);
    await waitUntil(async () => (await sendCommand(port, "WAIT 1 100")).trim() === ":1");
    const one = await runLoad(load({ name: "redis", replicas: 1 }, port, {}));
    expect(one).toMatchObject({ served: 200, failures: NO_FAILURES });
    const two = await runLoad({
      ...load({ name: "redis", replicas: 2, waitMs: 20 }, port, {}),
      requests: 8,
    });
    expect(two).toMatchObject({ served: 0, failures: { ...NO_FAILURES, short: 8 } });
    expect(two.errorText).toBe("WAIT counted 1 of 2 replicas");
    expect(two.writes.count).toBe(0);
  });
});

describe.if(has("etcd"))("etcd", () => {
  test("serves the requests over gRPC and stores the written values", async () => {
    await using etcd = await startEtcd(directory());
    const port = Number(new URL(etcd.url).port);
    for (const serializable of [false, true]) {
      await expectKnownCounts({ name: "etcd-grpc", serializable }, port);
      await clear(etcd);
    }
    await expectKnownCounts({ name: "etcd-grpc" }, port);
    const { body } = await call("POST", `${etcd.url}/v3/kv/range`, { key: btoa(keyOf(3)) });
    const value = atob(body.kvs[0].value);
    expect([valueFor(3, 70_000), valueFor(3, 100)]).toContain(value);
  });

  /** Removes every key. */
  const clear = ({ url }: EtcdServer) =>
    call("POST", `${url}/v3/kv/deleterange`, { key: btoa("\0"), range_end: btoa("\0") });
});

/** A Redis stand-in that replies immediately to every GET, and to every SET with its WAIT. */
function serveFixedAnswers(): Bun.TCPSocketListener<undefined> {
  const data = (socket: Bun.Socket, chunk: Buffer) => {
    socket.write(chunk.includes("GET") ? "$1\r\nx\r\n" : "+OK\r\n:3\r\n");
  };
  return Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
}

describe("the driver's process", () => {
  test("runs several loads, reports progress, and stops", async () => {
    const server = serveFixedAnswers();
    const driver = new LoadProcess();
    const text: number[] = [];
    const spec = load({ name: "redis", replicas: 3 }, server.port, { readShare: 0.5 });
    const long = { ...spec, requests: 1e9, seconds: 0.7 };
    const first = await driver.run(long, { onProgress: (completed) => text.push(completed) });
    expect(first.served).toBeGreaterThan(0);
    expect(first.reads.count + first.writes.count).toBe(first.served);
    expect(first.durationMs).toBeGreaterThan(600);
    expect(first.driverCpuSeconds).toBeGreaterThan(0);
    expect(text.length).toBeGreaterThan(0);
    const stop = new AbortController();
    const stopped = driver.run({ ...spec, requests: 1e9 }, { signal: stop.signal });
    stop.abort();
    expect((await stopped).served).toBeLessThan(1e9);
    server.stop(true);
    const refused = await driver.run({ ...spec, requests: 8 });
    expect(refused).toMatchObject({ served: 0, failures: { ...NO_FAILURES, connect: 8 } });
    expect(refused.writes.p50).toBeNaN();
    await driver.stop();
    await expect(driver.run(spec)).rejects.toThrow();
  });
});
