/** The command line and the client of one release, against a node of another. */
import { describe, expect, onTestFinished, test } from "bun:test";
import { join } from "node:path";
import { EXIT } from "#base/process/exit-code.ts";
import { connect } from "#tools/client/connect.ts";
import type { Version } from "../../bench/guard/releases.ts";
import { call } from "../support/http/call.ts";
import { freePort } from "../support/processes/free-port.ts";
import {
  KVNODE_COMMAND,
  runKvnode,
  startNode,
  stopAll,
  waitUntilReady,
} from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { commandOf, PREVIOUS, useReleases } from "./releases.ts";

const newDirectory = temporaryDirectories();
const isAvailable = useReleases(["0.1", "0.2", "1.0.0-rc.2", PREVIOUS]);

async function startSingle(command: readonly string[]) {
  const env = { NODE_ID: "single", HOST: "127.0.0.1", PORT: `${freePort()}`, WRITE_QUORUM: "0" };
  const node = startNode({ ...env, DATA_DIR: newDirectory() }, command);
  onTestFinished(() => stopAll([node]));
  await waitUntilReady(node);
  return node;
}

describe.if(isAvailable)("a node that lacks a request", () => {
  test.each<[Version, string[]]>([
    ["0.1", ["put a 2 --ttl 1h", "backup -"]],
    ["0.2", ["put a 2 --db 1", "delete --all --yes", "backup - --stale", "check", "member list"]],
  ])("is refused in release %s, and keeps its data", async (version, lines) => {
    const node = await startSingle(commandOf(version));
    await call("PUT", `${node.url}/kv/a`, { value: 1 });
    for (const line of lines) {
      const ended = await runKvnode([...line.split(" "), "--node", node.url]);
      expect(ended, line).toMatchObject({ code: EXIT.no, stdout: "" });
      expect(ended.stderr, line).toContain(`${node.url} runs a release before`);
    }
    await expect(connect(node.url).put("a", 2, { if: { exists: false } })).rejects.toThrow();
    expect((await call("GET", `${node.url}/kv/a`)).body.value).toBe(1);
    const status = await runKvnode(["status", "--node", node.url]);
    expect([status.code, status.stdout]).toEqual([0, expect.stringContaining("single")]);
  });
});

test.if(isAvailable).each([
  ["this command line", "the previous release"],
  ["the previous command line", "this release"],
])("%s writes, saves and restores at a node of %s", async (which) => {
  const both = [KVNODE_COMMAND, commandOf(PREVIOUS)] as const;
  const [command, serving] = which.startsWith("this") ? both : [both[1], both[0]];
  const node = await startSingle(serving);
  const run = async (line: string, code = 0) => {
    const ended = await runKvnode([...line.split(" "), "--node", node.url], { command });
    expect(ended.code, `${line}: ${ended.stderr}`).toBe(code);
    return ended.stdout;
  };
  const members = [{ field: "f", value: "v", ttl: "1h" }];
  await call("POST", `${node.url}/batch`, { do: [{ load: "hash", type: "hash", members }] });
  await run("put a 1 --ttl 1h --if-absent");
  await run("put /w== 2 --key-encoding base64");
  await run("delete a --if-version 1.99", EXIT.no);
  const file = join(newDirectory(), "saved");
  await run(`backup ${file} --stale`);
  await run("delete --all --yes");
  await run(`restore ${file}`);
  expect(await run("check")).toContain("3 keys");
  const { body } = await call("GET", `${node.url}/kv/hash`);
  expect(body.members).toEqual([{ field: "f", value: "v", ttl: expect.any(String) }]);
});

test.if(isAvailable)(
  "a put of the previous command line can be retried with this one",
  async () => {
    const node = await startSingle(KVNODE_COMMAND);
    const args = ["put", "a", "1", "--if-absent", "--idempotency-key", "once", "--node", node.url];
    const first = await runKvnode(args, { command: commandOf(PREVIOUS) });
    expect(first.code).toBe(0);
    expect(await runKvnode(args)).toMatchObject({ code: 0, stdout: first.stdout });
  },
);

test.if(isAvailable)("top and an archive say that a node of 1.0.0-rc.2 is too old", async () => {
  const { url } = await startSingle(commandOf("1.0.0-rc.2"));
  for (const args of [["top"], ["backup", "--follow", newDirectory()]]) {
    const { code, stderr } = await runKvnode([...args, "--node", url]);
    expect([code, stderr]).toEqual([EXIT.no, expect.stringContaining("runs a release before")]);
  }
});
