/** The deployments that the upgrade tests start. */
import { afterEach } from "bun:test";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { freePort, freePorts } from "../support/free-port.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/temporary-directory.ts";
import { Fleet, type Place } from "./fleet.ts";

export const PARTITIONS = 8;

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

type Kind = "in memory" | "on disk";
type Planned = Omit<Place, "redisPort">;

const dataIn = (kind: Kind) => (kind === "on disk" ? { DATA_DIR: newDirectory() } : {});

/** A leader and two followers, each with its own settings. */
export function groupOf(kind: Kind, quorum: Place["env"] = { WRITE_QUORUM: "1" }): Fleet {
  const ports = freePorts(3).map(String);
  const [leader = "", ...followers] = ports;
  const common = { HOST: "127.0.0.1", LOG_FORMAT: "json", ...quorum };
  const places: Planned[] = followers.map((port, index) => {
    const id = `follower${index + 1}`;
    const env = { ...common, ...dataIn(kind), ROLE: "follower", NODE_ID: id, PORT: port };
    return { id, url: `http://127.0.0.1:${port}`, env };
  });
  const addresses = followers.map((port) => `127.0.0.1:${port}`).join(",");
  const env = { ...common, ...dataIn(kind), ROLE: "leader", NODE_ID: "leader", PORT: leader };
  places.push({
    id: "leader",
    url: `http://127.0.0.1:${leader}`,
    env: { ...env, FOLLOWERS: addresses },
  });
  return newFleet(places);
}

/** Three nodes with automatic failover. */
export function failoverGroupOf(kind: Kind): Fleet {
  const ports = freePorts(3).map(String);
  const MEMBERS = ports.map((port) => `127.0.0.1:${port}`).join(",");
  const common = { HOST: "127.0.0.1", LOG_FORMAT: "json", FAILOVER_TIMEOUT: "1s", MEMBERS };
  return newFleet(
    ports.map((port, index) => {
      const id = `node${index + 1}`;
      const env = { ...common, ...dataIn(kind), NODE_ID: id, PORT: port };
      return { id, url: `http://127.0.0.1:${port}`, env };
    }),
  );
}

/** A controller and four workers. */
export function clusterOf(kind: Kind): Fleet {
  const [controller = "", ...workers] = freePorts(5).map(String);
  const url = `http://127.0.0.1:${controller}`;
  const common = {
    HOST: "127.0.0.1",
    LOG_FORMAT: "json",
    PARTITIONS: String(PARTITIONS),
    CHECK_INTERVAL: "500ms",
  };
  const places: Planned[] = workers.map((port, index) => {
    const id = `w${index + 1}`;
    const env = { ...common, ...dataIn(kind), ROLE: "worker", NODE_ID: id, PORT: port };
    return { id, url: `http://127.0.0.1:${port}`, env: { ...env, CONTROLLER: url } };
  });
  const env = { ...common, ROLE: "controller", NODE_ID: "controller", PORT: controller };
  // Without its directory, it would create a new cluster.
  return newFleet([
    { id: "controller", url, env: { ...env, DATA_DIR: newDirectory() } },
    ...places,
  ]);
}

function newFleet(planned: readonly Planned[]): Fleet {
  const places = planned.map(({ id, url, env }): Place => {
    const redisPort = freePort();
    const redis = id === "controller" ? {} : { REDIS_PORT: String(redisPort) };
    return { id, url, redisPort, env: { ...env, ...redis } };
  });
  const fleet = new Fleet(places);
  fleets.push(fleet);
  return fleet;
}
