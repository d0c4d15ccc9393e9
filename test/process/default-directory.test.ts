/** A node whose user has not chosen a data directory. */
import { expect, onTestFinished, test } from "bun:test";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { freePort, freePorts, HOST } from "../support/processes/free-port.ts";
import { DEFAULT_DIRECTORY } from "../support/processes/in-memory.ts";
import { startKvnode, waitUntilReady } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const ONE_SENTENCE = /^kvnode: (?!.*\. )[^\n]+\.\n$/;

function startIn(cwd: string, port: number, settings: Record<string, string> = {}) {
  const env = { ...DEFAULT_DIRECTORY, HOST, PORT: `${port}`, ...settings };
  const node = startKvnode([], { cwd, env });
  onTestFinished(() => node.stop("SIGKILL"));
  return { ...node, id: `${port}`, url: `http://${HOST}:${port}`, env };
}

test("a node keeps its data by default, whatever is started in its place", async () => {
  const cwd = newDirectory();
  const [port = 0, otherPort = 0] = freePorts(2);
  const first = startIn(cwd, port);
  await waitUntilReady(first);
  await fetch(`${first.url}/kv/order`, { method: "PUT", body: JSON.stringify({ value: "paid" }) });
  expectExit(await first.stop(), 0);

  const other = `${HOST}:${otherPort}`;
  for (const [settings, reason] of [
    [{ FOLLOWERS: other }, "would not copy its writes to the nodes in FOLLOWERS"],
    [{ MEMBERS: `${HOST}:${port},${other}`, FAILOVER_TIMEOUT: "2s" }, "without MEMBERS"],
    [{ CONTROLLER: other }, "start this node without CONTROLLER"],
  ] as const) {
    expectExit(await startIn(cwd, port, settings).finished, 2, ONE_SENTENCE, reason);
  }
  const moved = startIn(cwd, otherPort);
  await moved.untilPrinted(`its directory in ${join(cwd, "kvnode-nodes")}: node-${port}.`);

  const again = startIn(cwd, port);
  await waitUntilReady(again);
  expect(await (await fetch(`${again.url}/kv/order`)).json()).toMatchObject({ value: "paid" });
  expect(again.stdout()).not.toContain("storage.other_data");
});

test("a leader applies another WRITE_QUORUM, and refuses to ignore more FOLLOWERS", async () => {
  const cwd = newDirectory();
  const [port = 0, followerPort = 0, unusedPort = 0] = freePorts(3);
  const FOLLOWERS = `${HOST}:${followerPort}`;
  const follower = startIn(cwd, followerPort, { ROLE: "follower" });
  const first = startIn(cwd, port, { FOLLOWERS, WRITE_QUORUM: "0" });
  await Promise.all([first, follower].map((node) => waitUntilReady(node)));
  expectExit(await first.stop(), 0);

  const grown = startIn(cwd, port, { FOLLOWERS: `${FOLLOWERS},${HOST}:${unusedPort}` });
  expectExit(await grown.finished, 2, ONE_SENTENCE, "with 1 follower, but FOLLOWERS lists 2");

  const again = startIn(cwd, port, { FOLLOWERS, WRITE_QUORUM: "1" });
  await again.untilPrinted("quorum.changed");
  const written = await fetch(`${again.url}/kv/order`, { method: "PUT", body: '{"value":"paid"}' });
  expect(await written.json()).toMatchObject({ acks: 1, required: 1 });
});

test("a node that can't create its directory names both choices, and memory works", async () => {
  const [cwd, port] = [newDirectory(), freePort()];
  // Unlike a mode, a file in the way also stops root.
  writeFileSync(join(cwd, "kvnode-nodes"), "");
  const refused = await startIn(cwd, port).finished;
  expectExit(refused, 2, ONE_SENTENCE, "set DATA_DIR to a writable directory", "DATA_DIR=none");
  await waitUntilReady(startIn(cwd, port, { DATA_DIR: "none" }));
  expect(readdirSync(cwd)).toEqual(["kvnode-nodes"]);
});
