/** Which events stop a process: signals from the moment it starts, and closed terminals. */

import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { constants } from "node:os";
import { untilReady } from "../support/http/until-answer.ts";
import { freePort, freePorts } from "../support/processes/free-port.ts";
import { KVNODE_COMMAND } from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { AS_PID_1, CAN_BE_PID_1, childOf } from "./stop/process-one.ts";

const ENVIRONMENT = {
  PATH: process.env.PATH ?? "",
  HOME: process.env.HOME ?? "",
  DATA_DIR: "none",
};

/** Runs `kvnode ARGS…` in a shell after this command line, and discards its output. */
function startAfter(line: string, args: readonly string[]) {
  const command = ["sh", "-c", `${line}; exec "$@"`, "sh", ...KVNODE_COMMAND, ...args];
  return Bun.spawn(command, { env: ENVIRONMENT, stdin: "ignore", stdout: "ignore" });
}

describe("closing the terminal (SIGHUP)", () => {
  test("stops a cluster that was started without nohup, and all its nodes", async () => {
    const [port = 0] = freePorts(2);
    const args = ["cluster", "--port", String(port), "--followers", "1"];
    const cluster = startAfter("true", args);
    await untilReady(`http://127.0.0.1:${port}`);
    cluster.kill("SIGHUP");
    await cluster.exited;
    await expect(fetch(`http://127.0.0.1:${port}/health`)).rejects.toThrow();
  });

  test.each([
    ["a cluster", (port: number) => ["cluster", "--port", String(port), "--followers", "1"]],
    ["a node", (port: number) => ["serve", "--port", String(port)]],
  ])("does not stop %s started with nohup", async (_what, argsOf) => {
    const [port = 0] = freePorts(2);
    const started = startAfter("trap '' HUP", argsOf(port));
    await untilReady(`http://127.0.0.1:${port}`);
    started.kill("SIGHUP");
    started.kill("SIGHUP");
    await untilReady(`http://127.0.0.1:${port}`);
    started.kill("SIGTERM");
    expect(await started.exited).toBe(0);
  });
});

test.each([
  ["a cluster", (port: number) => ["cluster", "--port", String(port), "--followers", "0"]],
  ["a node", (port: number) => ["serve", "--port", String(port)]],
])("%s keeps running after the reader of its output exits", async (_what, argsOf) => {
  const port = freePort();
  const command = [...KVNODE_COMMAND, ...argsOf(port)];
  const started = Bun.spawn(command, { env: ENVIRONMENT, stdout: "pipe", stderr: "pipe" });
  await started.stdout.cancel();
  await started.stderr.cancel();
  await untilReady(`http://127.0.0.1:${port}`);
  const url = `http://127.0.0.1:${port}/kv/key`;
  const written = await fetch(url, { method: "PUT", body: '{"value":1}' });
  expect(written.status).toBe(200);
  started.kill("SIGTERM");
  expect(await started.exited).toBe(0);
});

/** Whether the process `pid` is a kvnode that has a handler for this signal. */
function hasHandler(pid: string, signal: "SIGTERM" | "SIGINT"): boolean {
  const status = pid === "" ? "" : readFileSync(`/proc/${pid}/status`, "utf8");
  const caught = /^SigCgt:\s*(\w+)/m.exec(status)?.[1] ?? "0";
  const mask = 1n << BigInt(constants.signals[signal] - 1);
  return status.startsWith("Name:\tkvnode\n") && (BigInt(`0x${caught}`) & mask) !== 0n;
}

describe.skipIf(!CAN_BE_PID_1 || !process.env.KVNODE_BINARY)("process 1 of a container", () => {
  test.each([
    ["SIGTERM", 143],
    ["SIGINT", 130],
  ] as const)("is stopped by %s before the program has started", async (signal, code) => {
    const command = [...AS_PID_1, ...KVNODE_COMMAND, "serve", "--port", String(freePort())];
    const parent = Bun.spawn(command, { env: ENVIRONMENT, stdout: "ignore", stderr: "ignore" });
    let pid = "";
    // Poll without sleeping. A moment later the program would handle the signal and exit with 0.
    while (!hasHandler(pid, signal)) pid = childOf(parent);
    process.kill(Number(pid), signal);
    expect(await parent.exited).toBe(code);
  });
});

test("a follower exits on SIGTERM without waiting for FAILOVER_TIMEOUT", async () => {
  const { leader, followers } = await startGroup({
    followers: 1,
    env: { FAILOVER_TIMEOUT: "600s" },
  });
  followers[0]?.kill("SIGTERM");
  expect((await followers[0]?.finished)?.code).toBe(0);
  leader.kill("SIGKILL");
});
