/** What ends a process and what does not: signals from the first moment, closed terminals. */

import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { constants } from "node:os";
import { freePort, freePorts } from "../support/free-port.ts";
import { KVNODE_COMMAND, startGroup } from "../support/kvnode-process.ts";
import { waitUntil } from "../support/wait-until.ts";

const ENVIRONMENT = { PATH: process.env.PATH ?? "", HOME: process.env.HOME ?? "" };

/** Runs `kvnode ARGS…` as a shell does after this line of it; its output goes nowhere. */
function startAfter(line: string, args: readonly string[]) {
  const command = ["sh", "-c", `${line}; exec "$@"`, "sh", ...KVNODE_COMMAND, ...args];
  return Bun.spawn(command, { env: ENVIRONMENT, stdin: "ignore", stdout: "ignore" });
}

async function untilReady(port: number): Promise<void> {
  const url = `http://127.0.0.1:${port}/ready`;
  await waitUntil(async () => (await fetch(url)).ok, { what: `port ${port} to be ready` });
}

describe("the end of the terminal (SIGHUP)", () => {
  test("ends a cluster that was started plainly, and all of its nodes", async () => {
    const [port = 0] = freePorts(2);
    const args = ["cluster", "--port", String(port), "--followers", "1"];
    const cluster = startAfter("true", args);
    await untilReady(port);
    cluster.kill("SIGHUP");
    await cluster.exited;
    await expect(fetch(`http://127.0.0.1:${port}/health`)).rejects.toThrow();
  });

  test.each([
    ["a cluster", (port: number) => ["cluster", "--port", String(port), "--followers", "1"]],
    ["a node", (port: number) => ["serve", "--port", String(port)]],
  ])("leaves %s alone that was started with nohup", async (_what, argsOf) => {
    const [port = 0] = freePorts(2);
    const started = startAfter("trap '' HUP", argsOf(port));
    await untilReady(port);
    started.kill("SIGHUP");
    started.kill("SIGHUP");
    await untilReady(port);
    started.kill("SIGTERM");
    expect(await started.exited).toBe(0);
  });
});

test.each([
  ["a cluster", (port: number) => ["cluster", "--port", String(port), "--followers", "0"]],
  ["a node", (port: number) => ["serve", "--port", String(port)]],
])("%s outlives who reads its output", async (_what, argsOf) => {
  const port = freePort();
  const command = [...KVNODE_COMMAND, ...argsOf(port)];
  const started = Bun.spawn(command, { env: ENVIRONMENT, stdout: "pipe", stderr: "pipe" });
  await started.stdout.cancel();
  await started.stderr.cancel();
  await untilReady(port);
  const url = `http://127.0.0.1:${port}/kv/key`;
  const written = await fetch(url, { method: "PUT", body: '{"value":1}' });
  expect(written.status).toBe(200);
  started.kill("SIGTERM");
  expect(await started.exited).toBe(0);
});

/** Only there does the kernel drop signals that nobody listens for; it takes root, or a right. */
const AS_FIRST = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"];
const canBeFirst =
  process.env.KVNODE_BINARY !== undefined &&
  process.platform === "linux" &&
  Bun.spawnSync([...AS_FIRST, "true"], { stderr: "ignore" }).success;

/** Whether the process `pid` is a kvnode that has a handler for this signal. */
function hears(pid: string, signal: "SIGTERM" | "SIGINT"): boolean {
  const status = pid === "" ? "" : readFileSync(`/proc/${pid}/status`, "utf8");
  const caught = /^SigCgt:\s*(\w+)/m.exec(status)?.[1] ?? "0";
  const mask = 1n << BigInt(constants.signals[signal] - 1);
  return status.startsWith("Name:\tkvnode\n") && (BigInt(`0x${caught}`) & mask) !== 0n;
}

describe.skipIf(!canBeFirst)("process 1 of a container", () => {
  test.each([
    ["SIGTERM", 143],
    ["SIGINT", 130],
  ] as const)("is ended by %s before the program has begun", async (signal, code) => {
    const command = [...AS_FIRST, ...KVNODE_COMMAND, "serve", "--port", String(freePort())];
    const parent = Bun.spawn(command, { env: ENVIRONMENT, stdout: "ignore", stderr: "ignore" });
    const children = `/proc/${parent.pid}/task/${parent.pid}/children`;
    let pid = "";
    // Without a pause: a moment later the program would listen itself, and end with 0.
    while (!hears(pid, signal)) pid = readFileSync(children, "utf8").trim();
    process.kill(Number(pid), signal);
    expect(await parent.exited).toBe(code);
  });
});

test("a follower that is told to stop ends without waiting for FAILOVER_TIMEOUT", async () => {
  const { leader, followers } = await startGroup({
    followers: 1,
    env: { FAILOVER_TIMEOUT: "600s" },
  });
  followers[0]?.kill("SIGTERM");
  expect((await followers[0]?.finished)?.code).toBe(0);
  leader.kill("SIGKILL");
});
