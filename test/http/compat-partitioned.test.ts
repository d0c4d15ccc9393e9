/** The compatibility endpoints of a partitioned cluster, as an existing client uses them. */
import { afterAll, describe, expect, test } from "bun:test";
import { expectAnswer } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { untilBody, untilStatus } from "../support/http/until-answer.ts";
import { waitUntilReady } from "../support/in-process/http-group.ts";
import { type HttpWorker, placesOf, startHttpWorkers } from "../support/in-process/http-workers.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const cluster = await startHttpWorkers({ workers: 4, failsFast: true });
const controller = cluster.controller.url;
afterAll(() => cluster.stop());

const JSON_TYPE = { "content-type": "application/json" };
const put = (worker: HttpWorker, key: string, value: unknown) =>
  call("PUT", `${worker.url}/kv/${key}`, { value }, JSON_TYPE);
const post = (worker: HttpWorker, path: string, body: unknown) =>
  call("POST", worker.url + path, body, JSON_TYPE);

describe("at a worker", () => {
  test("PUT and GET /kv/{key} work on every worker", async () => {
    const [first] = cluster.workers;
    expect((await put(first!, "mykey", "hello")).status).toBe(200);
    for (const { url } of cluster.workers) {
      expectAnswer(await call("GET", `${url}/kv/mykey`), 200, { value: "hello" });
    }
  });

  test("GET /keys lists each worker's own keys, and every key is on three workers", async () => {
    await put(cluster.workers[0]!, "held", 1);
    const holders = async () => {
      const lists = await Promise.all(cluster.workers.map(({ url }) => call("GET", `${url}/keys`)));
      return lists.filter(({ body }) => body.keys.includes("held"));
    };
    await waitUntil(async () => (await holders()).length === 3, { what: "three holders" });
  });

  test("GET /health", async () => {
    for (const { url } of cluster.workers) {
      expectAnswer(await call("GET", `${url}/health`), 200, { status: "ok" });
    }
  });

  test("POST /replicate/{key} inserts an entry that linearizable reads never return", async () => {
    const { primary, replicas, others } = placesOf(cluster, "by-hand");
    const answer = await post(replicas[0]!, "/replicate/by-hand", {
      value: 1,
      version: 5,
      more: 1,
    });
    expect(answer.body).toEqual({ success: true, key: "by-hand", status: "replicated" });
    const local = await call("GET", `${replicas[0]!.url}/kv/by-hand?level=local`);
    expect(local.body).toMatchObject({ value: 1, version: "0.5" });
    expect((await call("GET", `${replicas[0]!.url}/kv/by-hand`)).status).toBe(404);
    const list = await call("GET", `${replicas[0]!.url}/kv?prefix=by-hand`);
    expect(list.body.items).toEqual([]);

    const older = await post(replicas[0]!, "/replicate/by-hand", { value: 2, version: 4 });
    expect(older.status).toBe(200);
    const atPrimary = await post(primary, "/replicate/by-hand", { value: 1 });
    expectAnswer(atPrimary, 403, { error: "not_follower" });
    const elsewhere = await post(others[0]!, "/replicate/by-hand", { value: 1 });
    expectAnswer(elsewhere, 409, { error: "not_member" });
    const bad = await post(replicas[0]!, "/replicate/by-hand", { version: 1 });
    expectAnswer(bad, 400, { field: "value" });

    const written = await put(cluster.workers[0]!, "by-hand", "real");
    expect(written.status).toBe(200);
    await untilBody(`${replicas[0]!.url}/kv/by-hand?level=local`, ({ value }) => value === "real");
    await post(replicas[0]!, "/replicate/by-hand", { value: "again", version: 999_999 });
    const read = await call("GET", `${replicas[0]!.url}/kv/by-hand?level=local`);
    expect(read.body.value).toBe("real");
  });

  test("POST /pull copies the source's newer entries for this worker's partitions", async () => {
    const { replicas, others } = placesOf(cluster, "pulled");
    const [from, to] = replicas as [HttpWorker, HttpWorker];
    await post(from, "/replicate/pulled", { value: "by hand", version: 3 });
    const pulled = await post(to, "/pull", { source: from.url, keys: ["pulled", "other"] });
    expect(pulled.body).toMatchObject({ pulled: 1 });
    const read = await call("GET", `${to.url}/kv/pulled?level=local`);
    expect(read.body).toMatchObject({ value: "by hand", version: "0.3" });
    expect((await post(to, "/pull", { source: from.url, keys: ["pulled"] })).body.pulled).toBe(0);
    expect((await post(to, "/pull", { source: from.id })).body.pulled).toBe(0);

    const notOwn = await post(others[0]!, "/pull", { source: from.id, keys: ["pulled"] });
    expect(notOwn.body.pulled).toBe(0);
    const stranger = await post(to, "/pull", { source: "http://127.0.0.1:1" });
    expectAnswer(stranger, 409, { error: "not_member" });
    for (const body of [{}, { source: 1 }, { source: from.url, keys: "pulled" }]) {
      expect((await post(to, "/pull", body)).status).toBe(400);
    }
  });
});

describe("a failover scenario", () => {
  test("the controller reports its health, the map of a key and the workers", async () => {
    const health = await call("GET", `${controller}/health`);
    expect(health.body).toMatchObject({ status: "controller up", workers_count: 4 });
    const map = await call("GET", `${controller}/map?key=demo-key`);
    expect(map.body.primary).toBe(placesOf(cluster, "demo-key").primary.url);
    expect(map.body.replicas).toHaveLength(2);
    const { body } = await call("GET", `${controller}/workers`);
    expect(body.workers.map(({ status }: { status: string }) => status)).toEqual(
      Array(4).fill("up"),
    );
  });

  test("a stopped worker is detected, and other workers serve its keys", async () => {
    const [first] = cluster.workers;
    await put(first!, "demo-key", "demo-value");
    const { primary } = placesOf(cluster, "demo-key");
    await primary.stop();
    const living = cluster.workers.filter((worker) => worker !== primary);
    for (const { url } of living) {
      const read = await untilStatus(200, "GET", `${url}/kv/demo-key`);
      expect(read.body.value).toBe("demo-value");
      expect(read.body.node).not.toBe(primary.id);
    }
    // Its keys can move before the controller counts the worker as down.
    const count = async () => (await call("GET", `${controller}/health`)).body.workers_count;
    await waitUntil(async () => (await count()) === 3, { what: "a count of three workers" });
    // Wait until each partition has three replicas again.
    for (const worker of living) await waitUntilReady(worker);
    const written = await put(living[0]!, "demo-key", "after");
    expect(written.status).toBe(200);
  });
});
