/** HTTP proxy variables in the environment are ignored for connections to nodes. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import type { Server } from "node:net";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, freePorts } from "../support/free-port.ts";
import { runKvnode, startGroup, startNode, waitUntilReady } from "../support/kvnode-process.ts";

let proxy: Server;
let asked = 0;
let env: Record<string, string>;

beforeAll(async () => {
  const port = freePort();
  proxy = createServer((socket) => {
    asked++;
    socket.destroy();
  });
  await new Promise<void>((listening) => proxy.listen(port, "127.0.0.1", listening));
  const names = ["ALL_PROXY", "HTTP_PROXY", "HTTPS_PROXY", "WS_PROXY"];
  const both = names.flatMap((name) => [name, name.toLowerCase()]);
  env = Object.fromEntries(both.map((name) => [name, `http://127.0.0.1:${port}`]));
});

const directory = mkdtempSync(join(tmpdir(), "kvnode-proxy-"));

afterAll(() => {
  rmSync(directory, { recursive: true, force: true });
  proxy.close();
});

test("a group and the CLI connect to nodes directly", async () => {
  const group = await startGroup({ followers: 1, env });
  const follower = group.followers[0]?.url ?? "";
  const put = await runKvnode(["put", "k", "1", "--node", follower], { env });
  expect(put).toMatchObject({ code: 0 });
  const read = ["get", "k", "--level", "linearizable", "--node", follower];
  expect(await runKvnode(read, { env })).toMatchObject({ code: 0, stdout: "1\n" });
  await group.stop();
  expect(asked).toBe(0);
});

test("workers and their controller connect to each other directly", async () => {
  const [port = 0, ...workerPorts] = freePorts(3);
  const common = { ...env, HOST: "127.0.0.1", REPLICAS: "1", PARTITIONS: "4" };
  const controller = startNode({
    ...common,
    ROLE: "controller",
    NODE_ID: "controller",
    PORT: String(port),
    WORKERS: workerPorts.map((each) => `127.0.0.1:${each}`).join(","),
    DATA_DIR: directory,
  });
  const workers = workerPorts.map((each, index) =>
    startNode({
      ...common,
      NODE_ID: `w${index + 1}`,
      PORT: String(each),
      CONTROLLER: `127.0.0.1:${port}`,
    }),
  );
  for (const worker of workers) await waitUntilReady(worker);
  // Some of these keys belong to the other worker, so they are forwarded over HTTP.
  for (const key of ["a", "b", "c", "d", "e", "f"]) {
    const put = await runKvnode(["put", key, "1", "--node", workers[0]?.url ?? ""], { env });
    expect(put).toMatchObject({ code: 0 });
  }
  const check = await runKvnode(["check", "--node", controller.url], { env });
  expect(check).toMatchObject({ code: 0 });
  const nodes = [...workers, controller];
  for (const node of nodes) node.kill("SIGKILL");
  await Promise.all(nodes.map((node) => node.finished));
  expect(asked).toBe(0);
});
