/** The controller's HTTP API, with a real server, a real store and scripted workers. */
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { openControllerStore } from "#core/storage/sqlite-controller.ts";
import { MemoryControllerStore } from "#playground/simulation/memory-controller-store.ts";
import { expectAnswer } from "../support/checks/expect-outcome.ts";
import { metricIn } from "../support/checks/figures.ts";
import { FailingStore } from "../support/faults/failing-store.ts";
import { call } from "../support/http/call.ts";
import { untilBody, untilReady } from "../support/http/until-answer.ts";
import {
  beat,
  type HttpController,
  startHttpController,
} from "../support/in-process/http-controller.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { ScriptedWorker, SETTINGS } from "../support/stand-ins/scripted-worker.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const IDS = ["w1", "w2", "w3", "w4"];

/** Registers four scripted workers that keep sending heartbeats until the test ends. */
async function startPlaced(controller: HttpController) {
  const workers = IDS.map((id) => new ScriptedWorker(id));
  let going = true;
  const silent = new Set<string>();
  for (const worker of workers) worker.reaches = (id) => !silent.has(id);
  const beating = (async () => {
    while (going) {
      await beat(
        controller.url,
        workers.filter(({ id }) => !silent.has(id)),
      );
      await Bun.sleep(20);
    }
  })();
  const stop = async () => {
    going = false;
    await beating;
    await controller.stop();
  };
  await untilBody(`${controller.url}/status`, ({ partitions }) => {
    const states = partitions.map((one: { state: string }) => one.state);
    return states.length === SETTINGS.partitions && states.every((one: string) => one === "ok");
  });
  return { ...controller, workers, silent, stop };
}

describe("before any worker has registered", () => {
  let controller: HttpController;
  beforeAll(() => {
    controller = startHttpController(new MemoryControllerStore());
  });
  afterAll(() => controller.stop());

  test("it is alive and has no workers", async () => {
    const { body } = await call("GET", `${controller.url}/health`);
    expect(body).toMatchObject({ status: "controller up", workers_count: 0, role: "controller" });
    expect((await call("GET", `${controller.url}/workers`)).body).toEqual({ workers: [] });
    expect((await call("GET", `${controller.url}/map`)).body).toEqual({
      mapVersion: 0,
      partitions: [],
    });
    const status = await call("GET", `${controller.url}/status`);
    expect(status.body).toMatchObject({ cluster: null, workers: [], partitions: [], events: [] });
  });

  test("the map explains that no worker stores keys yet", async () => {
    const { status, body } = await call("GET", `${controller.url}/map?key=a`);
    expect([status, body.error]).toEqual([503, "recovering"]);
    expect(body.message).toContain("start the workers");
  });

  test("it is ready after collecting heartbeats for one HEARTBEAT_TIMEOUT", async () => {
    const early = await call("GET", `${controller.url}/ready`);
    if (early.status === 503)
      expect(early.body.reason).toMatch(
        /^The controller is still collecting heartbeats .* of 600ms\)\.$/,
      );
    await untilReady(controller.url);
    expect(controller.controller.uptimeMs).toBeGreaterThanOrEqual(600);
  });
});

describe("a cluster of four workers", () => {
  let cluster: Awaited<ReturnType<typeof startPlaced>>;
  let url: string;
  beforeAll(async () => {
    const store = openControllerStore({ directory: newDirectory(), nodeId: "controller" });
    cluster = await startPlaced(startHttpController(store));
    ({ url } = cluster);
  });
  afterAll(() => cluster.stop());

  test("returns a key's primary, and its replicas without the primary", async () => {
    const { status, body } = await call("GET", `${url}/map?key=demo-key`);
    expect(status).toBe(200);
    expect(body).toMatchObject({ key: "demo-key", epoch: 1, state: "ok" });
    expect(body.replicas).toHaveLength(2);
    expect(body.replicas).not.toContain(body.primary);
    expect(body.members).toHaveLength(3);
    const addresses = body.members.map((member: { address: string }) => member.address);
    expect(new Set(addresses)).toEqual(new Set([body.primary, ...body.replicas]));
    const [primary] = body.members.filter((one: { role: string }) => one.role === "primary");
    expect(primary).toMatchObject({ address: body.primary, state: "synced" });
    const escaped = await call("GET", `${url}/map?key=a%2Fb%20c`);
    expect(escaped.body.key).toBe("a/b c");
  });

  test("returns the placement of every partition", async () => {
    const { body } = await call("GET", `${url}/map`);
    expect(body.partitions).toHaveLength(SETTINGS.partitions);
    expect(body.mapVersion).toBeGreaterThan(0);
    const one = await call("GET", `${url}/map?key=x`);
    const { key: _key, ...place } = one.body;
    expect(body.partitions[place.partition]).toEqual(place);
  });

  test("lists its workers with heartbeat age, replica count and primary count", async () => {
    const { body } = await call("GET", `${url}/workers`);
    expect(body.workers.map((worker: { id: string }) => worker.id)).toEqual(IDS);
    let copies = 0;
    let primaries = 0;
    for (const worker of body.workers) {
      expect(worker).toMatchObject({ status: "up", address: `http://${worker.id}:8000` });
      expect(worker.heartbeatAgeMs).toBeGreaterThanOrEqual(0);
      copies += worker.partitions;
      primaries += worker.primaries;
    }
    expect([copies, primaries]).toEqual([SETTINGS.partitions * 3, SETTINGS.partitions]);
  });

  test("returns everything in its status, including events", async () => {
    const { body } = await call("GET", `${url}/status`);
    expect(body).toMatchObject({ node: "controller", role: "controller", problem: null });
    expect(body.cluster).toMatchObject({ name: "kvnode", ...SETTINGS });
    expect(body.partitions).toHaveLength(SETTINGS.partitions);
    for (const [index, partition] of body.partitions.entries()) {
      expect(partition).toMatchObject({ partition: index, generation: 1, epoch: 1, missing: [] });
      expect(partition.members[0]).toContainAllKeys([
        "id",
        "address",
        "role",
        "state",
        "lagEntries",
      ]);
    }
    expect(body.moving).toEqual([]);
    const types = body.events.map((event: { type: string }) => event.type);
    expect(types).toContain("worker_joined");
    expect(types).toContain("placed");
  });

  test.each(["/kv", "/kv/greeting", "/batch", "/settle"])(
    "refers a request for %s to the workers",
    async (path) => {
      const { status, body } = await call("POST", url + path, {});
      expect(status).toBe(404);
      expect(body.message).toStartWith("A controller stores no keys; send this request");
      expect(body.message).toContain("to any worker. GET /workers lists them");
    },
  );

  test("returns the events after a given number", async () => {
    const all = (await call("GET", `${url}/events`)).body.events;
    const { number } = all[1];
    const later = (await call("GET", `${url}/events?after=${number}`)).body.events;
    expect(later).toEqual(all.filter((event: { number: number }) => event.number > number));
    expect((await call("GET", `${url}/events?after=soon`)).status).toBe(400);
  });

  test("exports metrics for workers, partitions, generations and heartbeats", async () => {
    const { text, headers } = await call("GET", `${url}/metrics`);
    expect(headers.get("content-type")).toContain("version=0.0.4");
    for (const line of [
      'kvnode_workers{status="up"} 4',
      'kvnode_workers{status="down"} 0',
      `kvnode_partitions{state="ok"} ${SETTINGS.partitions}`,
      'kvnode_partitions{state="lost"} 0',
      "kvnode_generation_max 1",
      "kvnode_storage_healthy 1",
      'kvnode_worker_partitions{worker="w1"}',
      'kvnode_cluster_events_total{type="worker_joined"} 4',
      'kvnode_http_requests_total{route="/heartbeat",status="200"}',
    ]) {
      expect(text).toContain(line);
    }
    expect(metricIn(text, 'kvnode_heartbeats_total{outcome="taken"}')).toBeGreaterThan(4);
  });

  test("rejects unknown parameters and methods", async () => {
    for (const [method, path, body] of [
      ["GET", "/map?kye=a", undefined],
      ["GET", "/map?key=", undefined],
      ["GET", "/map?key=%ff", undefined],
      ["GET", "/workers?all=1", undefined],
      ["GET", "/status?dat=false", undefined],
      ["POST", "/admin/drain", { worker: "w1", undoo: true }],
      ["POST", "/admin/drain", { worker: "w1", undo: "yes" }],
      ["POST", "/admin/drain", { worker: 1 }],
      ["POST", "/admin/drain", {}],
      ["POST", "/admin/drain", "w1"],
    ] as const) {
      const answer = await call(method, url + path, body);
      expect([path, answer.status, answer.body.error]).toEqual([path, 400, "invalid_request"]);
    }
    expect((await call("GET", `${url}/nowhere`)).status).toBe(404);
    const wrong = await call("POST", `${url}/map`);
    expect([wrong.status, wrong.headers.get("allow")]).toEqual([405, "GET, HEAD"]);
    expect(cluster.errors).toEqual([]);
  });

  test("documents every endpoint and its errors", async () => {
    const { body } = await call("GET", `${url}/swagger/json`);
    const described = Object.entries(body.paths as Record<string, object>).flatMap(
      ([path, operations]) =>
        Object.keys(operations).map((name) => `${name.toUpperCase()} ${path}`),
    );
    const routes = cluster.routes
      .map(({ method, path }) => `${method} ${path.replace("/via/*", "/via/{worker}/{path}")}`)
      .filter((route) => !/ \/(swagger|ui)\b/.test(route));
    expect(described.toSorted()).toEqual(routes.toSorted());
    expect((await call("GET", `${url}/swagger`)).status).toBe(200);
  });

  test("serves a text summary to curl", async () => {
    const { status, text } = await call("GET", `${url}/`);
    expect(status).toBe(200);
    expect(text).toContain("4 workers");
  });
});

describe("a heartbeat", () => {
  let controller: HttpController;
  let url: string;
  beforeAll(() => {
    controller = startHttpController(new MemoryControllerStore());
    url = `${controller.url}/heartbeat`;
  });
  afterAll(() => controller.stop());
  afterEach(() => expect(controller.errors).toEqual([]));

  test("with only an ID and an address registers a worker", async () => {
    const body = { id: "w1", address: "http://localhost:8001", load: 0.5 };
    const answer = await call("POST", url, body);
    expectAnswer(answer, 200, {
      status: "ok",
      cluster: { name: "kvnode", partitions: 64, replicas: 3, writeQuorum: 2 },
    });
    expect((await call("GET", `${controller.url}/health`)).body.workers_count).toBe(1);
  });

  const GOOD = { id: "w1", address: "http://localhost:8001" };
  const RUBBISH: readonly (readonly [string, unknown, string])[] = [
    ["nothing", "", "empty"],
    ["invalid JSON", "{id", "not JSON"],
    ["a form", "id=w1", "send a JSON object"],
    ["a list", [1], "must be a JSON object"],
    ["no id", { address: GOOD.address }, '"id"'],
    ["an invalid id", { ...GOOD, id: "a b" }, '"id"'],
    ["an id that is too long", { ...GOOD, id: "x".repeat(65) }, '"id"'],
    ["no address", { id: "w1" }, '"address"'],
    ["an address without http", { ...GOOD, address: "localhost:8001" }, '"address"'],
    ["a file URL as address", { ...GOOD, address: "file:///etc/passwd" }, '"address"'],
    ["an address with a path", { ...GOOD, address: "http://a:1/b" }, '"address"'],
    ["an address with a user", { ...GOOD, address: "http://a@b:1" }, '"address"'],
    ["an address with a newline", { ...GOOD, address: "http://a:1\nx" }, '"address"'],
    ["a negative map version", { ...GOOD, mapVersion: -1 }, '"mapVersion"'],
    ["a fractional map version", { ...GOOD, mapVersion: 1.5 }, '"mapVersion"'],
    ["another protocol", { ...GOOD, protocol: 2 }, "protocol version 1"],
    ["copies that is not a list", { ...GOOD, copies: {} }, '"copies"'],
    ["too many copies", { ...GOOD, copies: Array(65_537).fill(0) }, "at most 65536"],
    ["a report that is not an object", { ...GOOD, copies: [null] }, 'An item of "copies"'],
    ["a report without a partition", { ...GOOD, copies: [{ copy: 1 }] }, '"partition"'],
    ["settings out of range", { ...GOOD, settings: { partitions: 0 } }, '"partitions"'],
    ["an instance that is a list", { ...GOOD, instance: [1] }, '"instance"'],
    ["a deeply nested id", `{"id":${"[".repeat(100_000)}${"]".repeat(100_000)}}`, '"id"'],
    ["a non-boolean stopping", { ...GOOD, stopping: "perhaps" }, '"stopping"'],
  ];
  for (const [what, body, sentence] of RUBBISH) {
    test(`with ${what} is rejected with a clear message`, async () => {
      const answer = await call("POST", url, body);
      expectAnswer(answer, 400, { error: "invalid_request" });
      expect(answer.body.message).toContain(sentence);
      expect(answer.body.message).not.toContain("\n");
    });
  }

  test("with an ID that is live at another address gets 409 id_taken", async () => {
    const body = { id: "w1", address: "http://localhost:9999" };
    const answer = await call("POST", url, body);
    expectAnswer(answer, 409, { error: "id_taken" });
    expect(answer.body.message).toContain("http://localhost:8001");
    const { refused } = (await call("GET", `${controller.url}/status`)).body;
    expect(refused).toMatchObject([{ ...body, error: "id_taken" }]);
  });

  test("gets 409 if it names another cluster, and is accepted if it names none", async () => {
    const other = await call("POST", url, { ...GOOD, cluster: "other" });
    expectAnswer(other, 409, { error: "not_member" });
    const foreign = await call("POST", url, { ...GOOD, clusterId: "0123456789abcdef" });
    expectAnswer(foreign, 409, { error: "not_member" });
    expect((await call("POST", url, GOOD)).status).toBe(200);
  });
});

describe("a worker that stops sending heartbeats", () => {
  test("is marked down and loses its primaries, and is up again after a heartbeat", async () => {
    const cluster = await startPlaced(startHttpController(new MemoryControllerStore()));
    const { url, silent } = cluster;
    const { primary } = (await call("GET", `${url}/map?key=k`)).body;
    const victim = IDS.find((id) => primary === `http://${id}:8000`) as string;
    silent.add(victim);
    await untilBody(`${url}/map?key=k`, (place) => {
      return place.primary !== primary && place.state !== "taking over" && place.epoch > 1;
    });
    const health = await call("GET", `${url}/health`);
    expect(health.body.workers_count).toBe(3);
    const down = (await call("GET", `${url}/workers`)).body.workers.find(
      (worker: { id: string }) => worker.id === victim,
    );
    expect(down.status).toBe("down");
    silent.delete(victim);
    await untilBody(`${url}/health`, (health) => health.workers_count === 4);
    const types = (await call("GET", `${url}/events`)).body.events.map(
      (event: { type: string }) => event.type,
    );
    for (const type of ["worker_down", "takeover", "worker_back"]) expect(types).toContain(type);
    await cluster.stop();
  });
});

describe("a drain", () => {
  test("is stored, empties the worker, and can be undone", async () => {
    const directory = newDirectory();
    const store = openControllerStore({ directory, nodeId: "controller" });
    const cluster = await startPlaced(startHttpController(store));
    const { url } = cluster;
    const workerOf = async (id: string) =>
      (await call("GET", `${url}/workers`)).body.workers.find(
        (worker: { id: string }) => worker.id === id,
      );
    const answer = await call("POST", `${url}/admin/drain`, { worker: "w2" });
    expect(answer.body).toMatchObject({ id: "w2", status: "draining" });
    const kept = [...store.load()].find(({ kind, id }) => kind === "worker" && id === "w2");
    expect(kept?.value).toMatchObject({ draining: true });
    await waitUntil(async () => (await workerOf("w2")).partitions === 0);
    const undone = await call("POST", `${url}/admin/drain`, { worker: "w2", undo: true });
    expect(undone.body).toMatchObject({ id: "w2", status: "up" });
    await waitUntil(async () => (await workerOf("w2")).partitions > 0);
    const unknown = await call("POST", `${url}/admin/drain`, { worker: "w9" });
    expectAnswer(unknown, 404, { error: "not_found" });
    expect(unknown.body.message).toContain("w1, w2, w3, w4");
    await cluster.stop();
    store.close();
  });
});

describe("while the disk rejects writes", () => {
  test("health reports it, ready fails, and heartbeats are rejected", async () => {
    const store = new FailingStore();
    const controller = startHttpController(store, { heartbeatTimeoutMs: 100 });
    const { url } = controller;
    await beat(url, [new ScriptedWorker("w1")]);
    store.broken = true;
    const refused = await call("POST", `${url}/heartbeat`, new ScriptedWorker("w2").heartbeat());
    expectAnswer(refused, 503, { error: "storage_failed" });
    expect(refused.body.message).toContain("The disk is full; make room on it.");
    const health = await call("GET", `${url}/health`);
    expect([health.status, health.body.problem]).toEqual([200, expect.stringContaining("full")]);
    expectAnswer(await call("GET", `${url}/ready`), 503, { error: "storage_failed" });
    expect((await call("GET", `${url}/metrics`)).text).toContain("kvnode_storage_healthy 0");
    store.broken = false;
    await untilReady(url);
    await beat(url, [new ScriptedWorker("w2")]);
    await controller.stop();
  });
});
