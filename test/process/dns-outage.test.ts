/** Real nodes with TLS and a peer secret, which know each other only by name. */
import { expect, test } from "bun:test";
import { FailingNames, nameOf } from "../support/faults/failing-names.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePorts } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged, Nodes, PATIENT } from "../support/processes/nodes.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const IDS = ["db0", "db1", "db2"];

function setUp() {
  const directory = newDirectory();
  const credentials = new Credentials(directory);
  const aliases = IDS.map((id) => `own-${id}`);
  credentials.renew({ hosts: ["127.0.0.1", ...[...IDS, ...aliases, "ctl"].map(nameOf)] });
  const names = new FailingNames(directory);
  const ports = freePorts(IDS.length);
  const places = IDS.map((id, index) => `${nameOf(id)}:${ports[index]}`);
  const { PEER_SECRET } = credentials.access;
  const env = { ...credentials.tls, PEER_SECRET, ...names.env, ...PATIENT, LOG_FORMAT: "json" };
  return { nodes: new Nodes(credentials), names, ports, places, env };
}

function untilWritten(nodes: Nodes, node: GroupNode, key: string) {
  const write = async () => {
    const { status, text } = await nodes.ask(node, `PUT /kv/${key}`, { body: { value: 1 } });
    if (status !== 200) throw new Error(text);
    return true;
  };
  return node.until(write, { what: `a write of ${key} at ${node.url}` });
}

function namesIn(node: GroupNode, event: string): unknown[] {
  return logged(node, event).map(({ name }) => name);
}

test("a group fails over and forwards while its name server is silent", async () => {
  const { names, ports, places, env, ...rest } = setUp();
  await using nodes = rest.nodes;
  const all = ports.map((port, index) =>
    nodes.start({
      ...env,
      PORT: String(port),
      // Nobody has a reason to resolve this name before its node leads.
      ADDRESS: `http://${nameOf(`own-${IDS[index]}`)}:${port}`,
      ROLE: index === 0 ? "leader" : "follower",
      ...(index === 0 && { FOLLOWERS: places.slice(1).join() }),
      FAILOVER_TIMEOUT: "2s",
    }),
  );
  await nodes.ready(...all);
  const [leader, one, other] = all as [GroupNode, GroupNode, GroupNode];
  // This name stays in use. The election may move the followers to the names that they advertise.
  const name = nameOf("own-db0");
  for (const node of [one, other]) {
    await node.until(() => ["db1", "db2"].every((id) => names.hasAnswered(node, nameOf(id))));
  }

  names.fail("silent");
  for (const each of [name, nameOf("db2")]) {
    await one.until(() => namesIn(one, "dns.failed").includes(each));
  }
  await leader.stop("SIGKILL");
  for (const node of [one, other]) await untilWritten(nodes, node, "after");

  names.recover();
  await one.until(() => namesIn(one, "dns.recovered").includes(name));
  expect(namesIn(one, "dns.failed").filter((each) => each === name)).toHaveLength(1);
});

test("a cluster replaces a worker while its name server refuses", async () => {
  const { names, ports, places, env, ...rest } = setUp();
  await using nodes = rest.nodes;
  const shared = { ...env, PARTITIONS: "6", REPLICAS: "3", HEARTBEAT_INTERVAL: "100ms" };
  const own = { ROLE: "controller", DATA_DIR: newDirectory(), WORKERS: places.join() };
  const controller = nodes.start({ ...shared, ...own });
  const CONTROLLER = controller.url.replace("127.0.0.1", nameOf("ctl"));
  const workers = IDS.map((id, index) => {
    const place = { NODE_ID: id, PORT: String(ports[index]), ADDRESS: `http://${places[index]}` };
    return nodes.start({ ...shared, ...place, CONTROLLER });
  }) as [GroupNode, GroupNode, GroupNode];
  await nodes.ready(...workers);
  await nodes.placed(controller);
  await controller.until(() => names.hasAnswered(controller, nameOf("db1")));

  names.fail("refusing");
  const [dead, ...others] = workers;
  await dead.stop("SIGKILL");
  for (const node of others) {
    for (const key of "abcdefgh") await untilWritten(nodes, node, key);
  }
  const via = await nodes.ask(controller, "GET /via/db1/status");
  expect(via.body.node).toBe("db1");
  await controller.until(() => namesIn(controller, "dns.failed").includes(nameOf("db1")));
});

test("a stranger at a remembered address gets nothing, and the member is taken back", async () => {
  const { names, ports, places, env, ...rest } = setUp();
  await using nodes = rest.nodes;
  const leader = { ...env, PORT: `${ports[0]}`, FOLLOWERS: `${places[1]}`, WRITE_QUORUM: "0" };
  const follower = { ...env, PORT: `${ports[1]}`, ROLE: "follower", DATA_DIR: newDirectory() };
  const [leading, first] = [nodes.start(leader), nodes.start(follower)];
  await nodes.ready(leading, first);
  await untilWritten(nodes, leading, "owner");
  names.fail("refusing");
  await first.stop();

  // Its names resolve, and it has the member's NODE_ID, certificate and secret.
  const elsewhere = { ...follower, ...new FailingNames(newDirectory()).env };
  const stranger = nodes.start({ ...elsewhere, DATA_DIR: newDirectory() });
  await stranger.untilPrinted("node.started");
  await leading.until(() => namesIn(leading, "dns.stranger").includes(nameOf("db1")));
  expect((await nodes.ask(stranger, "GET /status")).body).toMatchObject({ groupId: null });
  expect((await nodes.ask(leading, "GET /status")).body.refusals).toEqual({});
  expect((await stranger.stop()).stdout).not.toContain("peer.connected");

  const byAddress = { DATA_DIR: newDirectory(), ADDRESS: `http://${places[1]}` };
  for (const returning of [elsewhere, { ...elsewhere, ...byAddress }]) {
    const member = nodes.start(returning);
    await nodes.ready(member);
    expect((await nodes.ask(member, "GET /kv/owner")).status).toBe(200);
    await member.stop();
  }
});

test("a worker sends nothing to another controller at a remembered address", async () => {
  const { names, ports, env, ...rest } = setUp();
  await using nodes = rest.nodes;
  const cluster = { PARTITIONS: "1", REPLICAS: "1", WRITE_QUORUM: "1" };
  const shared = { ...env, ...cluster, HEARTBEAT_INTERVAL: "100ms" };
  const own = { ROLE: "controller", PORT: String(ports[0]), DATA_DIR: newDirectory() };
  const controller = { ...shared, ...own, ...new FailingNames(newDirectory()).env };
  const first = nodes.start(controller);
  const CONTROLLER = first.url.replace("127.0.0.1", nameOf("ctl"));
  const worker = nodes.start({ ...shared, NODE_ID: "db1", CONTROLLER });
  await nodes.ready(worker);
  names.fail("refusing");
  await first.stop();

  const stranger = nodes.start({ ...controller, DATA_DIR: newDirectory() });
  await worker.until(() => namesIn(worker, "dns.stranger").includes(nameOf("ctl")));
  expect((await nodes.ask(stranger, "GET /status")).body.workers).toEqual([]);
  await stranger.stop();
  const again = nodes.start(controller);
  const stateOf = async () => (await nodes.ask(again, "GET /map")).body.partitions[0].state;
  await again.until(async () => (await stateOf()) === "ok");
});
