/** Nodes that may open fewer files than their clients open connections. */
import { expect, test } from "bun:test";
import { dial, portOf, redisNodes } from "../redis/nodes.ts";
import { OK, times } from "../redis/wire.ts";
import type { GroupNode } from "../support/kvnode-process.ts";
import { has } from "../support/needs.ts";
import { openSlowClients } from "../support/slow-clients.ts";

const { nodes, directory } = redisNodes();
const LIMITED = { TEST_OPEN_FILES: "256" };
const CLIENTS = 300;
const hasPrlimit = has("prlimit");

/** Opens silent connections, and checks that the node answers although most of them stay. */
async function flood(node: GroupNode, ports: readonly number[], stack: DisposableStack) {
  const floods = await Promise.all(ports.map((port) => openSlowClients(port, CLIENTS, () => "")));
  for (const one of floods) stack.defer(one.close);
  for (const path of ["/health", "/metrics"]) {
    const headers = { connection: "close" };
    expect((await nodes.ask(node, `GET ${path}`, { headers })).status).toBe(200);
  }
  // The runtime would have closed all of them by the time that it frees a descriptor itself.
  expect(floods.at(-1)?.open()).toBeGreaterThan(0);
}

test.if(hasPrlimit)("surplus Redis clients are refused, and leave room for HTTP", async () => {
  const node = await nodes.alone(LIMITED);
  using stack = new DisposableStack();
  const wires = times(CLIENTS, () => stack.use(dial(node)));
  const replies = await Promise.all(wires.map((wire) => wire.ask("PING")));
  expect(replies.filter((reply) => reply === "+PONG\r\n")).toHaveLength(112);
  expect((await nodes.ask(node, "PUT /kv/a", { body: { value: 1 } })).status).toBe(200);
});

test.if(hasPrlimit).each(["plain", "TLS"])("a flooded %s leader keeps writing", async (kind) => {
  const tls = kind === "TLS" ? { ca: nodes.credentials.authority.cert } : undefined;
  const env = { ...LIMITED, ...(tls && nodes.credentials.tls), WRITE_QUORUM: "2" };
  const [leader, follower] = await nodes.group(() => ({ ...env, DATA_DIR: directory() }));
  using stack = new DisposableStack();
  const wire = stack.use(dial(leader, tls));
  const far = stack.use(dial(follower, tls));
  expect(await wire.ask("PING")).toBe("+PONG\r\n");
  const writes = wire.oneByOne(times(100, (at) => `SET k${at} ${"v".repeat(100_000)}`));
  await flood(leader, [portOf(leader), Number(leader.env.PORT)], stack);
  expect(new Set(await writes)).toEqual(new Set([OK]));
  // These need new links from and to the leader.
  expect(await far.ask("SET far 1")).toBe(OK);
  expect(await wire.ask("CLIENT LIST")).toContain("cmd=set");
  expect(leader.stdout()).not.toContain('"level":"error"');
});

test.if(hasPrlimit)("a flooded controller and worker keep serving", async () => {
  const { controller, workers } = await nodes.cluster(directory(), LIMITED);
  using stack = new DisposableStack();
  const wire = stack.use(dial(workers[0]));
  await flood(controller, [Number(controller.env.PORT)], stack);
  await flood(workers[0], [portOf(workers[0]), Number(workers[0].env.PORT)], stack);
  expect(new Set(await wire.oneByOne(times(30, (at) => `SET k${at} 1`)))).toEqual(new Set([OK]));
});
