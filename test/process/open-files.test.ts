/** Nodes that may open fewer files than their clients open connections. */
import { expect, test } from "bun:test";
import { dial, portOf, redisNodes } from "../redis/nodes.ts";
import { OK, times } from "../redis/wire.ts";
import { openSlowClients } from "../support/faults/slow-clients.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";

const { nodes, directory } = redisNodes();
const LIMITED = { TEST_OPEN_FILES: "256" };
const CLIENTS = 300;
/** SWEEP_INTERVAL_MS of src/server/http/connections.ts. */
const SILENT_MS = 100;
const hasPrlimit = has("prlimit");

/** Opens connections that stall, and returns the metrics that the node serves meanwhile. */
async function flood(node: GroupNode, ports: readonly number[], stack: DisposableStack) {
  // The runtime delays accepting a connection that has sent nothing at all.
  const start = () => (node.url.startsWith("https") ? "\x16" : "GET /");
  const floods = await Promise.all(ports.map((port) => openSlowClients(port, CLIENTS, start)));
  for (const one of floods) stack.defer(one.close);
  expect((await get(`${node.url}/health`)).status).toBe(200);
  return (await get(`${node.url}/metrics`)).text();
}

/**
 * A flooded node closes a connection that has sent no request for SILENT_MS. On a busy machine, a
 * TLS handshake can take that long. Only such a connection is opened again.
 */
async function get(url: string): Promise<Response> {
  const options = { keepalive: false, tls: { ca: nodes.credentials.authority.cert } };
  const startMs = performance.now();
  return await fetch(url, options).catch((error) => {
    const mayBeSilent = url.startsWith("https") && performance.now() - startMs >= SILENT_MS;
    if (error.code !== "ECONNRESET" || !mayBeSilent) throw error;
    return get(url);
  });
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
  const metrics = await flood(leader, [portOf(leader), Number(leader.env.PORT)], stack);
  // The node has made room itself, instead of waiting for the runtime's timeout.
  expect(metrics).toMatch(/^kvnode_http_connections_closed_total \d{2}/m);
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
