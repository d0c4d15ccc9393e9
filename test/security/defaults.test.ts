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

async function start(
  stack: AsyncDisposableStack,
  env: Record<string, string>,
  through: string[] = [],
) {
  const node = startKvnode(["serve"], { env, command: [...through, ...KVNODE_COMMAND] });
  stack.defer(async () => void (await node.stop("SIGKILL")));
  await node.untilPrinted("node.started");
  return node;
}

/** The words that run a command in the network namespace of this process. */
const beside = ({ pid }: { pid: number }) => ["nsenter", "--target", `${pid}`, "--net"];

test.if(canIsolate)("another machine is refused on every port and link", async () => {
  const env = { ...COMMON, ROLE: "follower", PORT: "5000", REDIS_PORT: "6379" };
  await using stack = new AsyncDisposableStack();
  const node = await start(stack, env, ISOLATED);
  const inside = beside(node);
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
  const leader = await start(stack, { ...group, HOST: "0.0.0.0" }, inside);
  await leader.untilPrinted("serves only its own machine (protected mode): on that node, set");
});

test.if(canIsolate)("a node sends nothing to a stored member on another machine", async () => {
  const DATA_DIR = newDirectory();
  const open = { ...COMMON, HOST: "0.0.0.0" };
  await using stack = new AsyncDisposableStack();
  const follower = await start(stack, { ...open, ROLE: "follower", PORT: "5000" }, ISOLATED);
  const own = { DATA_DIR, PORT: "5001" };
  const group = { ...open, ...own, FOLLOWERS: `${ELSEWHERE}:5000` };
  const before = await start(stack, group, beside(follower));
  await before.untilPrinted("leader.leads");
  await before.stop();
  const node = await start(stack, { ...COMMON, ...own }, beside(follower));
  await node.untilPrinted(`${ELSEWHERE}:5000 is on another machine`);
});

test("nodes on one machine form a group without any setting for access", async () => {
  const [port, other] = freePorts(2);
  await using stack = new AsyncDisposableStack();
  await start(stack, { ...COMMON, ROLE: "follower", PORT: `${other}` });
  const env = { ...COMMON, PORT: `${port}`, FOLLOWERS: `localhost:${other}` };
  const leader = await start(stack, env);
  const put = { method: "PUT", body: '{"value":1}' };
  await leader.until(async () => (await fetch(`http://127.0.0.1:${port}/kv/a`, put)).ok);
  const read = await fetch(`http://127.0.0.1:${other}/kv/a`);
  expect([read.status, read.headers.get("connection")]).toEqual([200, null]);
  // The port has two listeners now, but still no room for another node.
  for (const place of [{}, { HOST: "127.0.0.1" }]) {
    const { stderr } = await runKvnode(["serve"], { env: { ...env, ...place } });
    expect(stderr).toContain("is in use");
  }
});

test("a page under a foreign host name can neither read nor write", async () => {
  const [port = 0] = freePorts(1);
  const env = { ...COMMON, HOST: "127.0.0.1", PORT: `${port}`, ALLOWED_HOSTS: "kv.example" };
  await using stack = new AsyncDisposableStack();
  await start(stack, env);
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
