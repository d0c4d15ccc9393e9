/**
 * Checks that an executable keeps data on this platform: `node scripts/try-executable.mjs FILE`.
 * It writes to a new DATA_DIR, kills the node, and reads everything back after a restart. It needs
 * only Node, because the tests do not run on every platform of a release.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout } from "node:timers/promises";

const START_MS_MAX = 60_000;
/** Enough data for the commit log to reach the tables, and their WAL to be checkpointed. */
const KEYS = Array.from({ length: 96 }, (_, number) => `key${number}`);
const VALUE_BYTES = 512 * 1024;

const [file] = process.argv.slice(2);
if (file === undefined || !existsSync(file)) {
  console.error("Name an executable that exists: node scripts/try-executable.mjs dist/kvnode");
  process.exit(2);
}
const executable = resolve(file);
// A downloaded artifact has lost its mode.
chmodSync(executable, 0o755);
const port = await freePort();
const directory = mkdtempSync(join(tmpdir(), "kvnode-try-"));
try {
  await withNode(async (url) => {
    for (const key of KEYS) {
      await ask(`${url}/kv/${key}`, {
        method: "PUT",
        body: JSON.stringify({ value: textOf(key) }),
      });
    }
  });
  await withNode(async (url) => {
    for (const key of KEYS) {
      assert((await ask(`${url}/kv/${key}`)).value === textOf(key), `${key} has changed`);
    }
    const backup = join(directory, "backup");
    execFileSync(executable, ["backup", backup, "--node", url], { stdio: "inherit" });
    assert(statSync(backup).size > 0, "the backup is empty");
  });
  console.log(`${file} keeps its data.`);
} finally {
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}

/** @param {string} key */
function textOf(key) {
  return key.padEnd(VALUE_BYTES, key);
}

/**
 * Starts a node on the directory, and kills it afterward.
 * @param {(url: string) => Promise<void>} use
 */
async function withNode(use) {
  const url = `http://127.0.0.1:${port}`;
  const own = { HOST: "127.0.0.1", PORT: String(port), NODE_ID: "trial", WRITE_QUORUM: "0" };
  const disk = { DATA_DIR: join(directory, "new", "data"), REPLICATION_TIMEOUT: "30s" };
  const env = { ...process.env, ...own, ...disk };
  const node = spawn(executable, ["serve"], { env, stdio: "inherit" });
  const exited = once(node, "exit");
  try {
    const deadlineMs = Date.now() + START_MS_MAX;
    while (!(await ask(`${url}/ready`).catch(() => false))) {
      assert(node.exitCode === null && node.signalCode === null, "the node has exited");
      assert(Date.now() < deadlineMs, "the node did not become ready");
      await setTimeout(100);
    }
    await use(url);
    // A node survives the failure of background work, and only logs it.
    const metrics = await (await fetch(`${url}/metrics`)).text();
    assert.match(metrics, /event="storage\.failed"\} 0$/m, "the disk has failed");
  } finally {
    node.kill("SIGKILL");
    await exited;
  }
}

/**
 * @param {string} url
 * @param {RequestInit} [request]
 */
async function ask(url, request) {
  const response = await fetch(url, request);
  const text = await response.text();
  assert(response.ok, `${url} answered ${response.status}: ${text.slice(0, 500)}`);
  return JSON.parse(text);
}

async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  await once(server.close(), "close");
  return port;
}
