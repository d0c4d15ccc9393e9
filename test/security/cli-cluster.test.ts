/** `kvnode cluster` with TLS, client certificates, tokens and a secret in its environment. */
import { expect, test } from "bun:test";
import { Credentials, type Holder } from "../support/processes/credentials.ts";
import { freePorts } from "../support/processes/free-port.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const credentials = new Credentials(temporaryDirectories()());
const env = { ...credentials.env, TLS_CLIENT_CA: credentials.tls.TLS_CA };
const ca = credentials.authority.cert;
const tls = { ca, ...credentials.issue() };

function startCluster(flags: string, settings: Record<string, string> = env) {
  const [port] = freePorts(8);
  const run = startKvnode(`cluster --port ${port} ${flags}`.split(" "), { env: settings });
  const url = `https://127.0.0.1:${port}`;
  const said = () => run.stdout() + run.stderr();
  return {
    url,
    said,
    until: run.untilPrinted,
    async status(call: string, as?: Holder, body: string | null = null) {
      const [method = "", path] = call.split(" ");
      const headers = as === undefined ? {} : credentials.as(as);
      return (await fetch(url + path, { method, headers, body, tls })).status;
    },
    async [Symbol.asyncDispose]() {
      await run.stop();
    },
  };
}

test.each(["--followers 1", "--partitioned --workers 2 --replicas 2 --partitions 2"])(
  "%s requires credentials, and prints https addresses but no secret",
  async (flags) => {
    await using cluster = startCluster(flags);
    await cluster.until("Ctrl-C");
    expect(await cluster.status("GET /status")).toBe(401);
    expect(await cluster.status("GET /status", "read")).toBe(200);
    process.kill(Number(/kill (?:-9 )?(\d+)/.exec(cluster.said())?.[1]), "SIGKILL");
    await cluster.until("To start it again");
    expect(cluster.said()).toContain("faults and lessons are disabled");
    expect(cluster.said()).not.toContain("http://");
    expect(cluster.said()).not.toContain(credentials.access.PEER_SECRET);
  },
);

test("a cluster with tokens gives its nodes a peer secret", async () => {
  const { TOKENS_FILE } = credentials.access;
  await using cluster = startCluster("--followers 1", { ...credentials.tls, TOKENS_FILE });
  await cluster.until("Ctrl-C");
  expect(await cluster.status("PUT /kv/a", "write", '{"value":1}')).toBe(200);
  expect(await cluster.status("GET /peer", "admin")).toBe(401);
});

test("the first port of --auto-failover applies the same access rules as its nodes", async () => {
  await using cluster = startCluster("--auto-failover");
  const { url, status, said, until } = cluster;
  await until("Ctrl-C");
  expect(said()).not.toContain("http://");
  await expect(fetch(`${url}/health`, { tls: { ca } })).rejects.toThrow();
  for (const path of ["/status", "/workers", "/map", "/via/worker2/status", "/dump"]) {
    const asked = ([undefined, "app", "read"] as const).map((as) => status(`GET ${path}`, as));
    expect([path, ...(await Promise.all(asked))]).toEqual([path, 401, 403, 200]);
  }
  expect(await status("PUT /kv/app/a", "app", '{"value":1}')).toBe(200);
  const order = JSON.stringify({ worker: /^(worker\d) .* leader$/m.exec(said())?.[1] });
  const holders = [undefined, "write", "appAdmin", "admin"] as const;
  const drains = holders.map((as) => status("POST /admin/drain", as, order));
  expect(await Promise.all(drains)).toEqual([401, 403, 403, 200]);
  await until("is now the leader");
});
