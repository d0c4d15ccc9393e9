/** The settings of a controller and of a worker. */
import { describe, expect, test } from "bun:test";
import { resolve } from "node:path";
import { readSettings, withListeningPort } from "#server/config/read-settings.ts";
import { refusalOf, type Texts } from "./refusal.ts";

const WORKER = { ROLE: "worker", CONTROLLER: "http://controller:8000" };
const CONTROLLER = { ROLE: "controller" };

function settingsOf(env: Texts) {
  return readSettings({ env }).settings;
}

const QUORUM_3 = "expected a whole number from 1 to 3, the value of REPLICAS";

const REFUSED: readonly (readonly [string, Texts, string])[] = [
  ["a worker without a controller", { ROLE: "worker" }, "CONTROLLER is missing: a worker needs"],
  ["a controller's URL without a port", { CONTROLLER: "http://c" }, "the port is missing"],
  [
    "a leader with a controller",
    { ROLE: "leader", CONTROLLER: "c:8000" },
    'CONTROLLER="http://c:8000" is not allowed: a leader has no controller.',
  ],
  [
    "a worker as its own controller",
    { CONTROLLER: "localhost:5000" },
    "is this worker's own address",
  ],
  ["a duplicate controller", { CONTROLLER: "c:1,http://c:1" }, "http://c:1 is listed twice"],
  ["an etcd without a port", { ...CONTROLLER, CONTROLLER_STORE: "etcd1" }, "client URLs of etcd"],
  [
    "an etcd with and without TLS",
    { ...CONTROLLER, CONTROLLER_STORE: "https://e1:2379,e2:2379" },
    "either http or https",
  ],
  [
    "a CA for an etcd without TLS",
    { ...CONTROLLER, CONTROLLER_STORE: "e1:2379", CONTROLLER_STORE_CA: import.meta.path },
    "CONTROLLER_STORE_CA needs https URLs",
  ],
  [
    "a missing CA file for etcd",
    { ...CONTROLLER, CONTROLLER_STORE: "https://e1:2379", CONTROLLER_STORE_CA: "/missing.pem" },
    "CONTROLLER_STORE_CA can't be read (ENOENT)",
  ],
  [
    "a client certificate for etcd without its key",
    { ...CONTROLLER, CONTROLLER_STORE: "https://e1:2379", CONTROLLER_STORE_CERT: import.meta.path },
    "set both, or neither",
  ],
  ["a controller as a worker", { ...CONTROLLER, WORKERS: "localhost:5000" }, "is this controller"],
  [
    "a quorum above the number of replicas",
    { ...WORKER, WRITE_QUORUM: "4" },
    `${QUORUM_3} (3 by def`,
  ],
  [
    "a quorum above the controller's number of replicas",
    { ...CONTROLLER, WRITE_QUORUM: "4", REPLICAS: "3" },
    `WRITE_QUORUM="4" is not allowed: ${QUORUM_3}.`,
  ],
  ["a quorum of 0", { ...WORKER, WRITE_QUORUM: "0" }, QUORUM_3],
  ["no replicas", { ...WORKER, REPLICAS: "0" }, "a whole number from 1 to 31"],
  ["no partitions", { ...CONTROLLER, PARTITIONS: "0" }, "a whole number from 1 to 65536"],
  ["too many partitions", { ...CONTROLLER, PARTITIONS: "65537" }, "a whole number from 1 to 65536"],
  [
    "a timeout that no heartbeat can meet",
    { ...CONTROLLER, HEARTBEAT_TIMEOUT: "1" },
    'HEARTBEAT_TIMEOUT="1s" is not allowed: it must be longer than HEARTBEAT_INTERVAL, which is 1s',
  ],
  ["an interval of 0", { ...WORKER, HEARTBEAT_INTERVAL: "0" }, "a duration from 10ms to 60s"],
  ["an interval in ms without a unit", { ...CONTROLLER, CHECK_INTERVAL: "2000" }, "write 2000ms."],
  [
    "a duplicate worker",
    { ...CONTROLLER, WORKERS: "a:1,http://a:1" },
    "http://a:1 is listed twice",
  ],
  [
    "a limit of 0 concurrent moves",
    { ...CONTROLLER, REBALANCE_PARTITIONS: "0" },
    "from 1 to 65536",
  ],
  ["a rate that is too low", { ...WORKER, REBALANCE_RATE: "1" }, "a rate from 64KiB/s to 16GiB/s"],
];

describe("a refused setting in partitioned mode", () => {
  test.each(REFUSED)("%s", (_what, env, line) => {
    const message = refusalOf(env);
    expect(message).toContain(line);
    expect(message).toEndWith(".");
  });
});

describe("a worker's settings", () => {
  test("have working defaults", () => {
    expect(settingsOf(WORKER)).toMatchObject({
      role: "worker",
      nodeId: "worker",
      port: 5000,
      controllers: ["http://controller:8000"],
      partitions: 64,
      replicas: 3,
      writeQuorum: 2,
      heartbeatIntervalMs: 1_000,
      heartbeatTimeoutMs: 6_000,
      dataDirectory: resolve("kvnode-nodes/node-5000"),
      rebalanceBytesPerSecond: 33_554_432,
    });
  });

  test("apply to a node with CONTROLLER and without ROLE", () => {
    expect(settingsOf({ CONTROLLER: "controller:8000" }).role).toBe("worker");
  });

  test("accept the environment of the compatibility setup", () => {
    const report = {
      CONTROLLER: "http://localhost:8000",
      ADDRESS: "http://localhost:8001",
      ID: "w1",
      PORT: "8001",
      WRITE_QUORUM: "2",
      DATA_DIR: "/app/data",
      REQUEST_TIMEOUT: "2",
    };
    expect(settingsOf(report)).toMatchObject({
      role: "worker",
      nodeId: "w1",
      address: "http://localhost:8001",
      controllers: ["http://localhost:8000"],
      writeQuorum: 2,
      dataDirectory: "/app/data",
      replicationTimeoutMs: 2_000,
    });
  });

  test("lower the default quorum for a single replica, and report it", () => {
    const { settings, described } = readSettings({ env: { ...WORKER, REPLICAS: "1" } });
    expect(settings).toMatchObject({ replicas: 1, writeQuorum: 1 });
    expect(described.WRITE_QUORUM).toBe("1 (the default 2 exceeds REPLICAS)");
  });

  test.each([
    ["8MiB", 8_388_608],
    ["8MiB/s", 8_388_608],
    ["100000", 100_000],
  ])("read the rate %p as %p bytes per second", (text, rebalanceBytesPerSecond) => {
    expect(settingsOf({ ...WORKER, REBALANCE_RATE: text })).toMatchObject({
      rebalanceBytesPerSecond,
    });
  });

  test("report settings that have no effect on a worker", () => {
    const { ignored } = readSettings({
      env: { ...WORKER, FOLLOWERS: "f1:1", CHECK_INTERVAL: "2" },
    });
    expect(ignored).toEqual([
      'FOLLOWERS="f1:1" has no effect on a worker: remove it.',
      'CHECK_INTERVAL="2" has no effect on a worker: remove it.',
    ]);
  });
});

describe("a controller's settings", () => {
  test("leave cluster-wide values to the first worker, and have a default directory", () => {
    expect(settingsOf(CONTROLLER)).toMatchObject({
      role: "controller",
      nodeId: "controller",
      workers: [],
      partitions: undefined,
      replicas: undefined,
      writeQuorum: undefined,
      heartbeatTimeoutMs: 6_000,
      checkIntervalMs: 2_000,
      rebalancePartitions: 4,
      dataDirectory: resolve("kvnode-data/controller"),
    });
    const { described } = readSettings({ env: CONTROLLER });
    expect(described).toMatchObject({ REPLICAS: "set by the first worker", WORKERS: "none" });
    expect(described.MIN_DELAY).toBeUndefined();
  });

  test("name the default directory after the node, unless DATA_DIR is set", () => {
    const named = settingsOf({ ...CONTROLLER, ID: "main" });
    expect(named).toMatchObject({ dataDirectory: resolve("kvnode-data/main") });
    const given = settingsOf({ ...CONTROLLER, DATA_DIR: "/data" });
    expect(given).toMatchObject({ dataDirectory: "/data" });
  });

  test("accept the environment of the compatibility setup", () => {
    const report = {
      ROLE: "controller",
      WORKERS: "http://worker1:8001,http://worker2:8002",
      REPLICAS: "3",
      HEARTBEAT_TIMEOUT: "6",
      CHECK_INTERVAL: "2.0",
    };
    expect(settingsOf(report)).toMatchObject({
      workers: ["http://worker1:8001", "http://worker2:8002"],
      replicas: 3,
      heartbeatTimeoutMs: 6_000,
      checkIntervalMs: 2_000,
    });
  });

  test("use a write quorum of 1 if REPLICAS allows no other", () => {
    expect(settingsOf({ ...CONTROLLER, REPLICAS: "1" })).toMatchObject({ writeQuorum: 1 });
  });

  test("use the port assigned for port 0", () => {
    const settings = withListeningPort(settingsOf({ ...CONTROLLER, PORT: "0" }), 6000);
    expect(settings).toMatchObject({ role: "controller", address: "http://127.0.0.1:6000" });
  });
});
