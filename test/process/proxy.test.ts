/** HTTP proxy variables in the environment are ignored for connections to nodes. */
import { afterAll, expect, test } from "bun:test";
import { createServer } from "node:net";
import { Credentials } from "../support/processes/credentials.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { listenLocally } from "../support/stand-ins/local-server.ts";

const makeDirectory = temporaryDirectories();
let asked = 0;
const proxy = createServer((socket) => {
  asked++;
  socket.destroy();
});
const port = await listenLocally(proxy);
afterAll(() => void proxy.close());

const names = ["ALL_PROXY", "HTTP_PROXY", "HTTPS_PROXY", "WS_PROXY"];
const both = names.flatMap((name) => [name, name.toLowerCase()]);
const env = Object.fromEntries(both.map((name) => [name, `http://127.0.0.1:${port}`]));

test("a group and the CLI connect to nodes directly", async () => {
  await using group = await startGroup({ followers: 1, env });
  const follower = group.followers[0]?.url ?? "";
  const put = await runKvnode(["put", "k", "1", "--node", follower], { env });
  expect(put).toMatchObject({ code: 0 });
  const read = ["get", "k", "--level", "linearizable", "--node", follower];
  expect(await runKvnode(read, { env })).toMatchObject({ code: 0, stdout: "1\n" });
  expect(asked).toBe(0);
});

test("workers and their controller connect to each other directly", async () => {
  await using nodes = new Nodes(new Credentials(makeDirectory()));
  const { controller, workers } = await nodes.cluster(makeDirectory(), env);
  // Some of these keys belong to other workers, so they are forwarded over HTTP.
  for (const key of ["a", "b", "c", "d", "e", "f"]) {
    const put = await runKvnode(["put", key, "1", "--node", workers[0].url], { env });
    expect(put).toMatchObject({ code: 0 });
  }
  const check = await runKvnode(["check", "--node", controller.url], { env });
  expect(check).toMatchObject({ code: 0 });
  expect(asked).toBe(0);
});
