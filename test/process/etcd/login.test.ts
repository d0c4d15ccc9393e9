/** Logging in to a real etcd that has authentication enabled. */
import { describe, expect, test } from "bun:test";
import type { ControllerLeadership } from "#core/contracts/interfaces/shared-store.ts";
import { EtcdStore } from "#core/storage/etcd/store.ts";
import { call } from "../../support/http/call.ts";
import { untilBody } from "../../support/http/until-answer.ts";
import { type EtcdServer, HAS_ETCD, startEtcdCluster } from "../../support/processes/etcd.ts";
import { processFleet } from "../../support/processes/process-fleet.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { etcdCluster, untilLeading } from "./etcd-cluster.ts";

const PASSWORD = "plum,42@ca:ke/";
const LEADER = { id: "c", address: "http://c:1", instance: "i", attempt: 1 };
const fleet = processFleet();
const { startController } = etcdCluster(fleet);

/** Its user `kv` may use only the cluster `kvnode`. A token expires after a second without use. */
async function startWithUsers(): Promise<EtcdServer> {
  const flags = ["--bcrypt-cost=4", "--auth-token-ttl=1"];
  const [etcd] = (await startEtcdCluster(fleet.newDirectory(), { size: 1, flags })) as [EtcdServer];
  for (const name of ["root", "kv"]) {
    await administer(etcd, "user/add", { name, password: PASSWORD });
    await administer(etcd, "role/add", { name });
    await administer(etcd, "user/grant", { user: name, role: name });
  }
  const range = { key: btoa("/kvnode/kvnode/"), range_end: btoa("/kvnode/kvnode0") };
  await administer(etcd, "role/grant", { name: "kv", perm: { permType: "READWRITE", ...range } });
  return etcd;
}

async function administer({ url }: EtcdServer, action: string, body: object): Promise<void> {
  expect((await call("POST", `${url}/v3/auth/${action}`, body)).status).toBe(200);
}

describe.skipIf(!HAS_ETCD)("with a user, a controller", () => {
  test("continues when etcd enables authentication, expires a token or restarts", async () => {
    await using etcd = await startWithUsers();
    const store = new EtcdStore(
      { endpoints: [etcd.url], user: "kv", password: PASSWORD },
      "kvnode",
    );
    const lead = async () =>
      (await (await store.observe()).acquire(LEADER, 60_000)) as ControllerLeadership;
    const leadership = await lead();
    await leadership.load();
    const commit = (id: string) => leadership.commit([{ kind: "worker", id, value: 1 }]);
    await administer(etcd, "enable", {});
    await commit("enabled");

    // A newer token of the test's shows when the store's token has expired. Using it renews it.
    const login = { name: "kv", password: PASSWORD };
    const { token } = (await call("POST", `${etcd.url}/v3/auth/authenticate`, login)).body;
    const body = JSON.stringify({ key: btoa("/kvnode/kvnode/head") });
    const hasExpired = async () => {
      const request = { method: "POST", body, headers: { authorization: token } };
      return (await fetch(`${etcd.url}/v3/kv/range`, request)).status === 401;
    };
    await waitUntil(hasExpired, { what: "a token to expire", intervalMs: 2_100 });
    await commit("expired");

    await etcd.kill();
    await etcd.start();
    expect(await leadership.renew()).toBe(true);
    await commit("restarted");
    expect(await (await lead()).load()).toHaveLength(3);
  }, 30_000);

  test("says what is wrong with its login, and never shows the password", async () => {
    await using etcd = await startWithUsers();
    await administer(etcd, "enable", {});
    const failureOf = (login: object, cluster = "kvnode") =>
      new EtcdStore({ endpoints: [etcd.url], ...login }, cluster).observe().then(String, String);
    expect(await failureOf({})).toContain("set CONTROLLER_STORE_USER and");
    expect(await failureOf({ user: "kv", password: PASSWORD }, "other")).toContain("readwrite");

    const inUrl = etcd.url.replace("//", `//kv:${encodeURIComponent(PASSWORD)}@`);
    const right = startController("c1", { CONTROLLER_STORE: inUrl, LOG_LEVEL: "debug" });
    const wrong = startController("c2", {
      CONTROLLER_STORE: etcd.url,
      CONTROLLER_STORE_USER: "kv",
      CONTROLLER_STORE_PASSWORD: "plum43",
      LOG_LEVEL: "debug",
    });
    await untilLeading(right);
    await untilBody(`${wrong.url}/ready`, ({ reason }) =>
      /correct CONTROLLER_STORE_USER/.test(reason),
    );
    for (const node of [right, wrong]) {
      for (const path of ["/", "/ready", "/status", "/config", "/overview", "/metrics"]) {
        expect(await (await fetch(node.url + path)).text()).not.toContain("plum");
      }
      expect(node.stdout() + node.stderr()).not.toContain("plum");
    }
  }, 30_000);
});
