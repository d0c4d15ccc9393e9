/** Moving a controller's directory into etcd, and an etcd that does not hold the right cluster. */
import { describe, expect, test } from "bun:test";
import { cpSync } from "node:fs";
import { call } from "../../support/http/call.ts";
import { untilBody } from "../../support/http/until-answer.ts";
import { HAS_ETCD, startEtcd } from "../../support/processes/etcd.ts";
import type { GroupNode } from "../../support/processes/kvnode-process.ts";
import { processFleet } from "../../support/processes/process-fleet.ts";
import { etcdCluster, untilLeading, untilSettled, writeEverywhere } from "./etcd-cluster.ts";

const fleet = processFleet();
const { newDirectory, start } = fleet;
const { startController, startWorkers } = etcdCluster(fleet);

async function expectRefusal(node: GroupNode, text: string): Promise<void> {
  const { code, stderr } = await node.finished;
  expect(stderr).toContain(text);
  expect([code, stderr.trim().split("\n").length]).toEqual([2, 1]);
}

const untilUnready = (node: GroupNode, text: string) =>
  untilBody(`${node.url}/ready`, ({ reason = "" }) => reason.includes(text));

describe.skipIf(!HAS_ETCD)("a controller with CONTROLLER_STORE", () => {
  test("moves its directory into an empty etcd once, and the directory can't fork", async () => {
    await using etcd = await startEtcd(newDirectory());
    const CONTROLLER_STORE = etcd.url;
    const old = startController("c1", {});
    const [worker] = await startWorkers([old]);
    const { cluster, events } = await untilSettled(old);
    await old.stop("SIGKILL");
    const copy = newDirectory();
    cpSync(old.env.DATA_DIR as string, copy, { recursive: true });

    // A controller without the directory starts first, and must not create a new cluster.
    const early = startController("c2", { CONTROLLER_STORE, REPLICAS: "3", WRITE_QUORUM: "2" });
    await untilLeading(early);
    const moved = start({ ...old.env, CONTROLLER_STORE });
    await moved.untilPrinted("controller.moved");
    const after = await untilSettled(early);
    expect([after.cluster, after.events.slice(0, events.length)]).toEqual([cluster, events]);
    await writeEverywhere(worker, "on etcd");

    await moved.stop("SIGKILL");
    await expectRefusal(start(old.env), "has moved into etcd; set CONTROLLER_STORE");
    await expectRefusal(start({ ...moved.env, DATA_DIR: copy }), "is a copy of a directory");
    const again = start(moved.env);
    await untilSettled(again);
    expect(again.stdout()).not.toContain("controller.moved");

    await again.stop("SIGKILL");
    await etcd.replaceData();
    await etcd.start();
    await untilUnready(start(moved.env), `where cluster ${cluster.id} was stored`);
    expect(await etcd.keys("/kvnode/")).toEqual([]);
  }, 60_000);

  test("refuses a directory or settings of another cluster, and changes nothing", async () => {
    await using etcd = await startEtcd(newDirectory());
    const CONTROLLER_STORE = etcd.url;
    const owner = startController("c1", { CONTROLLER_STORE });
    const other = startController("c2", { REPLICAS: "3", WRITE_QUORUM: "2" });
    await Promise.all([untilLeading(owner), other.untilPrinted("node.started")]);
    await call("POST", `${owner.url}/heartbeat`, { id: "w1", address: "http://127.0.0.1:1" });
    await other.stop("SIGKILL");

    await expectRefusal(start({ ...other.env, CONTROLLER_STORE }), "but etcd holds cluster");
    const wider = startController("c3", { CONTROLLER_STORE, PARTITIONS: "16" });
    await expectRefusal(wider, "this cluster was created with 8");
    await start(other.env).untilPrinted("node.started");
    await untilLeading(startController("c4", { CONTROLLER_STORE, CLUSTER: "another" }));
    expect(owner.stdout()).not.toContain("controller.deposed");
  }, 60_000);

  test("makes no decision on an etcd that was emptied or restored from an old copy", async () => {
    await using etcd = await startEtcd(newDirectory());
    const env = { CONTROLLER_STORE: etcd.url, REPLICAS: "3", WRITE_QUORUM: "2" };
    let controller = startController("c1", env);
    const restart = async () => {
      await controller.stop();
      controller = start(controller.env);
    };
    const [victim, worker] = await startWorkers([controller]);
    const [old, newest] = [newDirectory(), newDirectory()];
    await etcd.saveTo(old);
    await etcd.start();
    await victim.stop("SIGKILL");
    await writeEverywhere(worker, "after a failover");
    await etcd.saveTo(newest);

    await etcd.replaceData();
    await etcd.start();
    await untilUnready(controller, "etcd is empty under the name kvnode");
    await restart();
    await worker.untilPrinted("give the controller the etcd or the DATA_DIR that holds");
    expect(await etcd.keys("/kvnode/")).toEqual(["/kvnode/kvnode/leader"]);

    await etcd.replaceData(old);
    await etcd.start();
    const log = await etcd.keys("/kvnode/kvnode/log/");
    await untilUnready(controller, "has a newer partition map");
    expect(await etcd.keys("/kvnode/kvnode/log/")).toEqual(log);
    await writeEverywhere(worker, "without a controller");

    await etcd.replaceData(newest);
    await etcd.start();
    await untilBody(`${worker.url}/status`, ({ controllerState }) => controllerState === "heard");
    await etcd.replaceData(old);
    await etcd.start();
    await untilUnready(controller, "etcd holds an older state");
  }, 60_000);
});
