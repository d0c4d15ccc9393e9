/** What a real node without any security setting refuses. */
import { expect, test } from "bun:test";
import { sendRaw, statusOf } from "../support/http/raw-http.ts";
import { freePorts } from "../support/processes/free-port.ts";
import { KVNODE_COMMAND, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { has, hasLinux, succeeds } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const REMEDIES = /REQUIREPASS.*HOST=0\.0\.0\.0/;
const COMMON = { DATA_DIR: "none", LOG_FORMAT: "json" };
/**
 * The test's own network namespace routes this address to itself. No interface has the address, so
 * a connection to it, which also comes from it, looks like one from another machine.
 */
const ELSEWHERE = "192.0.2.2";
const SET_UP = `ip link set lo up && ip route add local ${ELSEWHERE} dev lo && exec "$@"`;
const ISOLATED = ["unshare", "--net", "sh", "-c", SET_UP, "sh"];
const SEND = `const [host, port, text] = process.argv.slice(1);
  const socket = require("node:net").connect(port, host);
  socket.write(text);
  socket.on("error", () => {}).pipe(process.stdout);`;

const canIsolate =
  hasLinux("namespaces") && has("ip") && has("root", succeeds(...ISOLATED, "true"));

test.if(canIsolate)("another machine is refused on every port and link", async () => {
  const env = { ...COMMON, ROLE: "follower", PORT: "5000", REDIS_PORT: "6379" };
  const node = startKvnode(["serve"], { env, command: [...ISOLATED, ...KVNODE_COMMAND] });
  await using stack = new AsyncDisposableStack();
  stack.defer(async () => void (await node.stop("SIGKILL")));
  await node.untilPrinted("node.started");
  const inside = ["nsenter", "--target", `${node.pid}`, "--net"];
  const send = (host: string, port: string, text: string) =>
    Bun.spawn([...inside, process.execPath, "-e", SEND, host, port, text]).stdout.text();

  expect(await send(ELSEWHERE, "6379", "")).toMatch(/^-DENIED .*REQUIREPASS.*HOST=/);
  expect(await send(ELSEWHERE, "5000", "GET /dump HTTP/1.0\r\n\r\n")).toMatch(REMEDIES);
  expect(await send("127.0.0.1", "6379", "PING\r\nQUIT\r\n")).toStartWith("+PONG");
  await node.untilPrinted(`"from":"${ELSEWHERE}"`);

  const command = [...inside, ...KVNODE_COMMAND];
  const group = { ...COMMON, PORT: "5001", FOLLOWERS: `${ELSEWHERE}:5000` };
  const unstarted = await runKvnode(["serve"], { env: group, command });
  expect(unstarted).toMatchObject({ code: 2, stderr: expect.stringMatching(REMEDIES) });
  const leader = startKvnode(["serve"], { env: { ...group, HOST: "0.0.0.0" }, command });
  stack.defer(async () => void (await leader.stop("SIGKILL")));
  await leader.untilPrinted("serves only its own machine (protected mode): on that node, set");
});

test.if(canIsolate)("a node sends nothing to a stored member on another machine", async () => {
  const DATA_DIR = newDirectory();
  const command = [...ISOLATED, ...KVNODE_COMMAND];
  const env = { ...COMMON, DATA_DIR, PORT: "5001" };
  const open = { ...env, HOST: "0.0.0.0", FOLLOWERS: `${ELSEWHERE}:5000` };
  const before = startKvnode(["serve"], { env: open, command });
  await before.untilPrinted("node.started");
  await before.stop();
  // The Redis port stands in for the member, because the refusal precedes any request.
  const node = startKvnode(["serve"], { env: { ...env, REDIS_PORT: "5000" }, command });
  await using stack = new AsyncDisposableStack();
  stack.defer(async () => void (await node.stop("SIGKILL")));
  await node.untilPrinted(`${ELSEWHERE}:5000 is on another machine`);
});

test("a page under a foreign host name can neither read nor write", async () => {
  const [port = 0] = freePorts(1);
  const env = { ...COMMON, HOST: "127.0.0.1", PORT: `${port}`, ALLOWED_HOSTS: "kv.example" };
  const node = startKvnode(["serve"], { env });
  await using stack = new AsyncDisposableStack();
  stack.defer(async () => void (await node.stop("SIGKILL")));
  await node.untilPrinted("node.started");
  const ask = (call: string, host: string) =>
    sendRaw(port, `${call} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);

  // The runtime builds no URL from some names that browsers accept.
  for (const host of ["site.example:80", "a_b!.site.example", `${"a.".repeat(120)}example`]) {
    for (const call of ["GET /dump", "DELETE /kv/a"]) {
      expect(await ask(call, host), host).toMatch(/^HTTP\/1.1 403 .*ALLOWED_HOSTS/s);
    }
  }
  expect(statusOf(await ask("GET /health", "site.example"))).toBe(200);
  expect(statusOf(await ask("GET /dump", "kv.example"))).toBe(200);
});
