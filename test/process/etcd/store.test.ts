/** The controllers' store against a real etcd: atomic commits, fencing, failover and bad input. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import type { RecordChange } from "#core/contracts/interfaces/controller-store.ts";
import type { ControllerLeadership } from "#core/contracts/interfaces/shared-store.ts";
import { levelRecord } from "#core/controller/records.ts";
import { EtcdClient } from "#core/storage/etcd/client.ts";
import { bytesOf, encode, type RangeResponse } from "#core/storage/etcd/requests.ts";
import { EtcdStore } from "#core/storage/etcd/store.ts";
import { Credentials } from "../../support/processes/credentials.ts";
import {
  type EtcdServer,
  HAS_ETCD,
  startEtcd,
  startEtcdCluster,
} from "../../support/processes/etcd.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { byName, testControllerStore } from "../../unit/core/storage/controller-contract.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
let attempt = 0;

const storeAt = (...endpoints: string[]) => new EtcdStore({ endpoints }, crypto.randomUUID());
const leader = () => ({ id: "c", address: "http://c:1", instance: "i", attempt: ++attempt });
const worker = (id: string, value = 1): RecordChange => ({ kind: "worker", id, value });

/** Takes the lead from whoever has it. */
async function lead(store: EtcdStore) {
  const leadership = (await (
    await store.observe()
  ).acquire(leader(), 60_000)) as ControllerLeadership;
  return { leadership, records: await leadership.load() };
}

/** About 2.5 MB, which is more than one transaction can hold. */
function manyPartitions(letter: string): RecordChange[] {
  const value = letter.repeat(600);
  return Array.from({ length: 4_096 }, (_, id) => ({ kind: "partition", id: String(id), value }));
}

async function failureOf(store: EtcdStore): Promise<string> {
  return store.observe().then(String, (error: Error) => error.message);
}

describe.skipIf(!HAS_ETCD)("the store in etcd", () => {
  let etcd: EtcdServer;
  beforeAll(async () => {
    etcd = await startEtcd(newDirectory());
  });
  afterAll(() => etcd.kill());

  testControllerStore(async () => {
    const store = storeAt(etcd.url);
    const { leadership } = await lead(store);
    return {
      commit: (changes) => leadership.commit(changes),
      reload: async () => (await lead(store).finally(() => store.close())).records,
    };
  });

  test("has a higher format at each level from 8 on, and keeps it", async () => {
    const store = new EtcdStore({ endpoints: [etcd.url] }, "levels");
    const client = new EtcdClient({ endpoints: [etcd.url] });
    const formats: number[] = [];
    for (const change of [levelRecord(7), levelRecord(8), levelRecord(9), worker("w1")]) {
      await (await lead(store)).leadership.commit([change]);
      const key = encode("/kvnode/levels/head");
      const { kvs = [] } = await client.call<RangeResponse>("/v3/kv/range", { key });
      formats.push(...kvs.map((head) => JSON.parse(bytesOf(head).toString()).format));
    }
    expect(formats).toEqual([1, 2, 3, 3]);
    for (const open of [store, client]) open.close();
  });

  test("tells the level of each standby", async () => {
    const store = new EtcdStore({ endpoints: [etcd.url] }, "standbys");
    const standby = { id: "a", address: "http://a", featureLevelMax: 8 };
    await store.standBy(standby, 60_000);
    expect((await store.observe()).standbys).toEqual([standby]);
    store.close();
  });

  test("lets only one of two candidates lead", async () => {
    const store = storeAt(etcd.url);
    const seen = [await store.observe(), await store.observe()];
    const won = await Promise.all(seen.map((each) => each.acquire(leader(), 60_000)));
    expect(won.filter((one) => one !== undefined)).toHaveLength(1);
  });

  test("rejects the commit of a former leader, even if its lease is still valid", async () => {
    const store = storeAt(etcd.url);
    const { leadership: former } = await lead(store);
    await former.commit([worker("w1")]);
    await lead(store);
    expect(await former.renew()).toBe(true);
    await expect(former.commit([worker("w2")])).rejects.toThrow("no longer holds the lead");
    expect(byName((await lead(store)).records)).toEqual({ "worker w1": 1 });
  });

  test("stores a decision that exceeds etcd's limits completely or not at all", async () => {
    const store = new EtcdStore({ endpoints: [etcd.url] }, "large");
    const { leadership } = await lead(store);
    await leadership.commit(manyPartitions("a"));
    const { callOnce } = EtcdClient.prototype;
    const calls = spyOn(EtcdClient.prototype, "callOnce");
    calls.mockImplementation(async function (this: EtcdClient, path: string, body: object) {
      // Another controller takes over between two transactions of the commit.
      if (calls.mock.calls.length === 3) await lead(store);
      return callOnce.call(this, path, body);
    } as typeof callOnce);
    const interrupted = leadership.commit(manyPartitions("b")).finally(() => calls.mockRestore());
    await expect(interrupted).rejects.toThrow("no longer holds the lead");
    const { records } = await lead(store);
    // Some of its chunks were written, but the head does not name them.
    expect((await etcd.keys("/kvnode/large/log/")).length).toBeGreaterThan(leadership.version);
    expect(byName(records)).toEqual(byName(manyPartitions("a")));
    await (await lead(store)).leadership.commit([worker("w1")]);
    expect((await lead(store)).records).toHaveLength(4_097);
  });

  test("keeps its log short", async () => {
    const store = new EtcdStore({ endpoints: [etcd.url] }, "short");
    await (await lead(store)).leadership.commit([worker("w1")]);
    const { leadership } = await lead(store);
    for (let count = 1; count <= 150; count++) await leadership.commit([worker("w2", count)]);
    expect((await etcd.keys("/kvnode/short/log/")).length).toBeLessThan(70);
    expect(byName((await lead(store)).records)).toEqual({ "worker w1": 1, "worker w2": 150 });
  });

  test("refuses keys that are damaged, foreign or too new", async () => {
    const store = new EtcdStore({ endpoints: [etcd.url] }, "damaged");
    await (await lead(store)).leadership.commit([worker("w1")]);
    const [chunk = ""] = await etcd.keys("/kvnode/damaged/log/");
    await etcd.put(chunk, `${JSON.stringify(worker("w2"))}\n`);
    await expect(lead(store)).rejects.toThrow("/kvnode/damaged/ in etcd are damaged");
    await etcd.put("/kvnode/damaged/head", "hello");
    expect(await failureOf(store)).toContain("written by another program");
    await etcd.put("/kvnode/damaged/head", '{"format":4}');
    expect(await failureOf(store)).toContain("upgrade this controller");
  });

  test("rejects a commit after etcd was restored together with the leader key", async () => {
    await using own = await startEtcd(newDirectory());
    const { leadership } = await lead(storeAt(own.url));
    await leadership.commit([worker("w1")]);
    const saved = newDirectory();
    await own.saveTo(saved);
    await own.start();
    await leadership.commit([worker("w2")]);
    await own.replaceData(saved);
    await own.start();
    await expect(leadership.commit([worker("w3")])).rejects.toThrow("no longer holds the lead");
  });

  test("continues at another endpoint when a member is killed or frozen", async () => {
    // This is etcd's default. An unplanned election would drop the commit, which is sent only once.
    const flags = ["--election-timeout=1000"];
    const members = await startEtcdCluster(newDirectory(), { size: 3, flags });
    await using first = members[0] as EtcdServer;
    await using second = members[1] as EtcdServer;
    await using third = members[2] as EtcdServer;
    const store = storeAt(first.url, second.url, third.url);
    const { leadership } = await lead(store);
    const renews = () =>
      waitUntil(() => leadership.renew().catch(() => false), { what: "a lease" });
    await first.kill();
    await renews();
    await first.start();
    await second.freeze();
    await renews();
    await waitUntil(() => store.observe().catch(() => false), { what: "a leader of etcd" });
    await leadership.commit([worker("w1")]);
    expect(byName((await lead(store)).records)).toEqual({ "worker w1": 1 });
  });

  test("says what is wrong with an endpoint", async () => {
    await using other = await startEtcd(newDirectory());
    using web = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("hi") });
    const port = freePort();
    expect(await failureOf(storeAt(`http://127.0.0.1:${port}`))).toBe(
      `etcd at 127.0.0.1:${port} is unreachable; start it, or correct CONTROLLER_STORE.`,
    );
    expect(await failureOf(storeAt(web.url.origin))).toContain("did not respond as etcd does");
    const notFound = () => new Response("404 page not found", { status: 404 });
    using noGateway = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: notFound });
    expect(await failureOf(storeAt(noGateway.url.origin))).toContain("enable-grpc-gateway");
    expect(await failureOf(storeAt(etcd.url, other.url))).toContain("different etcd clusters");
    const withTls = etcd.url.replace("http", "https");
    expect(await failureOf(storeAt(withTls))).toContain("if it has no TLS, write http");
  });

  test("says what is wrong with a certificate", async () => {
    const [own, foreign] = [new Credentials(newDirectory()), new Credentials(newDirectory())];
    await using secure = await startEtcd(newDirectory(), own.tls);
    const client = (ca: Credentials, holder?: Credentials, keyFile = holder?.tls.TLS_KEY) => {
      const files = { caFile: ca.tls.TLS_CA, certFile: holder?.tls.TLS_CERT, keyFile };
      return new EtcdStore({ endpoints: [secure.url], ...files }, "kvnode");
    };
    expect((await client(own, own).observe()).version).toBe(0);
    expect(await failureOf(client(foreign, own))).toContain("to CONTROLLER_STORE_CA");
    expect(await failureOf(client(own))).toContain("a client certificate that it trusts");
    expect(await failureOf(client(own, foreign))).toContain("a client certificate that it trusts");
    expect(await failureOf(client(own, own, foreign.tls.TLS_KEY))).toContain("these TLS files");
    const plain = secure.url.replace("https", "http");
    expect(await failureOf(storeAt(plain))).toContain("write https instead of http");
  });
});
