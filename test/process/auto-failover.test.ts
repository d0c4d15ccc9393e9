/** `kvnode cluster --auto-failover` has no controller, but keeps the interface it had with one. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { call } from "../support/http/call.ts";
import { sendRaw } from "../support/http/raw-http.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { addressesToOpen } from "../support/processes/lab-cluster.ts";
import { type LocalCluster, startLocalCluster } from "../support/processes/local-cluster.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const makeDirectory = temporaryDirectories();

describe("a cluster with --auto-failover", () => {
  let cluster: LocalCluster;
  /** The name of the leader at the time when all nodes were ready. */
  const firstLeader = () => /^(worker\d) .* leader$/m.exec(cluster.stdout())?.[1] ?? "none";

  beforeAll(async () => {
    const flags = ["--heartbeat-interval", "250ms", "--heartbeat-timeout", "1s"];
    cluster = await startLocalCluster(["--auto-failover", ...flags, "--check-interval", "100ms"]);
  });

  afterAll(() => cluster.stop("SIGINT"));

  test("lists six nodes on the usual ports and no controller", () => {
    const output = cluster.stdout();
    expect(output).toContain("one leader and 5 followers");
    expect(addressesToOpen(output)).toHaveLength(1);
    expect(output.match(/^worker\d +http\S+ +\d+ +(leader|follower)$/gm)).toHaveLength(6);
    expect(output).not.toMatch(/^controller /m);
  });

  test("returns a write immediately from any other node", async () => {
    for (let round = 0; round < 30; round++) {
      const [at, elsewhere] = [cluster.worker(1 + (round % 6)), cluster.worker(6 - (round % 6))];
      expect((await call("PUT", `${at}/kv/own`, { value: round })).status).toBe(200);
      expect((await call("GET", `${elsewhere}/kv/own`)).body.value).toBe(round);
      const listed = await call("GET", `${elsewhere}/kv?prefix=own`);
      expect(listed.body.items).toMatchObject([{ key: "own", value: round }]);
    }
  });

  test("serves the controller endpoints and all other requests on its first port", async () => {
    const { url } = cluster;
    const { body: status } = await call("GET", `${url}/status`);
    expect(status.workers).toHaveLength(6);
    expect(status.partitions).toMatchObject([{ primary: firstLeader(), state: "ok" }]);
    const { body: workers } = await call("GET", `${url}/workers`);
    expect(workers.workers[1]).toMatchObject({ id: "worker2", status: "up" });
    const { body: place } = await call("GET", `${url}/map?key=a`);
    expect(place).toMatchObject({ key: "a", replicas: expect.any(Array) });
    const via = await call("GET", `${url}/via/worker3/status`);
    expect(via.body.node).toBe("worker3");
    expect((await call("PUT", `${url}/kv/a%2Fb`, { value: "ü" })).status).toBe(200);
    expect((await call("GET", `${cluster.worker(2)}/kv/a%2Fb`)).body.value).toBe("ü");
    expect((await runKvnode(["status", "--node", url])).stdout).toContain("worker6");
  });

  test("refuses a rewritten path on its first port and at its console", async () => {
    const [page = ""] = addressesToOpen(cluster.stdout());
    for (const base of [cluster.url, `${new URL(page).origin}/via/leader`]) {
      const { host, port, pathname } = new URL(`${base}/kv/`);
      const get = (key: string) => {
        const head = `GET ${pathname}${key} HTTP/1.1\r\nHost: ${host}\r\nConnection: close`;
        return sendRaw(Number(port), `${head}\r\n\r\n`);
      };
      expect(await get("a\\b")).toContain("write it as %5C");
      expect(await get("a%EF%BF%BD")).toContain("invalid UTF-8");
      expect(await get("a/b/c/smb://d/../e")).toContain("slashes as %2F");
      expect(await get("a/b/c/smb://d/e")).toContain('"key":"a/b/c/smb://d/e"');
    }
  });

  test("accepts same-origin requests on its first port and refuses cross-site ones", async () => {
    const add = (origin: string) => {
      return call("POST", `${cluster.url}/batch`, { do: [{ add: "clicks" }] }, { origin });
    };
    expect((await add(cluster.url)).status).toBe(200);
    expect(await add("http://example.org")).toMatchObject({
      status: 403,
      body: { error: "foreign_page" },
    });
  });

  test("serves the worker endpoints for inspecting each node's replica", async () => {
    const [one, other] = [cluster.worker(3), cluster.worker(4)];
    expect((await call("PUT", `${one}/kv/looked-at`, { value: 1 })).status).toBe(200);
    const pulled = await call("POST", `${other}/pull`, { source: one });
    expect(pulled).toMatchObject({ status: 200, body: { success: true } });
    expect((await call("GET", `${other}/keys`)).body.keys).toContain("looked-at");
  });

  test("reports the new leader and the write downtime when the leader is killed", async () => {
    const leader = firstLeader();
    const other = cluster.worker(leader === "worker1" ? 2 : 1);
    expect((await call("PUT", `${other}/kv/kept`, { value: 1 })).status).toBe(200);
    process.kill(cluster.pidOf(leader), "SIGKILL");
    const output = () => /^(worker\d) is now the leader .*: [\d.]+ s without writes.*$/m;
    const line = await waitUntil(() => output().exec(cluster.stdout()) ?? undefined);
    expect(line[1]).not.toBe(leader);
    expect(line[0]).toContain(`from the exit of ${leader}`);
    expect((await call("GET", `${other}/kv/kept`)).body.value).toBe(1);
    // The first port forwards to the current leader.
    expect((await call("PUT", `${cluster.url}/kv/kept`, { value: 2 })).body.node).toBe(line[1]);
  });

  test("moves leadership away from a drained node", async () => {
    const drain = (...args: string[]) => runKvnode(["drain", ...args, "--node", cluster.url]);
    const fetchStatus = async () => (await call("GET", `${cluster.url}/status`)).body;
    const id = (await fetchStatus()).partitions[0].primary;
    expect(await drain(id)).toMatchObject({ code: 0, stdout: expect.stringContaining("stopped") });
    const drained = expect.objectContaining({ id, status: "draining", primaries: 0 });
    expect((await fetchStatus()).workers).toContainEqual(drained);
    expect((await drain(id, "--undo")).code).toBe(0);
    expect((await fetchStatus()).workers).toContainEqual(
      expect.objectContaining({ id, status: "up" }),
    );
    expect((await drain("nobody")).stderr).toContain("GET /workers lists them");
  });
});

describe("the data of a cluster with --auto-failover", () => {
  test("survives a restart, even on different ports", async () => {
    const directory = makeDirectory();
    const first = await startLocalCluster(["--auto-failover", "--data-dir", directory]);
    expect((await call("PUT", `${first.worker(1)}/kv/kept`, { value: 1 })).status).toBe(200);
    expect((await first.stop("SIGINT")).code).toBe(0);
    const again = await startLocalCluster(["--auto-failover", "--data-dir", directory]);
    expect((await call("GET", `${again.worker(5)}/kv/kept`)).body.value).toBe(1);
    expect((await again.stop("SIGINT")).code).toBe(0);
    expect(existsSync(join(directory, "controller"))).toBe(false);
  });

  test("keeps using a controller if it was created with one", async () => {
    const directory = makeDirectory();
    // This is what --auto-failover started when a controller assigned the leader.
    const flags = ["--workers", "6", "--replicas", "6", "--partitions", "1", "--write-quorum", "4"];
    const before = await startLocalCluster(["--partitioned", ...flags, "--data-dir", directory]);
    expect((await call("PUT", `${before.worker(1)}/kv/kept`, { value: 1 })).status).toBe(200);
    await before.stop("SIGINT");
    const { port } = before;

    const cluster = await startLocalCluster(["--auto-failover", "--data-dir", directory], { port });
    expect(cluster.stdout()).toMatch(/^controller +http/m);
    expect((await call("GET", `${cluster.worker(3)}/kv/kept`)).body.value).toBe(1);
    expect((await cluster.stop("SIGINT")).code).toBe(0);
    expect(existsSync(join(directory, "group"))).toBe(false);
  });
});
