/** A failed round must say which request went wrong. */
import { expect, test } from "bun:test";
import { Nodes } from "../../support/processes/nodes.ts";
import { serveLocally } from "../../support/stand-ins/local-server.ts";
import { RestartableNode } from "./restartable-node.ts";

test("a response that never ends is reported with its request and its node", async () => {
  const endless = () => new ReadableStream({ start: (body) => body.enqueue("{") });
  using server = serveLocally(() => new Response(endless()));
  const env = { NODE_ID: "node1", ADDRESS: server.url.origin };
  const node = new RestartableNode({ nodes: new Nodes(), env, ended() {} });
  await expect(node.ask("GET", "/kv", undefined, 50)).rejects.toThrow("GET /kv on node1 failed: ");
});
