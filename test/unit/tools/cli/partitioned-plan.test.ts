/** The nodes that `kvnode cluster --partitioned` and `--auto-failover` plan to start. */

import { describe, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { WorkerSettings } from "#server/config/settings.ts";
import { settingsOf } from "#tools/lab/cluster/node-plan.ts";
import { planPartitioned } from "#tools/lab/cluster/plan.ts";
import { planWithController } from "#tools/lab/cluster/stored-data.ts";
import { commandLine } from "../../../support/in-process/command-line.ts";

type Texts = Readonly<Record<string, string | undefined>>;

function plan({ workers = 4, port = 8000, settings = {} as Texts } = {}, environment: Texts = {}) {
  const options = { port, host: "127.0.0.1", flags: settings, environment };
  const planned = planPartitioned(options, workers, "/tmp/none");
  const [controller, ...others] = planned.nodes;
  const worker = planned.settings as WorkerSettings;
  return { controller, workers: others, worker, settings: planned.controller! };
}

describe("the plan of a local partitioned cluster", () => {
  test("has a controller on 8000 and four workers on the next ports", () => {
    const { controller, workers } = plan();
    expect(controller.address).toBe("http://127.0.0.1:8000");
    expect(workers.map(({ id, port }) => `${id}:${port}`)).toEqual([
      "worker1:8001",
      "worker2:8002",
      "worker3:8003",
      "worker4:8004",
    ]);
  });

  test("gives the controller the list of workers, and the workers the controller's address", () => {
    const { controller, workers, settings, worker } = plan();
    expect(settings.workers).toEqual(workers.map(({ address }) => address));
    expect(worker.controllers.join()).toBe(controller.address);
    expect(workers[3]?.env).toMatchObject({ ROLE: "worker", CONTROLLER: controller.address });
  });

  test("has the controller on disk, and workers in memory without a network delay", () => {
    const { controller, worker } = plan();
    expect(controller.env.DATA_DIR).toBe("/tmp/none/controller");
    expect(worker).toMatchObject({ dataDirectory: undefined, minDelayMs: 0, maxDelayMs: 0 });
  });

  test("gives each node its own subdirectory", () => {
    for (const planned of [
      plan({ settings: { DATA_DIR: "/data/lab" } }),
      plan({}, { DATA_DIR: "/data/lab" }),
    ]) {
      expect(planned.controller.env.DATA_DIR).toBe("/data/lab/controller");
      expect(planned.workers[1]?.env.DATA_DIR).toBe("/data/lab/worker2");
    }
    expect(() => plan({ settings: { DATA_DIR: "" } })).toThrow('DATA_DIR="" is not allowed');
  });

  test("passes cluster settings to every node, and other settings only where they apply", () => {
    const environment = { REPLICAS: "2", MAX_DELAY: "1ms", CHECK_INTERVAL: "1", FOLLOWERS: "x:1" };
    const { controller, workers, worker, settings } = plan({}, environment);
    expect([settings.replicas, worker.replicas]).toEqual([2, 2]);
    expect(controller.env.MAX_DELAY).toBeUndefined();
    expect(workers[0]?.env.CHECK_INTERVAL).toBeUndefined();
    expect(workers[0]?.env.FOLLOWERS).toBeUndefined();
    expect(settings.checkIntervalMs).toBe(1_000);
  });

  test("never takes another cluster's controller from the environment", () => {
    const { controller, workers } = plan({}, { CONTROLLER: "http://elsewhere:1", WORKERS: "a:1" });
    expect(controller.env.CONTROLLER).toBeUndefined();
    expect(workers[0]?.env.CONTROLLER).toBe("http://127.0.0.1:8000");
  });

  test("defaults to a write quorum of 1 with a single worker", () => {
    expect(plan({ workers: 1 }).worker.writeQuorum).toBe(1);
    expect(() => plan({ workers: 1, settings: { WRITE_QUORUM: "2" } })).toThrow("--workers 2");
  });

  test("rejects a quorum larger than the number of workers", () => {
    const settings = { WRITE_QUORUM: "3" };
    expect(() => plan({ workers: 2, settings })).toThrow("WRITE_QUORUM is 3, which requires");
    expect(() => plan({ settings: { WRITE_QUORUM: "4" } })).toThrow("from 1 to 3");
  });

  test("rejects ports that are out of range, and too many workers", async () => {
    expect(() => plan({ port: 65_533 })).toThrow("port range 1 to 65535");
    const parsed = commandLine().parseAsync(["cluster", "--workers", "31"], { from: "user" });
    await expect(parsed).rejects.toThrow("from 1 to 30");
  });

  test("gives the settings to restart a worker manually", () => {
    expect(settingsOf(plan().workers[1]!)).toBe(
      "ROLE=worker HOST=127.0.0.1 PORT=8002 CONTROLLER=http://127.0.0.1:8000 DATA_DIR=none",
    );
  });

  test("is a group of six with delays if --auto-failover finds the data of a controller", () => {
    const DATA_DIR = mkdtempSync(join(tmpdir(), "kvnode-plan-"));
    using _ = { [Symbol.dispose]: () => rmSync(DATA_DIR, { recursive: true }) };
    const flags = { DATA_DIR, WRITE_QUORUM: "4" };
    const options = { port: 8000, host: "127.0.0.1", flags, environment: { REPLICAS: "2" } };
    expect(planWithController(options)).toBeUndefined();
    mkdirSync(join(DATA_DIR, "controller"));
    const six = { partitions: 1, replicas: 6, writeQuorum: 4 };
    expect(planWithController(options)).toMatchObject({
      controller: six,
      settings: { ...six, minDelayMs: 0.1, maxDelayMs: 1 },
    });
  });
});
