import { expect, test } from "bun:test";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort, freePorts } from "../support/processes/free-port.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { logged, Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const credentials = new Credentials(makeDirectory());

test("a warm-up leaves no trace in the node's data, metrics or process", async () => {
  await using nodes = new Nodes(credentials);
  const own = { WARM_UP: "1500ms", REDIS_PORT: String(freePort()), DATA_DIR: makeDirectory() };
  const node = nodes.start({ ...credentials.env, ...own });
  await nodes.ready(node);
  expect((await nodes.ask(node, "GET /dump", { as: "read" })).body).toEqual({});
  const { text } = await nodes.ask(node, "GET /metrics", { as: "read" });
  expect(text).toContain('kvnode_writes_total{outcome="acknowledged"} 0');
  expect((await node.stop()).code).toBe(0);
  expect(logged(node, "node.warmed")[0]?.writes).toBeGreaterThan(0);
});

test("a node that is stopped during warm-up exits without opening its port", async () => {
  await using nodes = new Nodes(credentials);
  const node = nodes.start({ WARM_UP: "60s" });
  await node.untilPrinted("node.warming");
  expect((await node.stop()).code).toBe(0);
  expect(logged(node, "node.started")).toEqual([]);
});

test("a follower also warms up, and is empty afterward", async () => {
  await using nodes = new Nodes(credentials);
  const node = nodes.start({ ...credentials.env, WARM_UP: "1500ms", ROLE: "follower" });
  await node.untilPrinted("node.started");
  expect(logged(node, "node.warmed")[0]?.writes).toBeGreaterThan(0);
  const { body } = await nodes.ask(node, "GET /status", { as: "read" });
  expect(body).toMatchObject({ blank: true, keys: 0 });
});

test("a local cluster reports that its nodes are warming up, and can be stopped then", async () => {
  const line = `cluster --followers 0 --port ${freePorts(2)[0]}`;
  const cluster = startKvnode(line.split(" "), { env: { WARM_UP: "60" } });
  await cluster.untilPrinted("warming up for 60s");
  expect((await cluster.stop()).code).toBe(0);
});
