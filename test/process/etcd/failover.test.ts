/** Two real controllers on a real etcd, while controllers, workers and etcd fail. */
import { describe, expect, test } from "bun:test";
import { call } from "../../support/http/call.ts";
import { untilBody } from "../../support/http/until-answer.ts";
import { Credentials } from "../../support/processes/credentials.ts";
import { HAS_ETCD, startEtcd } from "../../support/processes/etcd.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { runKvnode } from "../../support/processes/kvnode-process.ts";
import { processFleet } from "../../support/processes/process-fleet.ts";
import { etcdCluster, FAST, untilLeading, untilSettled, writeEverywhere } from "./etcd-cluster.ts";

const fleet = processFleet();
const { newDirectory } = fleet;
const { startController, startWorkers } = etcdCluster(fleet);

/** The first one leads. */
async function startTwo(CONTROLLER_STORE: string, timers?: Record<string, string>) {
  const first = startController("c1", { CONTROLLER_STORE }, timers);
  await untilLeading(first);
  return [first, startController("c2", { CONTROLLER_STORE }, timers)] as const;
}

const metricsOf = async ({ url }: { url: string }) => (await fetch(`${url}/metrics`)).text();

describe.skipIf(!HAS_ETCD)("controllers on etcd", () => {
  test("take writes within 20 s after the leader and a worker freeze, by default", async () => {
    await using etcd = await startEtcd(newDirectory());
    const [first, second] = await startTwo(etcd.url, {});
    const [victim, worker] = await startWorkers([first, second], {});
    await writeEverywhere(worker, "before");
    const before = await untilSettled(second);

    const frozenMs = performance.now();
    for (const node of [first, victim]) node.kill("SIGSTOP");
    await writeEverywhere(worker, "after");
    expect(performance.now() - frozenMs).toBeLessThan(20_000);

    first.kill("SIGCONT");
    const after = await untilBody(`${first.url}/status`, ({ node }) => node === "c2");
    expect(after.events.slice(0, before.events.length)).toEqual(before.events);
    const down = after.events.filter(({ type }: { type: string }) => type === "worker_down");
    expect(down).toMatchObject([{ worker: "w1" }]);
    expect(first.stdout()).not.toContain("cluster.worker_down");
    expect(worker.stdout()).not.toContain("controller.refuses");
  }, 60_000);

  test("replace a leader that is killed together with a worker, and show who leads", async () => {
    await using etcd = await startEtcd(newDirectory());
    const [first, second] = await startTwo(etcd.url);
    const [victim, worker] = await startWorkers([second, first]);
    const standby = await untilBody(`${second.url}/ready`, ({ ready }) => ready);
    expect(standby.election).toMatchObject({ leads: false, leader: { id: "c1" } });
    expect(await metricsOf(first)).toContain("kvnode_controller_leader 1");
    expect(await metricsOf(second)).toContain("kvnode_controller_leader 0");
    expect(await metricsOf(second)).not.toContain("kvnode_workers{");
    expect((await call("GET", `${second.url}/via/w2/health`)).body.node).toBe("w2");
    await untilBody(`${first.url}/overview`, ({ nodes }) => nodes.at(-1).role === "standby");
    expect((await runKvnode(["status", "--node", first.url])).stdout).toMatch(/^c2 .* stands by/m);

    for (const node of [first, victim]) node.kill("SIGKILL");
    await writeEverywhere(worker, "after");
    const { stdout } = await runKvnode(["status", "--node", worker.url]);
    expect(stdout).toContain(`c2 leads the controllers. etcd at ${etcd.url.slice(7)} is working.`);
    const { warnings } = (await call("GET", `${second.url}/overview`)).body;
    expect(JSON.stringify(warnings)).toContain("No standby controller");
  }, 60_000);

  test("serve workers that know only a standby, and hand over when they stop", async () => {
    await using etcd = await startEtcd(newDirectory());
    const [first, second] = await startTwo(etcd.url);
    await startWorkers([second]);
    expect((await call("POST", `${second.url}/admin/drain`, { worker: "w3" })).status).toBe(200);
    expect((await first.stop()).code).toBe(0);
    expect(first.stdout()).toContain("controller.deposed");
    const { events, workers } = await untilBody(
      `${second.url}/status`,
      ({ node }) => node === "c2",
    );
    expect(workers).toContainEqual(expect.objectContaining({ id: "w3", status: "draining" }));
    expect(JSON.stringify(events)).not.toContain("worker_down");
  }, 60_000);

  test("let reads and writes continue while etcd is down, and recover by themselves", async () => {
    await using etcd = await startEtcd(newDirectory());
    const controllers = await startTwo(etcd.url);
    const [victim, worker] = await startWorkers(controllers);
    await etcd.kill();
    const isNamed = (text: unknown) => String(text).includes("is unreachable; start it");
    await untilBody(`${worker.url}/status`, ({ controllerReason }) => isNamed(controllerReason));
    for (const controller of controllers) {
      await untilBody(`${controller.url}/ready`, ({ reason }) => isNamed(reason));
      expect(await metricsOf(controller)).toContain("kvnode_storage_healthy 0");
    }
    for (const { url } of controllers) {
      const { headline, nodes } = (await call("GET", `${url}/overview`)).body;
      expect([isNamed(headline.sentence), nodes.length]).toEqual([true, 4]);
    }
    const { headline, nodes, lastMap } = (await call("GET", `${worker.url}/overview`)).body;
    expect([isNamed(headline.sentence), nodes.length, lastMap.length]).toEqual([true, 4, 8]);
    expect(isNamed((await runKvnode(["status", "--node", worker.url])).stderr)).toBe(true);
    expect((await call("GET", `${worker.url}/ready`)).status).toBe(200);
    await writeEverywhere(worker, "without etcd");
    expect((await call("GET", `${victim.url}/kv/key0`)).body.value).toBe("without etcd");

    victim.kill("SIGKILL");
    await untilBody(`${worker.url}/overview`, ({ headline }) =>
      /led by w1 /.test(headline.sentence),
    );
    await etcd.start();
    await writeEverywhere(worker, "with etcd");
    for (const controller of controllers) await controller.untilPrinted("etcd.recovered");
  }, 60_000);

  test("forward with TLS, tokens and the peer secret", async () => {
    const credentials = new Credentials(newDirectory());
    const { TLS_CA, TLS_CERT, TLS_KEY } = credentials.tls;
    await using etcd = await startEtcd(newDirectory(), credentials.tls);
    const env = {
      ...credentials.env,
      CONTROLLER_STORE: etcd.url,
      CONTROLLER_STORE_CA: TLS_CA,
      CONTROLLER_STORE_CERT: TLS_CERT,
      CONTROLLER_STORE_KEY: TLS_KEY,
    };
    const leader = startController("c1", env);
    await leader.untilPrinted("controller.elected");
    const standby = startController("c2", env);
    const CONTROLLER = standby.url.replace("https", "http");
    const place = { NODE_ID: "w1", PORT: String(freePort()), CONTROLLER };
    fleet.start({ ...FAST, ...credentials.env, ...place });
    await leader.untilPrinted('"who":"(node c2)"');
    const ask = (path: string, headers = {}, body?: string) => {
      const init = { method: body ? "POST" : "GET", headers, body: body ?? null };
      const tls = { ca: credentials.authority.cert };
      return fetch(standby.url + path, { ...init, tls });
    };
    const order = '{"worker":"w1"}';
    expect((await ask("/status")).status).toBe(401);
    expect((await ask("/presence", {}, '{"id":"w1","address":"w1:1"}')).status).toBe(401);
    expect((await ask("/admin/drain", credentials.as("write"), order)).status).toBe(403);
    expect((await ask("/admin/drain", credentials.as("admin"), order)).status).toBe(200);
    await standby.untilPrinted('"who":"admin"');
    expect(await (await ask("/workers", credentials.as("read"))).json()).toMatchObject({
      workers: [{ address: `https://127.0.0.1:${place.PORT}`, status: "draining" }],
    });
    expect((await ask("/via/w1/status", credentials.as("read"))).status).toBe(200);
  }, 60_000);
});
