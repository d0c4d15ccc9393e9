/** TLS on real nodes: renewal under load, client certificates, and invalid setups. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import type { TLSSocket } from "node:tls";
import { connectTo } from "#base/net/dial.ts";
import { HttpConnection } from "#base/net/http-connection.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { logged, Nodes } from "../support/processes/nodes.ts";
import { hasLinux } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const makeDirectory = temporaryDirectories();
const EXPIRED = { notAfter: new Date(Date.now() - 1_000) };
let credentials: Credentials;
let nodes: Nodes;

beforeEach(() => {
  credentials = new Credentials(makeDirectory());
  nodes = new Nodes(credentials);
});
afterEach(() => nodes[Symbol.asyncDispose]());

/** Opens a connection that never retries, and returns it with the name in its certificate. */
async function connect(url: string) {
  const socket = await connectTo(url, AbortSignal.timeout(10_000), {
    ca: credentials.authority.cert,
  });
  const name = (socket as TLSSocket).getPeerCertificate().subject.CN;
  return { name, connection: new HttpConnection(socket, url) };
}

test.if(hasLinux("shared ports"))("certificates are replaced without a lost request", async () => {
  const [leader, follower] = await nodes.group();
  const headers = { authorization: credentials.as("write").authorization };
  const put = { method: "PUT", path: "/kv/a", headers, body: '{"value":1}' };
  const met: unknown[] = Array(8).fill("none");
  let stopped = false;
  const writers = Promise.all(
    met.map(async (_, writer) => {
      while (!stopped) {
        const { name, connection } = await connect(follower.url);
        // Every other writer keeps its connection open for as long as possible.
        do {
          expect(await connection.exchange(put, 10_000)).toMatchObject({ status: 200 });
          met[writer] = name;
        } while (writer % 2 === 0 && connection.usable && !stopped);
        connection.close();
      }
    }),
  );
  for (const name of ["second", "third", "fourth"]) {
    credentials.renew({ name });
    const all = waitUntil(() => met.every((one) => one === name), {
      what: `all writers to see ${name}`,
    });
    await Promise.race([all, writers]);
  }
  stopped = true;
  await writers;
  // The new listener needs its own routes to notice a rewritten path.
  const { connection } = await connect(follower.url);
  const path = "/kv/a/b/c/smb://d\\e";
  const rewritten = { method: "DELETE", path, headers };
  expect(await connection.exchange(rewritten, 10_000)).toMatchObject({ status: 400 });
  connection.close();
  expect(logged(leader, "follower.lost")).toEqual([]);
  expect((await nodes.start(follower.env).finished).stderr).toContain("is in use");
  expect((await follower.stop()).code).toBe(0);
});

test("invalid files are ignored by a running node, and prevent a node from starting", async () => {
  const node = nodes.start(credentials.tls);
  await nodes.ready(node);
  const { TLS_CERT, TLS_KEY } = credentials.tls;
  const mistakes = {
    "does not match the first certificate": () => writeFileSync(TLS_KEY, credentials.issue().key),
    "complete PEM certificates": () =>
      writeFileSync(TLS_CERT, credentials.issue().cert.slice(0, 200)),
    "expired on": () => credentials.renew({ name: "old", ...EXPIRED }),
  };
  for (const [sentence, make] of Object.entries(mistakes)) {
    make();
    const refused = await nodes.start(credentials.tls).finished;
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining(sentence) });
    await node.untilPrinted(sentence);
    expect((await connect(node.url)).name).toBe("node");
  }
  credentials.renew({ notAfter: new Date(Date.now() + 600_000) });
  await node.untilPrinted("certificate.expiring");
});

test("a node logs why it does not trust a peer, and sends it nothing", async () => {
  const others = {
    "has expired": { tls: credentials.issue(EXPIRED) },
    "is not for the name 127.0.0.1": { tls: credentials.issue({ hosts: ["db9"] }) },
    "is signed by an unknown CA": { tls: new Credentials(makeDirectory()).issue() },
    "uses plain HTTP": {},
  };
  let requests = 0;
  const fetch = () => new Response(String(++requests));
  using stack = new DisposableStack();
  const hosts = Object.values(others).map((other) => {
    return stack.use(Bun.serve({ hostname: "127.0.0.1", port: 0, fetch, ...other })).url.host;
  });
  const leader = nodes.start({ ...credentials.tls, FOLLOWERS: hosts.join() });
  for (const [index, sentence] of Object.keys(others).entries()) {
    await leader.untilPrinted(`${hosts[index]} ${sentence}`);
  }
  expect(requests).toBe(0);
});

test("a leader and a worker without TLS report that the peer uses TLS", async () => {
  const other = nodes.start({ ...credentials.tls, ROLE: "follower" });
  await other.untilPrinted("node.started");
  const { host } = new URL(other.url);
  for (const plain of [nodes.start({ FOLLOWERS: host }), nodes.start({ CONTROLLER: host })]) {
    await plain.untilPrinted(`${host} uses TLS, but this node uses plain HTTP`);
  }
});

test("with TLS_CLIENT_CA only nodes and clients with a certificate can connect", async () => {
  const clients = new Credentials(makeDirectory());
  const env = { ...credentials.tls, TLS_CLIENT_CA: clients.tls.TLS_CA };
  const follower = nodes.start({ ...env, ROLE: "follower" });
  nodes.start({ ...env, FOLLOWERS: follower.url });
  const ask = (own: object, path = "/health", init = {}) =>
    fetch(follower.url + path, { ...init, tls: { ca: credentials.authority.cert, ...own } }).then(
      ({ status }) => status,
      () => "closed",
    );
  const own = clients.issue({ hosts: [] });
  const put = { method: "PUT", body: '{"value":1}' };
  await waitUntil(async () => (await ask(own, "/via/leader/kv/a", put)) === 200);
  expect(await ask({})).toBe("closed");
  expect(await ask(clients.issue(EXPIRED))).toBe("closed");
  expect(await ask(new Credentials(makeDirectory()).issue())).toBe("closed");
});
