/** The native HTTP API on the workers of a partitioned cluster. */
import { afterAll, describe, expect, test } from "bun:test";
import { expectAnswer } from "../support/checks/expect-outcome.ts";
import { metricIn } from "../support/checks/figures.ts";
import { call } from "../support/http/call.ts";
import { expectDescribed } from "../support/http/described-routes.ts";
import { untilStatus } from "../support/http/until-answer.ts";
import { untilReplicated } from "../support/http/until-replicated.ts";
import { placesOf, startHttpWorkers } from "../support/in-process/http-workers.ts";

const cluster = await startHttpWorkers({ workers: 4 });
afterAll(() => cluster.stop());

const JSON_TYPE = { "content-type": "application/json" };
const put = (url: string, key: string, value: unknown) =>
  call("PUT", `${url}/kv/${key}`, { value }, JSON_TYPE);

describe("a key", () => {
  test("is written and read on any worker, and the response names the primary", async () => {
    const { primary } = placesOf(cluster, "everywhere");
    for (const { url } of cluster.workers) {
      const written = await put(url, "everywhere", { from: url });
      expectAnswer(written, 200, { key: "everywhere", acks: 1, required: 1 });
      expect(written.body.node).toBe(primary.id);
      for (const reader of cluster.workers) {
        const read = await call("GET", `${reader.url}/kv/everywhere`);
        expect(read.body).toEqual({
          key: "everywhere",
          value: { from: url },
          version: written.body.version,
          node: primary.id,
        });
        expect(read.headers.get("etag")).toBe(`"${read.body.version}"`);
      }
    }
  });

  test("returns its value byte for byte through any worker", async () => {
    const value = '{"b":1.0,"a":[-0,"\\u00e9",1e2],"key":"x"}';
    for (const { url } of cluster.workers) {
      await call("PUT", `${url}/kv/text`, `{"value": ${value} }`, JSON_TYPE);
      for (const reader of cluster.workers) {
        const { text } = await call("GET", `${reader.url}/kv/text`);
        expect(text).toContain(`"value":${value},`);
      }
    }
  });

  test.each(["a/b c", "ü%", "..", "?&=#+", '"quoted"\\', "𝄞"])("may be %s", async (key) => {
    const { url } = cluster.workers[0]!;
    const path = key === ".." ? "?key=.." : encodeURIComponent(key);
    for (const worker of cluster.workers) {
      expect((await put(worker.url, path, worker.id)).body.key).toBe(key);
      const read = await call("GET", `${url}/kv/${path}`);
      expect(read.body).toMatchObject({ key, value: worker.id });
    }
  });

  test("is read locally on workers with a replica, and from the primary on others", async () => {
    await put(cluster.workers[0]!.url, "local", 1);
    const { primary, replicas, others } = placesOf(cluster, "local");
    expect(replicas).toHaveLength(2);
    expect(others).toHaveLength(1);
    for (const { id, url } of [primary, ...replicas]) {
      const read = await untilStatus(200, "GET", `${url}/kv/local?level=local`);
      expect(read.body.node).toBe(id);
    }
    const elsewhere = await call("GET", `${others[0]!.url}/kv/local?level=local`);
    expect(elsewhere.body).toMatchObject({ value: 1, node: primary.id });
  });

  test("that is absent or deleted returns 404 on every worker", async () => {
    for (const { url } of cluster.workers) {
      expect((await call("GET", `${url}/kv/never`)).status).toBe(404);
    }
    await put(cluster.workers[0]!.url, "gone", 1);
    const removed = await call("DELETE", `${cluster.workers[1]!.url}/kv/gone`);
    expect(removed.body).toMatchObject({ key: "gone", existed: true });
    const again = await call("DELETE", `${cluster.workers[2]!.url}/kv/gone`);
    expect(again.body).toMatchObject({ existed: false });
    for (const { url } of cluster.workers) {
      const read = await call("GET", `${url}/kv/gone`);
      expect(read.status).toBe(404);
      expect(read.body.error).toBe("not_found");
    }
  });

  test("that is too large or invalid is rejected by every worker", async () => {
    for (const { url } of cluster.workers) {
      expectAnswer(await put(url, "large", "x".repeat(70_000)), 413, { outcome: "refused" });
      const bad = await call("PUT", `${url}/kv/bad`, '{"value":1e400}', JSON_TYPE);
      expectAnswer(bad, 400, { error: "invalid_request" });
    }
  });

  test("with a value near the size limit is forwarded intact", async () => {
    const value = "é".repeat(30_000);
    for (const { url } of cluster.workers) {
      expect((await put(url, "nearly", value)).status).toBe(200);
      expect((await call("GET", `${url}/kv/nearly`)).body.value).toBe(value);
    }
  });
});

describe("a forwarded request", () => {
  test("is served only by the primary; other workers reject it and name the primary", async () => {
    const { primary, replicas, others } = placesOf(cluster, "sent-on");
    const headers = { ...JSON_TYPE, "x-kvnode-forwarded": "w9" };
    for (const { url } of [...replicas, ...others]) {
      const answer = await call("PUT", `${url}/kv/sent-on`, { value: 1 }, headers);
      expectAnswer(answer, 503, {
        error: "recovering",
        outcome: "refused",
        primary: primary.url,
        generation: 1,
      });
    }
    const answer = await call("PUT", `${primary.url}/kv/sent-on`, { value: 1 }, headers);
    expect(answer.status).toBe(200);
  });

  test("is counted as one write, on the worker that received it", async () => {
    const { others } = placesOf(cluster, "counted");
    const counts = async () => {
      const texts = await Promise.all(
        cluster.workers.map(async ({ url }) => (await call("GET", `${url}/metrics`)).text),
      );
      return texts.map((text) => metricIn(text, 'kvnode_writes_total{outcome="acknowledged"}'));
    };
    const before = await counts();
    await put(others[0]!.url, "counted", 1);
    const after = await counts();
    const differences = after.map((count, index) => count - (before[index] ?? 0));
    const asked = cluster.workers.indexOf(others[0]!);
    expect(differences).toEqual(cluster.workers.map((_, index) => (index === asked ? 1 : 0)));
    const { text } = await call("GET", `${others[0]!.url}/metrics`);
    expect(metricIn(text, "kvnode_sent_on_total")).toBeGreaterThan(0);
    expect(text).toContain(`kvnode_copies ${others[0]!.worker.node.groups.size}\n`);
  });
});

describe("a worker's own endpoints", () => {
  test("status shows its replicas and its controller, but no data", async () => {
    let copies = 0;
    for (const { id, url } of cluster.workers) {
      const { body } = await call("GET", `${url}/status`);
      expect(body).toMatchObject({
        node: id,
        address: url,
        role: "worker",
        controller: cluster.controller.url,
        controllerState: "heard",
        cluster: { partitions: 8, replicas: 3, writeQuorum: 2 },
        node_type: "worker",
      });
      copies += body.partitions.length;
      const primaries = body.partitions.filter((copy: { role: string }) => copy.role === "primary");
      expect(primaries).toHaveLength(body.primaries);
      for (const copy of primaries) {
        expect(copy).toMatchObject({ primary: url, synced: true, generation: 1 });
        expect(copy.followers).toHaveLength(2);
      }
      expect(body.data).toBeUndefined();
    }
    expect(copies).toBe(3 * 8);
  });

  test("digest and dump of a partition are equal on its members, and fail elsewhere", async () => {
    await put(cluster.workers[0]!.url, "compared", 1);
    const { partition, primary, replicas, others } = placesOf(cluster, "compared");
    const digestOf = (url: string) => call("GET", `${url}/digest?partition=${partition}`);
    await untilReplicated(cluster.workers);
    const { body, text } = await digestOf(primary.url);
    for (const { url } of replicas) expect((await digestOf(url)).text).toBe(text);
    expect(body).toMatchObject({ partition, generation: 1, keys: expect.any(Number) });
    const dump = await call("GET", `${replicas[0]!.url}/dump?partition=${partition}`);
    expect(dump.body.compared).toMatchObject({ value: 1, epoch: 1 });
    for (const path of ["digest", "dump"]) {
      const refused = await call("GET", `${others[0]!.url}/${path}?partition=${partition}`);
      expectAnswer(refused, 409, { error: "not_member" });
      const bad = await call("GET", `${primary.url}/${path}?partition=x`);
      expectAnswer(bad, 400, { field: "partition" });
    }
  });

  test("health and ready succeed", async () => {
    const { url, id } = cluster.workers[0]!;
    const health = await call("GET", `${url}/health`);
    expect(health.body).toEqual({ status: "ok", node: id, role: "worker" });
    expect((await call("GET", `${url}/ready`)).body).toEqual({ ready: true, node: id });
  });

  test("config sets the simulated network delay, but not the cluster's quorum", async () => {
    const { url } = cluster.workers[0]!;
    const turned = await call("PATCH", `${url}/config`, { maxDelay: "1ms" }, JSON_TYPE);
    expect(turned.body).toMatchObject({ writeQuorum: 2, maxDelay: "1ms" });
    const back = await call("PATCH", `${url}/config`, { maxDelay: 0 }, JSON_TYPE);
    expect(back.body.maxDelay).toBe("0ms");
    const refused = await call("PATCH", `${url}/config`, { writeQuorum: 1 }, JSON_TYPE);
    expectAnswer(refused, 400, { field: "writeQuorum" });
  });

  test("a worker can't be promoted manually", async () => {
    const { url } = cluster.workers[0]!;
    expectAnswer(await call("POST", `${url}/admin/promote`), 409, { error: "unsafe" });
  });

  test("workers and the controller say how a partitioned cluster is resized", async () => {
    for (const { url } of [cluster.workers[0]!, cluster.controller]) {
      const { status, body } = await call("DELETE", `${url}/members/w1`);
      expect([status, body.message]).toEqual([404, expect.stringContaining("kvnode drain")]);
    }
  });

  test("every endpoint is documented", async () => {
    const { url, routes } = cluster.workers[0]!;
    await expectDescribed(url, routes);
    expect(routes.map(({ path }) => path)).toContain("/keys");
  });

  test("no internal error occurred", () => {
    expect(cluster.workers.flatMap(({ errors }) => errors)).toEqual([]);
  });
});
