/** Real nodes with TLS and a peer secret. One moves, and its name leads to its old place. */
import { describe, expect, test } from "bun:test";
import { CuttingProxy } from "../support/faults/cutting-proxy.ts";
import { FailingNames, nameOf } from "../support/faults/failing-names.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort, freePorts } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { logged, Nodes, PATIENT } from "../support/processes/nodes.ts";
import { hasLinux } from "../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const NAMES = ["db0", "db1", "db2"].map(nameOf);
/** All local connections come from 127.0.0.1, so that has to be the new address. */
const OLD = "127.0.0.2";

function setUp() {
  const directory = newDirectory();
  const credentials = new Credentials(directory);
  credentials.renew({ hosts: ["127.0.0.1", OLD, ...NAMES] });
  const names = new FailingNames(directory);
  names.recover({ [nameOf("db2")]: OLD });
  const { PEER_SECRET } = credentials.access;
  const env = { ...credentials.tls, PEER_SECRET, ...names.env, ...PATIENT, LOG_FORMAT: "json" };
  return { nodes: new Nodes(credentials), env };
}

describe.if(hasLinux(OLD))("while DNS gives a member's old address", () => {
  test("the member rejoins at its new one, and the group survives its leader", async () => {
    const { env, ...rest } = setUp();
    await using nodes = rest.nodes;
    const ports = freePorts(3);
    const places = NAMES.map((name, at) => `${name}:${ports[at]}`);
    const group = { ...env, MEMBERS: places.join(), FAILOVER_TIMEOUT: "2s" };
    const start = (at: number, own = {}) =>
      nodes.start({ ...group, PORT: `${ports[at]}`, ADDRESS: `${places[at]}`, ...own });
    const DATA_DIR = newDirectory();
    const [leader, other, before] = [start(0), start(1), start(2, { HOST: OLD, DATA_DIR })];
    await nodes.ready(leader, other);
    await before.untilPrinted("upgrade.complete");
    await before.stop();
    expect(logged(leader, "dns.outdated")).toEqual([]);

    const moved = start(2, { DATA_DIR });
    await nodes.ready(moved);
    await other.untilPrinted("dns.outdated");
    await leader.stop();
    for (const node of [moved, other]) {
      const write = () => nodes.ask(node, "PUT /kv/after", { body: { value: 1 } });
      await node.until(async () => (await write()).status === 200);
    }
  });

  test("a node that takes over the member's new address gets nothing", async () => {
    const { env, ...rest } = setUp();
    await using nodes = rest.nodes;
    // The proxy changes hands without a gap, so that only the check of the connection can tell.
    using proxy = new CuttingProxy();
    const [first, second, third] = [freePort(), freePort(), freePort()];
    const front = new URL(await proxy.listen(second)).port;
    const [own, ADDRESS] = [`${nameOf("db0")}:${first}`, `${nameOf("db2")}:${front}`];
    const group = { ...env, MEMBERS: `${own},${ADDRESS}`, FAILOVER_TIMEOUT: "2s" };
    const leader = nodes.start({ ...group, PORT: `${first}`, ADDRESS: own, WRITE_QUORUM: "0" });
    const member = nodes.start({ ...group, PORT: `${second}`, ADDRESS });
    // It has the member's ADDRESS, certificate and secret, but has never dialed the leader.
    const stranger = nodes.start({ ...env, PORT: `${third}`, ADDRESS, ROLE: "follower" });
    await nodes.ready(leader, member);
    await stranger.untilPrinted("node.started");

    proxy.port = third;
    await member.stop("SIGKILL");
    const unreachable = async () => (await nodes.ask(leader, "GET /status")).body.unreachable;
    await leader.until(async () => `https://${ADDRESS}` in (await unreachable()));
    expect((await nodes.ask(stranger, "GET /status")).body).toMatchObject({ groupId: null });
    const { text } = await nodes.ask(stranger, "GET /metrics");
    expect(text).toMatch(/^kvnode_link_received_bytes_total(\{.*\})? 0$/m);
  });
});

test.if(hasLinux(OLD))("check --wait waits for a name that DNS does not give yet", async () => {
  const { env, ...rest } = setUp();
  await using nodes = rest.nodes;
  const [first, second] = freePorts(2);
  const [own, ADDRESS] = [`${nameOf("db0")}:${first}`, `${nameOf("db2")}:${second}`];
  const group = { ...env, MEMBERS: `${own},${ADDRESS}`, FAILOVER_TIMEOUT: "2s", WRITE_QUORUM: "0" };
  const leader = nodes.start({ ...group, PORT: `${first}`, ADDRESS: own });
  nodes.start({ ...group, PORT: `${second}`, ADDRESS, HOST: OLD });
  await nodes.ready(leader);

  const names = new FailingNames(newDirectory());
  names.fail();
  const launch = { env: { ...names.env, KVNODE_CA: env.TLS_CA, KVNODE_URL: leader.url } };
  const waiting = startKvnode(["check", "--wait", "1m"], launch);
  const { code, stderr } = await runKvnode(["check"], launch);
  names.recover({ [nameOf("db2")]: OLD });
  expect([code, stderr]).toEqual([3, expect.stringContaining("where their host names resolve")]);
  expect(await waiting.finished).toMatchObject({ code: 0 });
});

test.if(hasLinux(OLD))("health --spare goes by the leader if names do not resolve", async () => {
  const { env, ...rest } = setUp();
  await using nodes = rest.nodes;
  const ports = freePorts(3);
  const places = NAMES.map((name, at) => `${name}:${ports[at]}`);
  const group = { ...env, MEMBERS: places.join(), FAILOVER_TIMEOUT: "10s" };
  const start = (at: number, HOST = "127.0.0.1") =>
    nodes.start({ ...group, HOST, PORT: `${ports[at]}`, ADDRESS: `${places[at]}` });
  const [leader, own, other] = [start(0), start(1), start(2, OLD)];
  await nodes.ready(leader, own);

  const names = new FailingNames(newDirectory());
  names.fail();
  const spare = (...flags: string[]) =>
    runKvnode(["health", "--spare", ...flags], { env: { ...own.env, ...names.env } });
  expect(await spare("--wait", "1m")).toMatchObject({ code: 0 });
  await other.stop("SIGKILL");
  await leader.untilPrinted("follower.lost");
  expect(await spare()).toMatchObject({ code: 1 });
});
