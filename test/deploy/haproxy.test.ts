/** `deploy/haproxy.cfg` in the real HAProxy, in front of real nodes. Only addresses are changed. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Wire } from "../redis/wire.ts";
import { call } from "../support/http/call.ts";
import { EventReader } from "../support/http/event-stream.ts";
import { untilReady } from "../support/http/until-answer.ts";
import { freePort, freePorts } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { has, hasLinux } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { startDnsServer } from "./dns-server.ts";

const CONFIG = readFileSync(join(import.meta.dir, "../../deploy/haproxy.cfg"), "utf8");
const newDirectory = temporaryDirectories();

// Only Linux routes all of 127.0.0.0/8 to loopback by default.
describe.if(hasLinux("127.0.0.2") && has("haproxy"))("HAProxy", () => {
  const [port = 0, dnsPort = 0, redisPort = 0] = freePorts(3);
  let redisProxyPort = 0;
  const hosts = { db1: "127.0.0.1", db2: "127.0.0.2", db3: "127.0.0.3" };
  const records = new Map<string, string>();
  const nodes = new Nodes();
  let dns: { close(): void } | undefined;

  /** Replaces the previous proxy; resolves with its URL once it reaches a node. */
  async function startProxy(config = CONFIG): Promise<string> {
    await nodes.kill(["proxy"]);
    const url = new URL(`http://127.0.0.1:${freePort()}`);
    const file = join(newDirectory(), "haproxy.cfg");
    redisProxyPort = freePort();
    const local = config
      .replace("parse-resolv-conf", `nameserver test 127.0.0.1:${dnsPort}`)
      .replace("bind :8080", `bind ${url.host}`)
      .replace("bind :6380", `bind 127.0.0.1:${redisProxyPort}`)
      .replaceAll(":6379", `:${redisPort}`)
      .replaceAll(":5000", `:${port}`);
    writeFileSync(file, local);
    // With zero attempts, the C library never queries this machine's DNS servers.
    const env = { RES_OPTIONS: "attempts:0" };
    nodes.add("proxy", startKvnode(["-db", "-f", file], { command: ["haproxy"], env }));
    await waitUntil(async () => (await fetch(`${url.origin}/ready`)).ok, { what: "HAProxy" });
    return url.origin;
  }

  /** Waits until ten requests in a row are answered by exactly these nodes. */
  async function untilServedBy(proxy: string, expected: readonly string[]): Promise<void> {
    const holds = async () => {
      const seen = new Set<string>();
      for (let count = 0; count < 10; count++) {
        // On a reused connection, HAProxy may keep using its open connection to a name's old
        // address. That node is still running here, unlike a machine that has really moved.
        const { body } = await call("GET", `${proxy}/health`, undefined, { connection: "close" });
        seen.add(body.node);
      }
      expect([...seen].sort()).toEqual([...expected]);
      return true;
    };
    await waitUntil(holds, { what: `answers from ${expected}`, timeoutMs: 15_000 });
  }

  /** How many health checks a node has passed. */
  async function checksAt(host: string): Promise<number> {
    const { text } = await call("GET", `http://${host}:${port}/metrics`);
    return Number(/route="\/ready",status="200"\} (\d+)/.exec(text)?.[1]);
  }

  beforeAll(async () => {
    dns = await startDnsServer(dnsPort, records);
    const MEMBERS = Object.values(hosts).map((host) => `${host}:${port}`);
    for (const [NODE_ID, HOST] of Object.entries(hosts)) {
      const group = { MEMBERS: MEMBERS.join(), FAILOVER_TIMEOUT: "2s", PORT: String(port) };
      const env = { ...group, NODE_ID, HOST, ADDRESS: `http://${HOST}:${port}` };
      nodes.start({ ...env, REDIS_PORT: String(redisPort) });
    }
    await untilReady(...MEMBERS.map((member) => `http://${member}`));
  });

  afterAll(async () => {
    await nodes[Symbol.asyncDispose]();
    dns?.close();
  });

  test("has timeouts longer than the longest wait that a node can be configured for", async () => {
    const timeouts = [...CONFIG.matchAll(/^ +timeout (?:client|server) (\d+)m$/gm)];
    expect(timeouts).toHaveLength(2);
    // One request may use up both waits, so neither may reach half of the timeout.
    const half = `${Math.min(...timeouts.map(([, minutes]) => Number(minutes))) / 2}m`;
    const waiting = await call("GET", `http://${hosts.db1}:${port}/kv/absent?wait=${half}`);
    expect(waiting.body.error).toBe("invalid_request");
    const env = { HOST: "127.0.0.1", PORT: String(freePort()), REPLICATION_TIMEOUT: half };
    expect((await runKvnode(["serve"], { env })).stderr).toContain("REPLICATION_TIMEOUT");
  });

  test("reaches a node whose name is only in /etc/hosts", async () => {
    await untilServedBy(await startProxy(CONFIG.replaceAll("db1:", "localhost:")), ["db1"]);
  });

  test("starts while names do not resolve, and follows them as they appear and move", async () => {
    records.set("db1", hosts.db1);
    const proxy = await startProxy();
    await untilServedBy(proxy, ["db1"]);
    records.set("db2", hosts.db2).set("db1", hosts.db3);
    await untilServedBy(proxy, ["db2", "db3"]);
  });

  test("closes streams to a frozen leader, and keeps the others through the failover", async () => {
    for (const [name, host] of Object.entries(hosts)) records.set(name, host);
    const proxy = await startProxy();
    await untilServedBy(proxy, ["db1", "db2", "db3"]);
    // A new HAProxy tolerates only as many failed checks as it has seen succeed.
    const before = await checksAt(hosts.db3);
    await waitUntil(async () => (await checksAt(hosts.db3)) >= before + 5, {
      what: "five health checks",
      intervalMs: 200,
    });
    // Round robin sends one watcher to each node.
    const watchers = [1, 2, 3].map(() => new EventReader(`${proxy}/watch?prefix=`));
    for (const watcher of watchers) await watcher.upTo("caught-up");
    const outcomes = watchers.map((watcher) =>
      watcher.upTo("put").then(
        () => "got the write",
        () => "closed",
      ),
    );
    const connectToLeader = async () => {
      const wire = new Wire(redisProxyPort);
      const id = (await wire.ask("CLIENT ID")).slice(1, -2);
      if ((await wire.ask(`CLIENT LIST ID ${id}`)).includes(" node=db1 ")) return wire;
      wire.socket.destroy();
      return undefined;
    };
    using atLeader = await waitUntil(connectToLeader, { what: "a Redis connection to db1" });
    nodes.freeze("db1");
    expect(await atLeader.rest()).toBe("");
    using reconnected = new Wire(redisProxyPort);
    expect(await reconnected.ask("PING")).toBe("+PONG\r\n");
    expect(await Promise.race(outcomes)).toBe("closed");
    expect((await call("PUT", `${proxy}/kv/key`, { value: 1 })).status).toBe(200);
    expect((await Promise.all(outcomes)).sort()).toEqual([
      "closed",
      "got the write",
      "got the write",
    ]);
    for (const watcher of watchers) watcher.close();
  });
});
