/** Upgrades from release 0.1, which has only plain values, and no Redis port. */
import { describe, expect, test } from "bun:test";
import { untilSettled } from "../process/etcd/etcd-cluster.ts";
import { call } from "../support/call.ts";
import { HAS_ETCD, startEtcd } from "../support/etcd.ts";
import { KVNODE_COMMAND } from "../support/kvnode-process.ts";
import { startLocalCluster } from "../support/local-cluster.ts";
import { changeMembers } from "./changing-members.ts";
import { clusterOf, groupOf, newDirectory, releaseOf } from "./deployments.ts";
import type { Place } from "./fleet.ts";
import { RollingUpgrade, UPGRADE_MS } from "./rolling-upgrade.ts";
import { httpWrite, Writer } from "./writer.ts";

const old = releaseOf("0.1");

/** The leader refuses writes that the old nodes cannot store, and names those nodes. */
async function refusesPreconditions({ url }: Place): Promise<void> {
  const early = await call("PUT", `${url}/kv/early`, { value: 1 }, { "if-none-match": "*" });
  expect([early.status, early.body.error]).toEqual([409, "upgrade_first"]);
  expect(early.body.nodes).toHaveLength(2);
  expect((await call("GET", `${url}/kv/early`)).status).toBe(404);
}

async function refusesBackup({ url }: Place): Promise<void> {
  const early = await call("GET", `${url}/backup`);
  expect([early.status, early.body.error]).toEqual([409, "upgrade_first"]);
}

describe.if(old.isAvailable)("from 0.1", () => {
  test.each([
    ["a group", "on disk", "leader first", groupOf, refusesPreconditions],
    ["a group", "on disk", "leader last", groupOf, undefined],
    ["a group", "in memory", "leader first", groupOf, refusesPreconditions],
    ["a partitioned cluster", "on disk", "leader first", clusterOf, undefined],
    ["a partitioned cluster", "in memory", "leader last", clusterOf, refusesBackup],
  ] as const)(
    "%s %s is upgraded node by node, %s",
    (...[, kind, order, fleetOf, whileMixed]) =>
      new RollingUpgrade(fleetOf(kind), old).run(order, whileMixed),
    UPGRADE_MS,
  );

  test("what it has written before kill -9 is opened whole", async () => {
    const fleet = groupOf("on disk");
    await fleet.startAll(old.command);
    const { url } = fleet.place("leader");
    const writer = new Writer(httpWrite(() => url));
    await writer.reaches(500);
    await writer.excuse(async () => {
      await fleet.killAll();
      await writer.stop();
    });
    await fleet.startAll(KVNODE_COMMAND);
    await writer.verify(fleet.urls);
  });

  test("the directory of cluster --auto-failover opens whole, with its controller", async () => {
    const args = ["--auto-failover", "--data-dir", newDirectory()];
    const before = await startLocalCluster(args, { command: old.command });
    const keys = Array.from({ length: 100 }, (_, index) => `key${index}`);
    for (const key of keys) {
      expect((await call("PUT", `${before.worker(1)}/kv/${key}`, { value: key })).status).toBe(200);
    }
    await before.stop("SIGINT");
    const after = await startLocalCluster(args, { port: before.port });
    expect(after.stdout()).toMatch(/^controller +http/m);
    for (const key of keys) {
      expect((await call("GET", `${after.worker(4)}/kv/${key}`)).body.value).toBe(key);
    }
    expect((await after.stop("SIGINT")).code).toBe(0);
  });

  test.skipIf(!HAS_ETCD)(
    "the directory of its controller moves into etcd, and can't go back",
    async () => {
      await using etcd = await startEtcd(newDirectory());
      const fleet = clusterOf("on disk");
      await fleet.startAll(old.command);
      const { url } = fleet.place("controller");
      const before = await untilSettled({ id: "controller", url });
      const writer = new Writer(httpWrite(() => fleet.place("w1").url));
      await writer.reaches(100);

      await fleet.restart("controller", KVNODE_COMMAND, { env: { CONTROLLER_STORE: etcd.url } });
      const refused = await fleet.startRefused("controller", old.command);
      expect([refused.code, refused.stderr]).toEqual([2, expect.stringContaining("newer kvnode")]);
      // Without the directory, the controller knows only what is in etcd.
      const env = { CONTROLLER_STORE: etcd.url, DATA_DIR: newDirectory() };
      await fleet.restart("controller", KVNODE_COMMAND, { waits: false, env });
      const after = await untilSettled({ id: "controller", url });
      expect(after.cluster).toMatchObject(before.cluster);
      expect(after.events.slice(0, before.events.length)).toMatchObject(before.events);

      for (const id of ["w2", "w3", "w4"]) {
        await writer.excuse(() => fleet.restart(id, KVNODE_COMMAND));
        await untilSettled({ id: "controller", url });
      }
      await writer.more(100);
      await writer.stop();
      await writer.verify(fleet.writable.map((worker) => worker.url));
    },
  );

  test("a group changes its members only after the upgrade, and keeps its quorum", () =>
    changeMembers(groupOf("on disk", {}), old.command));
});
