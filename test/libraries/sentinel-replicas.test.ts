/** A read-only member is a replica for clients in Sentinel mode. */
import { beforeAll, expect, test } from "bun:test";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { dial, portOf, redisNodes } from "../redis/nodes.ts";
import { bulk, OK } from "../redis/wire.ts";
import { HOST } from "../support/processes/free-port.ts";
import { type GroupNode, runKvnode } from "../support/processes/kvnode-process.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes } = redisNodes();
const name = "mymaster";
let leader: GroupNode;
let follower: GroupNode;
let replica: GroupNode;

async function ask(node: GroupNode, line: string): Promise<string> {
  using wire = dial(node);
  return await wire.ask(line);
}

async function untilListed(at: GroupNode, flags: string): Promise<string> {
  const list = async () => {
    const reply = await ask(at, `SENTINEL REPLICAS ${name}`);
    return reply.includes(bulk("flags") + bulk(flags)) ? reply : undefined;
  };
  return await waitUntil(list, { what: `a replica with the flags ${flags}` });
}

beforeAll(async () => {
  replica = nodes.start({ ROLE: "follower" });
  ({ leader, follower } = await nodes.pair());
  await replica.until(() => nodes.ask(replica, "GET /ready"), { what: "the node to listen" });
  const add = ["member", "add", replica.url, "--read-only", "--node", leader.url];
  expect(await runKvnode(add)).toMatchObject({ code: 0 });
  await nodes.ready(replica);
});

test("every node lists the read-only member, and only it calls itself a replica", async () => {
  for (const node of [leader, follower, replica]) {
    const listed = await untilListed(node, "slave");
    expect(listed).toStartWith("*1\r\n");
    expect(listed).toContain(bulk("port") + bulk(`${portOf(replica)}`));
    expect(listed).toContain(bulk("master-port") + bulk(`${portOf(leader)}`));
    expect(await ask(node, `SENTINEL MASTER ${name}`)).toContain(bulk("num-slaves") + bulk("1"));
    expect(await ask(node, "HELLO")).toContain(bulk(node === replica ? "replica" : "master"));
  }
  const master = `${bulk(HOST)}:${portOf(leader)}\r\n`;
  expect(await ask(replica, "ROLE")).toStartWith(`*5\r\n${bulk("slave")}${master}`);
  expect(await ask(replica, "INFO replication")).toMatch(/role:slave.*master_link_status:up/s);
  expect(await ask(replica, "SET greeting hello")).toBe(OK);
});

test("ioredis and node-redis read from it", async () => {
  const sentinels = [{ host: HOST, port: portOf(follower) }];
  using open = new DisposableStack();
  const ioredis = open.adopt(new Redis({ name, sentinels, role: "slave" }), (it) =>
    it.disconnect(),
  );
  expect(await ioredis.get("greeting")).toBe("hello");
  expect(await ioredis.info("server")).toContain(`tcp_port:${portOf(replica)}\r`);

  await ask(replica, "CONFIG RESETSTAT");
  const client = createSentinel({ name, sentinelRootNodes: sentinels, replicaPoolSize: 1 });
  open.adopt(await client.connect(), (it) => void it.destroy());
  expect(await client.get("greeting")).toBe("hello");
  expect(await ask(replica, "INFO commandstats")).toContain("cmdstat_get:calls=1,");
});

test("it never names itself as the master, and is listed as down once it has stopped", async () => {
  await leader.stop("SIGKILL");
  const isDown = async () => (await ask(replica, "INFO")).includes("master_link_status:down");
  await waitUntil(isDown, { what: "the replica to miss its leader" });
  expect(await ask(replica, `SENTINEL GET-MASTER-ADDR-BY-NAME ${name}`)).toStartWith("-IDONTKNOW");
  await replica.stop("SIGTERM");
  await untilListed(follower, "s_down,slave,disconnected");
});
