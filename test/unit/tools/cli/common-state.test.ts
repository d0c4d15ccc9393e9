/** `kvnode check` looks for a common state without asking any node to read its data twice. */
import { expect, onTestFinished, test } from "bun:test";
import { inCommonState } from "#tools/cli/check/common-state.ts";
import { Digests } from "#tools/cli/check/compare.ts";
import { NodeClient } from "#tools/cli/nodes/node-client.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { serveLocally } from "../../../support/stand-ins/local-server.ts";

/** A node that passes through these states. */
function nodeWith(digests: readonly string[]) {
  const requests: Request[] = [];
  const server = serveLocally((request) => {
    requests.push(request);
    const states = digests.map((digest) => ({ keys: 1, digest }));
    const text = states.map((state) => `${JSON.stringify(state)}\n`).join("");
    const body = new ReadableStream({ start: (stream) => stream.enqueue(text) });
    return new Response(body, { headers: { "content-type": "application/x-ndjson" } });
  });
  onTestFinished(() => server.stop(true));
  return { requests, client: new NodeClient(server.url.origin, 20_000) };
}

async function compare(nodes: readonly ReturnType<typeof nodeWith>[]) {
  const digests = new Digests();
  const replicas = await Promise.all(nodes.map(({ client }) => digests.fetch("node", client)));
  return (await inCommonState(replicas)).map(({ digest }) => digest);
}

test("one request to each node finds a later common state, and then ends", async () => {
  const nodes = [nodeWith(["a", "b", "c"]), nodeWith(["b", "c", "d"]), nodeWith(["x", "c"])];
  expect(await compare(nodes)).toEqual(["c", "c", "c"]);
  expect(nodes.map(({ requests }) => requests.length)).toEqual([1, 1, 1]);
  await waitUntil(() => nodes.every(({ requests }) => requests[0]?.signal.aborted));
});

test("a state that only some nodes pass through is not common", async () => {
  const nodes = [nodeWith(["a"]), nodeWith(["a"]), nodeWith(["b"])];
  expect(await compare(nodes)).toEqual(["a", "a", "b"]);
});
