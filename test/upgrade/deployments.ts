/** The deployments that the upgrade tests start. */
import { afterEach } from "bun:test";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import type { Version } from "../../bench/guard/releases.ts";
import { freePort } from "../support/processes/free-port.ts";
import { type Env, PATIENT } from "../support/processes/nodes.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { Fleet, type Place } from "./fleet.ts";

export const PARTITIONS = 8;

/** A controller raises the feature level only after this timeout, which is 6 s by default. */
export const QUICK_HEARTBEATS = { HEARTBEAT_INTERVAL: "250ms", HEARTBEAT_TIMEOUT: "3s" };

/** The hang guard for a test with many restarts. Seven of a cluster can take over a minute. */
export const UPGRADE_MS = 300_000;

/** The two ways in which a node ends. */
export const SIGNALS = ["SIGTERM", "SIGKILL"] as const;

export type Storage = "in memory" | "on disk";

/** The directory of the running test file. */
let root = "";
const fleets: Fleet[] = [];

/** Kills the fleets of each test after it. Call it once, at the top of a test file. */
export function useFleets(): void {
  root = temporaryDirectories(FAST_ROOT)();
  afterEach(() => Promise.all(fleets.splice(0).map((fleet) => fleet.killAll())));
}

export function newDirectory(): string {
  return mkdtempSync(join(root, "data-"));
}

export function placeOf(id: string, storage: Storage, env: Env): Place {
  const [port, redisPort] = [freePort(), freePort()];
  const own = {
    HOST: "127.0.0.1",
    LOG_FORMAT: "json",
    NODE_ID: id,
    PORT: String(port),
    ...(id !== "controller" && { REDIS_PORT: String(redisPort) }),
    ...(storage === "on disk" && { DATA_DIR: newDirectory() }),
  };
  return { id, url: `http://127.0.0.1:${port}`, redisPort, env: { ...own, ...env } };
}

/** A node without peers. */
export function singleOf(env: Env = {}): Fleet {
  return newFleet([placeOf("single", "on disk", { WRITE_QUORUM: "0", ...env })]);
}

/** The same nodes under `kvnode redis-server`. */
export function underRedisServer(
  { places }: Fleet,
  appendonly: "yes" | "no",
  flags: readonly string[] = [],
): Fleet {
  const redisFlags = ["--bind", "127.0.0.1", "--appendonly", appendonly, ...flags];
  return newFleet(places.map((place) => ({ ...place, redisFlags })));
}

/** A designated leader and two followers. */
export function groupOf(storage: Storage, env: Env = { WRITE_QUORUM: "1" }): Fleet {
  const followers = ["follower1", "follower2"].map((id) => {
    return placeOf(id, storage, { ...env, ROLE: "follower" });
  });
  const leader = { ...env, ROLE: "leader", FOLLOWERS: addressesOf(followers) };
  return newFleet([...followers, placeOf("leader", storage, leader)]);
}

/** Three nodes with automatic failover. */
export function failoverGroupOf(storage: Storage, env: Env = {}): Fleet {
  const shared = { FAILOVER_TIMEOUT: "1s", ...env };
  const places = ["node1", "node2", "node3"].map((id) => placeOf(id, storage, shared));
  const MEMBERS = addressesOf(places);
  return newFleet(places.map((place) => ({ ...place, env: { ...place.env, MEMBERS } })));
}

/** A controller and four workers. The controller always has a directory. */
export function clusterOf(storage: Storage, env: Env = {}, controllerEnv: Env = {}): Fleet {
  const shared = { PARTITIONS: String(PARTITIONS), CHECK_INTERVAL: "500ms", ...env };
  const own = { ...shared, ...controllerEnv, ROLE: "controller" };
  const controller = placeOf("controller", "on disk", own);
  const workers = ["w1", "w2", "w3", "w4"].map((id) => {
    return placeOf(id, storage, { ...shared, ROLE: "worker", CONTROLLER: controller.url });
  });
  return newFleet([controller, ...workers]);
}

export type Kind = "single" | "group" | "cluster";

/** A group has automatic failover, except in release 0.1, which lacks it. */
export function fleetFor(kind: Kind, version: Version): Fleet {
  if (kind === "single") return singleOf();
  if (kind === "cluster") return clusterOf("on disk", QUICK_HEARTBEATS);
  return version === "0.1" ? groupOf("on disk") : failoverGroupOf("on disk");
}

/** On each push, it has only three workers and two partitions. */
export function patientClusterOf(controllerEnv: Env = {}): Fleet {
  const env = { ...PATIENT, ...QUICK_HEARTBEATS };
  if (LONG_SUITE) return clusterOf("on disk", env, controllerEnv);
  const fleet = clusterOf("on disk", { ...env, PARTITIONS: "2" }, controllerEnv);
  return fleet.without(fleet.place("w4"));
}

/** The settings of a group whose leader a busy machine does not depose. */
export const PATIENT_FAILOVER = { ...PATIENT, FAILOVER_TIMEOUT: "3s" };

/** Between them, these have every kind of directory. */
export const DEPLOYMENTS = {
  "redis-server with an RDB file": () => underRedisServer(singleOf(PATIENT), "no"),
  "redis-server with append-only files": () => underRedisServer(singleOf(PATIENT), "yes"),
  "a single node": () => singleOf(PATIENT),
  "a leader and its followers": () => groupOf("on disk", { ...PATIENT, WRITE_QUORUM: "1" }),
  "members under redis-server": () =>
    underRedisServer(failoverGroupOf("on disk", PATIENT_FAILOVER), "yes"),
  "workers and their controller": () => patientClusterOf(),
} as const;

export type Deployment = keyof typeof DEPLOYMENTS;

export const EVERY_DEPLOYMENT = Object.keys(DEPLOYMENTS) as Deployment[];

function addressesOf(places: readonly Place[]): string {
  return places.map(({ url }) => new URL(url).host).join();
}

function newFleet(places: readonly Place[]): Fleet {
  const fleet = new Fleet(places);
  fleets.push(fleet);
  return fleet;
}
