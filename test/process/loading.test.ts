/** A node answers `/health` while it loads a large data directory. */
import { beforeAll, expect, test } from "bun:test";
import { closeSync, openSync, writeSync } from "node:fs";
import { join } from "node:path";
import { dial, redisNodes } from "../redis/nodes.ts";
import { OK, times } from "../redis/wire.ts";
import { copyDirectory } from "../support/data/directories.ts";
import type { Answer } from "../support/http/call.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const { nodes, directory } = redisNodes();
nodes.endWith("each test");
const KEYS = 60_000;
const AT_ONCE = 5_000;
/** A directory as `kill -9` left it, with entries in the tables and in the log. */
const crashed = directory();

const valueAt = (index: number) => String(index).padEnd(150, "v");

async function fill(node: GroupNode): Promise<void> {
  using wire = dial(node);
  for (let from = 0; from < KEYS; from += AT_ONCE) {
    const pairs = times(AT_ONCE, (index) => [`{k}${from + index}`, valueAt(from + index)]);
    expect(await wire.ask(["MSET", ...pairs.flat()])).toBe(OK);
  }
}

async function expectAllKeys(node: GroupNode): Promise<void> {
  const { store } = (await nodes.ask(node, "GET /admin/store")).body;
  const isStored = (index: number) => store[`{k}${index}`] === valueAt(index);
  expect(times(KEYS, isStored).indexOf(false)).toBe(-1);
}

beforeAll(async () => {
  const node = await nodes.alone({ DATA_DIR: crashed });
  await fill(node);
  await node.stop("SIGKILL");
});

const copy = () => copyDirectory(crashed, directory());

/** Repeats the calls until the node has started, and returns the answers from before that. */
async function askWhileLoading(node: GroupNode, calls: readonly string[]) {
  const seen = new Map(calls.map((call): [string, Answer[]] => [call, []]));
  await waitUntil(() => fetch(`${node.url}/health`), { what: "the port to open" });
  await Promise.all(
    [...seen].map(async ([call, answers]) => {
      for (let answer = await nodes.ask(node, call); answer.body.loading;) {
        answers.push(answer);
        answer = await nodes.ask(node, call);
      }
    }),
  );
  return (call: string) => seen.get(call) ?? [];
}

test("a loading node is healthy but not ready, and refuses requests", async () => {
  const node = nodes.start({ DATA_DIR: copy(), WRITE_QUORUM: "0" });
  const calls = ["GET /health", "GET /ready", "GET /kv/a", "DELETE /kv/a"];
  const answersTo = await askWhileLoading(node, calls);
  expect(answersTo("GET /health")[0]).toMatchObject({ status: 200, body: { status: "ok" } });
  expect(answersTo("GET /kv/a")[0]).toMatchObject({ status: 503, body: { error: "recovering" } });
  expect(answersTo("DELETE /kv/a")[0]).toMatchObject({ status: 503, body: { outcome: "refused" } });
  expect(answersTo("GET /ready")[0]).toMatchObject({ status: 503, body: { ready: false } });
  const reasons = answersTo("GET /ready").map(({ body }) => body.reason);
  expect(reasons.join()).toMatch(/replaying the commit log.*\d+ entries so far/);
  await nodes.ready(node);
  await expectAllKeys(node);
});

test("SIGTERM ends the load, and loses nothing", async () => {
  const env = { DATA_DIR: copy(), WRITE_QUORUM: "0" };
  for (const phase of ["loading its data directory", "replaying the commit log"]) {
    const node = nodes.start(env);
    const isInPhase = async () => (await nodes.ask(node, "GET /ready")).text.includes(phase);
    await waitUntil(isInPhase, { what: phase, intervalMs: 1 });
    expect(await node.stop()).toMatchObject({ code: 0, stderr: "" });
    expect(logged(node, "node.started")).toEqual([]);
    expect(logged(node, "node.stopped")).toHaveLength(1);
  }
  await expectAllKeys(await nodes.alone(env));
});

test("a large damaged database ends the process with the usual advice", async () => {
  const DATA_DIR = copy();
  // After a crash, the pages may still be in the WAL. A clean stop moves them into the file.
  const node = await nodes.alone({ DATA_DIR });
  await node.stop();
  const file = openSync(join(DATA_DIR, "kvnode.db"), "r+");
  const zeros = Buffer.alloc(64 * 4_096);
  // Without a length, Bun ignores the position, and would overwrite the header.
  writeSync(file, zeros, 0, zeros.length, zeros.length);
  closeSync(file);
  const { code, stderr } = await nodes.start({ DATA_DIR, WRITE_QUORUM: "0" }).finished;
  expect(code).toBe(2);
  expect(stderr).toMatch(/kvnode\.db is damaged \(.*\); move the directory away/);
});

test.if(LONG_SUITE)("a worker answers while it loads its partitions", async () => {
  const { worker: first } = await nodes.loneWorker(4, { DATA_DIR: directory() });
  await fill(first);
  await first.stop("SIGKILL");

  const again = nodes.start(first.env);
  const [health] = (await askWhileLoading(again, ["GET /health"]))("GET /health");
  expect(health).toMatchObject({ status: 200, body: { node: "w1", role: "worker" } });
  await nodes.ready(again);
  await expectAllKeys(again);
});
