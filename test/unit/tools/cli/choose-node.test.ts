/** Which of several nodes a command uses. */
import { expect, test } from "bun:test";
import { chooseNode } from "#tools/cli/nodes/choose-node.ts";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { ClientTransport } from "#tools/cli/nodes/transport.ts";
import { parseNodes } from "#tools/cli/options/client-options.ts";
import { startScriptedNode } from "../../../support/stand-ins/scripted-node.ts";

const HOUR_MS = 3_600_000;

function nodeWith(health: object, ready: boolean) {
  return startScriptedNode((call) => {
    if (call === "GET /health") return Response.json(health);
    return Response.json({ ready }, { status: ready ? 200 : 503 });
  });
}

const NODES = {
  leader: () => nodeWith({ role: "leader" }, true),
  follower: () => nodeWith({ role: "follower" }, true),
  isolated: () => nodeWith({ role: "follower" }, false),
  loading: () => nodeWith({ role: "follower", loading: true }, false),
  controller: () => nodeWith({ role: "controller" }, true),
  stranger: () => nodeWith({ status: "ok" }, true),
};
type Name = keyof typeof NODES;

test.each<[string, Name | undefined, boolean]>([
  ["follower leader", "follower", false],
  ["isolated leader", "leader", false],
  ["loading isolated", "isolated", false],
  ["controller isolated", "isolated", false],
  ["controller leader", "controller", true],
  ["stranger loading", "loading", false],
  ["stranger", undefined, false],
])("among %s, it chooses %s (a controller will do: %p)", async (list, best, acceptsController) => {
  const names = list.split(" ") as Name[];
  const urls = names.map((name) => NODES[name]().url);
  const nodes = urls.map((url) => new NodeClient(url, HOUR_MS));
  const patienceMs = { ready: HOUR_MS, unready: HOUR_MS };
  const chosen = chooseNode(nodes, new Map(), { acceptsController, patienceMs });
  if (best === undefined) await expect(chosen).rejects.toThrow("None of the nodes can be reached");
  else expect(await chosen).toBe(urls[names.indexOf(best)] as string);
});

test("an invalid address in a list is identified by its position", () => {
  expect(() => parseNodes("db1:5000,db2 5000")).toThrow("in address 2: expected a node's URL");
  expect(() => parseNodes(",")).toThrow("expected a node's URL");
});

test("a token is not sent to a plain address that is listed beside an HTTPS one", async () => {
  const { url } = NODES.leader();
  const transport = new ClientTransport({ nodes: [url, "https://127.0.0.1:1"], token: "t" });
  const sent = transport.send(`${url}/health`, { signal: AbortSignal.timeout(HOUR_MS) });
  await expect(sent).rejects.toThrow("the token is meant for HTTPS");
});
