/** The CLI's error messages for TLS and token problems. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Credentials } from "../support/processes/credentials.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const directory = temporaryDirectories();
const cwd = directory();
const [ours, theirs] = [new Credentials(cwd), new Credentials(directory())];
theirs.renew({ hosts: ["db1"] });
const nodes = new Nodes(ours);
const plain = nodes.start({});
const mutual = nodes.start({ ...ours.env, TLS_CLIENT_CA: ours.tls.TLS_CA });
const misnamed = nodes.start(theirs.tls);
const token = ours.tokens.write;
const GOOD = {
  KVNODE_URL: mutual.url,
  KVNODE_TOKEN: token,
  TLS_CA: "ca.pem",
  KVNODE_CERT: "node.pem",
  KVNODE_CERT_KEY: "node.key",
};
const run = (line: string, env = {}) =>
  runKvnode(line.split(" "), { cwd, env: { ...GOOD, ...env } });

// Check each node from its own environment, as a container's health check would.
beforeAll(async () => {
  for (const { env, url } of [plain, mutual, misnamed]) {
    const isReady = async () => (await runKvnode(["health", "--ready"], { env })).code === 0;
    await waitUntil(isReady, { what: `kvnode health to find ${url} ready` });
  }
});
afterAll(() => nodes[Symbol.asyncDispose]());

test("health needs no CA for its own node, but needs one for a node given by address", async () => {
  const env = { ...misnamed.env, TLS_CA: "" };
  expect(await runKvnode(["health"], { env })).toMatchObject({ code: 0 });
  expect(await runKvnode(["health", "--node", misnamed.url], { env })).toMatchObject({ code: 1 });
});

test("flags override environment variables, and a token can come from a file", async () => {
  writeFileSync(join(cwd, "token"), `\ufeff${token}\r\n`);
  const env = {
    KVNODE_TOKEN: "",
    KVNODE_TOKEN_FILE: "token",
    KVNODE_CA: "x",
    KVNODE_CERT_KEY: "x",
  };
  expect(await run("put a 1 --ca ca.pem --key node.key", env)).toMatchObject({ code: 0 });
});

test.each([
  ["unknown CA", 3, { KVNODE_URL: misnamed.url }],
  ["not for the name", 3, { KVNODE_URL: misnamed.url, KVNODE_CA: theirs.tls.TLS_CA }],
  ["requires a client certificate", 3, { KVNODE_CERT: "" }],
  [
    "signed by its TLS_CLIENT_CA",
    3,
    { KVNODE_CERT: theirs.tls.TLS_CERT, KVNODE_CERT_KEY: theirs.tls.TLS_KEY },
  ],
  ["use https://", 3, { KVNODE_URL: mutual.url.replace("https", "http") }],
  ["use http://", 3, { KVNODE_URL: plain.url.replace("http", "https") }],
  ["unknown to this node", 1, { KVNODE_TOKEN: `${token}x` }],
  ["exactly one token", 2, { KVNODE_TOKEN: `${token}\nx` }],
  ["not its contents", 2, { KVNODE_TOKEN: "", KVNODE_TOKEN_FILE: token }],
  ["the private key for KVNODE_CERT", 2, { KVNODE_CERT_KEY: theirs.tls.TLS_KEY }],
])("a write fails with: %s", async (words, code, env) => {
  const end = await run("put a 1", env);
  expect(end.stderr).not.toContain(token);
  expect(end).toMatchObject({ code, stderr: expect.stringContaining(words) });
});

test("--wait does not keep retrying an expired certificate", async () => {
  // A real node would refuse to start with this certificate.
  const tls = ours.issue({ notAfter: new Date(Date.now() - 60_000) });
  using old = Bun.serve({ hostname: "127.0.0.1", port: 0, tls, fetch: () => Response.json({}) });
  expect((await run(`check --wait 10m --node ${old.url}`)).stderr).toContain("has expired");
});

test("a token for https does not follow a leader's address to plain HTTP", async () => {
  const fetch = () => Response.json({ error: "not_leader", leader: plain.url }, { status: 403 });
  using proxy = Bun.serve({ hostname: "127.0.0.1", port: 0, tls: ours.issue(), fetch });
  expect((await run(`put moved 1 --node ${proxy.url}`)).stderr).toContain("is meant for HTTPS");
  expect((await nodes.ask(plain, "GET /kv/moved")).status).toBe(404);
});

test.concurrent.each(["get a --token=", "status KVNODE_TOKEN=", "token revoke "])(
  "a token after %s is not echoed",
  async (line) => {
    const { code, stderr } = await run(line + token);
    expect(code).toBe(2);
    expect(stderr).not.toContain(token.slice(4, 20));
  },
);
