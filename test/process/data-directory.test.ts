/** DATA_DIR as an operator sees it: the startup log, a directory in use and a damaged file. */
import { expect, test } from "bun:test";
import { chmodSync, copyFileSync, cpSync, truncateSync } from "node:fs";
import { dirname, join } from "node:path";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { freePort } from "../support/processes/free-port.ts";
import {
  KVNODE_COMMAND,
  runKvnode,
  startNode,
  waitUntilReady,
} from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const newDirectory = temporaryDirectories();
const ONE_LINE = /^kvnode: [^\n]+\.\n$/;

function startIn(directory: string) {
  const port = String(freePort());
  return startNode({ PORT: port, NODE_ID: "first", LOG_FORMAT: "json", DATA_DIR: directory });
}

function serveIn(directory: string) {
  return runKvnode(["serve", "--port", String(freePort()), "--data-dir", directory]);
}

test("a directory in use is refused, naming its node, until that node is killed", async () => {
  const directory = newDirectory();
  const node = startIn(directory);
  await waitUntilReady(node);
  expect(logged(node, "node.started")).toMatchObject([{ DATA_DIR: directory }]);
  const second = await serveIn(directory);
  expectExit(second, 2, ONE_LINE);
  expect(second.stderr).toContain(
    `The directory ${directory} is in use by the node first (process ${node.pid})`,
  );
  await node.stop("SIGKILL");
  const third = startIn(directory);
  await waitUntilReady(third);
  await third.stop();
});

test("a damaged file or an invalid directory fails startup with a one-line error", async () => {
  const directory = newDirectory();
  const node = startIn(directory);
  await waitUntilReady(node);
  await node.stop();
  truncateSync(join(directory, "kvnode.db"), 0);
  expectExit(await serveIn(directory), 2, ONE_LINE, "kvnode.db is empty");
  expectExit(await serveIn(join(directory, "kvnode.db", "data")), 2, ONE_LINE);
});

test("an archive over a killed node is used by a single node, but not by a member", async () => {
  const [directory, archive] = [newDirectory(), newDirectory()];
  const env = { PORT: String(freePort()), LOG_FORMAT: "json", DATA_DIR: directory };
  const write = async (value: string, signal: "SIGTERM" | "SIGKILL") => {
    const node = startNode(env);
    await waitUntilReady(node);
    await fetch(`${node.url}/kv/a`, { method: "PUT", body: JSON.stringify({ value }) });
    await node.stop(signal);
  };
  await write("archived", "SIGTERM");
  cpSync(directory, archive, { recursive: true });
  await write("later", "SIGKILL");
  cpSync(archive, directory, { recursive: true });

  const member = startNode({ ...env, FOLLOWERS: `127.0.0.1:${freePort()}` });
  expectExit(await member.finished, 2, ONE_LINE, "restored over the files of another run");
  const single = startNode(env);
  await waitUntilReady(single);
  expect(await (await fetch(`${single.url}/kv/a`)).text()).toContain("archived");
  expect(logged(single, "storage.restored")).toHaveLength(1);

  // Only the data says that this node has gained a member.
  const added = startNode({ PORT: String(freePort()), ROLE: "follower" });
  await waitUntil(() => fetch(`${added.url}/health`));
  expectExit(await runKvnode(["member", "add", added.url, "--node", single.url]), 0);
  await single.stop();
  cpSync(directory, archive, { recursive: true });
  await write("later", "SIGKILL");
  await added.stop();
  cpSync(archive, directory, { recursive: true });
  expectExit(await startNode(env).finished, 2, "restored over the files of another run");
});

// Root can access any directory, so it runs the node as another user.
const isRoot = process.getuid?.() === 0;
const canRefuse = !isRoot || (KVNODE_COMMAND.length === 1 && has("setpriv"));

test.if(canRefuse).each([
  ["serve", "--data-dir", "is not readable and writable (EACCES)"],
  ["redis-server", "--dir", "can't be used (access: EACCES)"],
])("%s refuses another user's directory with instructions to fix it", (name, flag, problem) => {
  const directory = newDirectory();
  const user = isRoot ? 65_534 : process.getuid?.();
  let command = KVNODE_COMMAND;
  if (isRoot) {
    // That user may have no access to the checkout.
    const copy = join(newDirectory(), "kvnode");
    copyFileSync(KVNODE_COMMAND[0]!, copy);
    chmodSync(dirname(copy), 0o755);
    command = ["setpriv", `--reuid=${user}`, "--clear-groups", copy];
  } else chmodSync(directory, 0o500);
  const words = [name, "--port", String(freePort()), flag, directory];
  const refused = Bun.spawnSync([...command, ...words], { env: { HOME: "/" } });
  const output = refused.stderr.toString();
  expect(refused.exitCode).toBe(2);
  expect(output).toMatch(ONE_LINE);
  expect(output).toContain(`${directory} ${problem}; kvnode runs as user ${user}`);
  expect(output).toContain(`${isRoot ? `chown -R ${user}` : "chmod -R u+rwX"} ${directory}`);
});
